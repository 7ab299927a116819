package request

import (
	"cmp"
	"context"
	"time"

	"github.com/millrace-io/millrace/messaging"
)

// Reply returns a Handler that answers each request with what f returns. Of the reply, f sets the value, the key and headers. A
// message that asks for no reply is processed, too.
//
// m.ID is the ID of the request. f may get it several times, also at the same time unless the request has a key: after a lost
// reply, a failure, or the death of a worker. It should then do nothing again, and return the same reply.
//
// After an error the request is tried again, as any message. A permanent error makes it a dead letter, and Do returns ErrRefused.
func Reply(replies messaging.Broker, f func(ctx context.Context, m messaging.Message) (messaging.Message, error)) messaging.Handler {
	producer := messaging.Producer{Broker: replies}
	return func(ctx context.Context, m messaging.Message) error {
		delivered, to := m.ID, m.Headers[headerReplyTo]
		m.ID = cmp.Or(m.Headers[headerRequest], m.ID)
		reply, err := f(ctx, m)
		refused := messaging.Classify(err) == messaging.Hopeless
		if to == "" || err != nil && !refused {
			return err
		}
		reply.Topic, reply.ID, reply.Time = to, delivered+".reply", time.Time{}
		reply.DedupKey = m.Origin
		reply.Headers = with(reply.Headers, headerRequest, m.ID)
		if refused {
			reply.Headers[headerRefused] = err.Error()
		}
		return cmp.Or(err, producer.Publish(ctx, reply))
	}
}
