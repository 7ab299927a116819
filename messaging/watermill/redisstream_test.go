package watermill_test

import (
	"context"
	"strconv"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill-redisstream/pkg/redisstream"
	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/messaging/millracetest"
)

// Watermill's own Redis Streams client, which knows nothing of shards, receives all messages of a topic: without a group, and in a group
// in which it must claim those of a dead consumer.
func TestRedisStreamSubscriberOnATopic(t *testing.T) {
	server := millracetest.RunPartitioned(t, 4)
	for topic, config := range map[string]redisstream.SubscriberConfig{
		"fan-out": {FanOutOldestId: "0"},
		"group":   {ConsumerGroup: "g", MaxIdleTime: 200 * time.Millisecond, ClaimInterval: 100 * time.Millisecond},
	} {
		t.Run(topic, func(t *testing.T) { receiveAll(t, server.Addr, topic, config) })
	}
}

func receiveAll(t *testing.T, addr, topic string, config redisstream.SubscriberConfig) {
	const each = 50 // messages before and after the subscription
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	c := redis.NewClient(&redis.Options{Addr: addr})
	must(c.Do(ctx, "XQ.TOPIC", topic).Err())
	publisher, err := redisstream.NewPublisher(redisstream.PublisherConfig{Client: c}, nil)
	must(err)
	defer publisher.Close()
	for i := range each {
		must(publisher.Publish(topic, message.NewMessage(strconv.Itoa(i), nil)))
	}
	must(c.XGroupCreate(ctx, topic, "g", "0").Err())
	must(c.XReadGroup(ctx, &redis.XReadGroupArgs{Group: "g", Consumer: "dead", Streams: []string{topic, ">"}, Count: 20}).Err())

	config.Client = redis.NewClient(&redis.Options{Addr: addr})
	subscriber, err := redisstream.NewSubscriber(config, nil)
	must(err)
	defer subscriber.Close()
	messages, err := subscriber.Subscribe(ctx, topic)
	must(err)
	seen := map[string]bool{}
	for n := 0; len(seen) < 2*each; n++ {
		if n < each {
			must(publisher.Publish(topic, message.NewMessage(strconv.Itoa(each+n), nil)))
		}
		m, open := <-messages
		if !open {
			t.Fatalf("received %d of %d messages", len(seen), 2*each)
		}
		if seen[m.UUID] && config.ConsumerGroup == "" {
			t.Errorf("received message %s twice", m.UUID)
		}
		seen[m.UUID] = true
		m.Ack()
	}
}
