package api

import (
	"context"

	"github.com/redis/go-redis/v9"
	"google.golang.org/grpc"

	millracev1 "github.com/millrace-io/millrace/api/millrace/v1"
	"github.com/millrace-io/millrace/internal/redisconn"
)

const errSubscriptionClosed = redisconn.Error("UNCERTAIN the node closed the subscription, so messages may have been missed: subscribe again")

type messages struct {
	millracev1.UnimplementedMessagesServer
	*API
}

func (m *messages) Publish(ctx context.Context, r *millracev1.PublishRequest) (*millracev1.PublishResponse, error) {
	receivers, err := m.do(ctx, "PUBLISH", r.Channel, r.Data).Int64()
	return &millracev1.PublishResponse{Receivers: receivers}, err
}

func (m *messages) Subscribe(r *millracev1.SubscribeRequest, stream grpc.ServerStreamingServer[millracev1.Message]) error {
	if len(r.Channels)+len(r.Patterns) == 0 {
		return invalid("at least one channel or pattern is required")
	}
	ctx := stream.Context()
	conn, err := m.pool.dial(ctx, clientOf(ctx))
	if err != nil {
		return err
	}
	defer conn.Close()
	stop := context.AfterFunc(ctx, func() { _ = conn.Close() }) // interrupts the wait for the next message
	defer stop()
	subscription, err := subscribe(ctx, conn, r)
	if err != nil {
		return err
	}
	if err := stream.Send(&millracev1.Message{}); err != nil {
		return err
	}
	for {
		received, err := subscription.ReceiveMessage(context.WithoutCancel(ctx))
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err != nil {
			return errSubscriptionClosed
		}
		message := &millracev1.Message{Pattern: textOf(received.Pattern), Channel: textOf(received.Channel), Data: bytesOf(received.Payload)}
		if err := stream.Send(message); err != nil {
			return err
		}
	}
}

// subscribe subscribes to the channels and patterns, and waits until the node has confirmed all of them.
func subscribe(ctx context.Context, conn *redisconn.Conn, r *millracev1.SubscribeRequest) (redisconn.Subscription, error) {
	subscription := conn.Subscribe(ctx, r.Channels...) // Receive reports any error
	if len(r.Patterns) > 0 {
		if err := subscription.PSubscribe(ctx, r.Patterns...); err != nil {
			return nil, err
		}
	}
	for unconfirmed := len(r.Channels) + len(r.Patterns); unconfirmed > 0; {
		reply, err := subscription.Receive(ctx)
		if err != nil {
			return nil, err
		}
		if _, confirms := reply.(*redis.Subscription); confirms {
			unconfirmed--
		}
	}
	return subscription, nil
}
