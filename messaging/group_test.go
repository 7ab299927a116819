package messaging_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/millrace-io/millrace/messaging"
)

// groupBroker has GroupSources whose group has a lease of its own.
type groupBroker struct {
	messaging.Broker
	lease time.Duration
	asked atomic.Int64 // the subscription's lease
}

func (b *groupBroker) Subscribe(ctx context.Context, s messaging.Subscription) (messaging.Source, error) {
	b.asked.Store(int64(s.Lease))
	s.Lease = b.lease
	source, err := b.Broker.Subscribe(ctx, s)
	return groupSource{source, b.lease}, err
}

type groupSource struct {
	messaging.Source
	lease time.Duration
}

func (s groupSource) Settings() messaging.GroupSettings {
	return messaging.GroupSettings{Lease: s.lease}
}

func TestConsumerWithDefaultsRenewsByTheGroupsLease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBench(t, messaging.Message{ID: "slow"})
		group := &groupBroker{Broker: b.broker, lease: 300 * time.Millisecond}
		b.Broker, b.Defaults = group, &messaging.GroupDefaults{}
		b.run(func(messaging.Message) error {
			time.Sleep(time.Second / 2)
			if taken := receiveAll(t, b); taken > 0 {
				t.Error("the lease has expired")
			}
			return nil
		})
		b.broker.AwaitAcked(t, "orders", "billing")
		b.end()
		b.saw("slow 1")
		if asked := time.Duration(group.asked.Load()); asked != 0 {
			t.Errorf("the consumer has named the lease %v", asked)
		}
	})
}

// receiveAll returns how many messages another member receives within a few seconds.
func receiveAll(t *testing.T, b *bench) (n int) {
	other, err := b.broker.Subscribe(t.Context(), messaging.Subscription{Topics: b.Topics, Group: b.Group, Lease: time.Hour})
	if err != nil {
		t.Error(err)
		return 0
	}
	defer other.Close()
	for range 5 {
		ds, _ := other.Receive(t.Context(), 10)
		n += len(ds)
	}
	return n
}

func TestDefaultsAreRejectedByOtherSystems(t *testing.T) {
	b := newBench(t)
	b.Defaults, b.Handler = &messaging.GroupDefaults{}, func(context.Context, messaging.Message) error { return nil }
	if err := b.Run(t.Context()); !errors.Is(err, errors.ErrUnsupported) {
		t.Errorf("got %v", err)
	}
}
