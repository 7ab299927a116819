package messaging

import (
	"context"
	"sync"
	"time"
)

// Batch returns a Handler that calls f with several messages at once: as soon as size messages have arrived, or once the duration wait
// has elapsed since the first. The result of f applies to all messages of the batch. The Consumer needs a Concurrency of at least
// size. SetResult and SetProgress have no effect in f.
func Batch(size int, wait time.Duration, f func(context.Context, []Message) error) Handler {
	b := &batcher{size: size, wait: wait, f: f}
	return b.add
}

type batcher struct {
	size int
	wait time.Duration
	f    func(context.Context, []Message) error

	mu   sync.Mutex
	next *batchCall
}

// batchCall holds the messages for one call of f.
type batchCall struct {
	msgs  []Message
	ctx   context.Context // the first message's context, which is cancelled when the consumer stops waiting for handlers
	once  sync.Once
	ended chan struct{}
	err   error
}

func (b *batcher) add(ctx context.Context, m Message) error {
	b.mu.Lock()
	c := b.next
	if c == nil {
		c = &batchCall{ctx: withoutAttempt(ctx), ended: make(chan struct{})}
		b.next = c
		time.AfterFunc(b.wait, func() { b.call(c) })
	}
	c.msgs = append(c.msgs, m)
	full := len(c.msgs) >= b.size
	if full {
		b.next = nil
	}
	b.mu.Unlock()
	if full {
		b.call(c)
	}
	<-c.ended
	return c.err
}

// call calls f, at most once per batchCall.
func (b *batcher) call(c *batchCall) {
	c.once.Do(func() {
		defer close(c.ended)
		defer func() {
			if v := recover(); v != nil {
				c.err = newPanicError(v)
			}
		}()
		b.mu.Lock()
		if b.next == c {
			b.next = nil
		}
		msgs := c.msgs
		b.mu.Unlock()
		c.err = errGoexit // unless f returns
		c.err = b.f(c.ctx, msgs)
	})
}
