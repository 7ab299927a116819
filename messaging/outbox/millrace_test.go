package outbox_test

import (
	"context"
	"io"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/millrace"
	"github.com/millrace-io/millrace/messaging/millracetest"
	"github.com/millrace-io/millrace/storage/vfs"
)

// lossy loses the confirmation of its first Publish, and calls outage before the next.
type lossy struct {
	messaging.Broker
	outage func()
	once   sync.Once
}

func (l *lossy) Publish(ctx context.Context, msgs ...messaging.Message) error {
	err := l.Broker.Publish(ctx, msgs...)
	l.once.Do(func() {
		l.outage()
		err = io.ErrUnexpectedEOF
	})
	return err
}

func TestMessageIsStoredOnceOnMillrace(t *testing.T) {
	for name, row := range map[string]struct {
		setup  string
		outage time.Duration
	}{
		"a long outage":          {"XGROUP CREATE orders g 0 MKSTREAM", 20 * time.Hour},
		"a topic without a KEY":  {"XQ.TOPIC orders SHARDS 2", 20 * time.Hour},
		"a user without XCFGSET": {"ACL SETUSER default -xcfgset", 0},
	} {
		t.Run(name, func(t *testing.T) {
			server := millracetest.Run(t)
			b := must.Get(millrace.Open(server.URL()))(t)
			defer b.Close()
			must.OK(t, b.Client().Do(t.Context(), redisconn.Args(strings.Fields(row.setup))...).Err())
			must.OK(t, b.Publish(t.Context(), messaging.Message{Topic: "orders", ID: "direct"}))
			o := mustOpen(t, vfs.NewMem(), &lossy{Broker: b, outage: func() { server.Advance(row.outage) }}, 0)
			mustPublish(t, o, "stored")
			stop := start(o)
			waittest.Until(t, "the message is forwarded", func() bool { return o.Waiting() == 0 })
			mustEnd(t, stop, o.Close)
			if n := b.Client().XLen(t.Context(), "orders").Val(); n != 2 {
				t.Errorf("the topic has %d messages, want 2", n)
			}
		})
	}
}
