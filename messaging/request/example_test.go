package request_test

import (
	"context"
	"fmt"
	"log"
	"time"

	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/memory"
	"github.com/millrace-io/millrace/messaging/request"
)

// price is the worker's handler.
func price(_ context.Context, m messaging.Message) (messaging.Message, error) {
	return messaging.Message{Value: fmt.Appendf(nil, "%d cents", 100*len(m.Value))}, nil
}

// On Millrace, broker comes from millrace.Open, and replies is millrace.PubSub(broker.Client()).
func Example() {
	ctx, stop := context.WithTimeout(context.Background(), time.Minute)
	defer stop()
	broker, replies := &memory.Broker{}, &memory.Broker{}

	worker := messaging.Consumer{
		Broker: broker, Topics: []string{"prices"}, Group: "pricing", Retry: messaging.Retry{Attempts: 5},
		Handler: request.Reply(replies, price),
	}
	service := messaging.Managed{Run: worker.Run}
	if err := service.Start(ctx); err != nil {
		log.Fatal(err)
	}
	defer service.Stop(ctx)

	client := request.Client{Requests: broker, Replies: replies, ReplyTo: "prices.replies"}
	defer client.Close()
	reply, err := client.Do(ctx, messaging.Message{ID: "offer-7", Topic: "prices", Value: []byte("tea")})
	if err != nil {
		log.Fatal(err) // or retry, with the same ID
	}
	fmt.Println(string(reply.Value))
	// Output: 300 cents
}
