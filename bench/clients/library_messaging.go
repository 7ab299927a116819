//go:build linux

package main

import (
	"context"
	"encoding/json"

	"github.com/millrace-io/millrace/bench/workload"
	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/millrace"
)

// messagingLibrary is the Go library with a Producer and a Consumer.
type messagingLibrary struct {
	*millrace.Broker
	producer *messaging.Producer
	topic    string
}

func openMessaging(addr, topic string) (workload.Library, error) {
	broker, err := millrace.Open("redis://" + addr)
	if err != nil {
		return nil, err
	}
	return messagingLibrary{broker, &messaging.Producer{Broker: broker}, topic}, nil
}

func (l messagingLibrary) Add(ctx context.Context, t workload.Task) error {
	data, err := json.Marshal(t)
	if err != nil {
		return err
	}
	return l.producer.Publish(ctx, messaging.Message{Topic: l.topic, Value: data})
}

func (l messagingLibrary) Work(ctx context.Context, concurrency int, handle func(workload.Task) error) error {
	worker := messaging.Consumer{
		Broker: l.Broker, Topics: []string{l.topic}, Group: "workers", Concurrency: concurrency,
		Retry:   messaging.Retry{Min: workload.Backoff},
		Handler: messaging.JSON(func(_ context.Context, _ messaging.Message, t workload.Task) error { return handle(t) }),
	}
	return worker.Run(ctx)
}

func (l messagingLibrary) Counts(ctx context.Context) (added, succeeded int, err error) {
	return streamCounts(ctx, l.Broker, l.topic)
}

// streamCounts returns the number of entries that were added to a stream, and that its only group
// has acknowledged.
func streamCounts(ctx context.Context, b *millrace.Broker, stream string) (added, acknowledged int, err error) {
	info, err := b.Client().XInfoStream(ctx, stream).Result()
	if err != nil {
		return 0, 0, err
	}
	groups, err := b.Client().XInfoGroups(ctx, stream).Result()
	if len(groups) > 0 {
		acknowledged = int(groups[0].EntriesRead - groups[0].Pending)
	}
	return int(info.EntriesAdded), acknowledged, err
}
