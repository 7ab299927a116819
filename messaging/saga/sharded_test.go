package saga_test

import (
	"errors"
	"testing"

	"github.com/millrace-io/millrace/messaging/eventstore"
	"github.com/millrace-io/millrace/messaging/millrace"
	"github.com/millrace-io/millrace/messaging/millracetest"
	"github.com/millrace-io/millrace/messaging/saga"
)

func TestShardedTopicIsRejectedAtTheStart(t *testing.T) {
	t.Parallel()
	b, err := millrace.Open(millracetest.Run(t).URL())
	if err != nil {
		t.Fatal(err)
	}
	defer b.Close()
	if err := b.Client().Do(t.Context(), "XQ.TOPIC", "existing").Err(); err != nil {
		t.Fatal(err)
	}
	for topic, shards := range map[string]int{"existing": 0, "new": 4} {
		b.Shards = shards
		s := saga.Saga[trip]{Store: &eventstore.Store{Broker: b, Topic: topic}, Steps: []saga.Step[trip]{{Name: "a"}}}
		if err := s.Start(t.Context(), "7", trip{}); !errors.Is(err, errors.ErrUnsupported) {
			t.Fatalf("Start on the %s topic: %v", topic, err)
		}
		if err := s.Run(t.Context()); !errors.Is(err, errors.ErrUnsupported) {
			t.Errorf("Run on the %s topic: %v", topic, err)
		}
	}
	if keys := b.Client().Keys(t.Context(), "*").Val(); len(keys) != 1 {
		t.Errorf("the server has the keys %q", keys)
	}
}
