package millrace

import (
	"bytes"
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"
)

// Concurrent adds to a topic share round trips. A caller that finds a free slot sends its command
// itself, so a lone add waits for nothing. The others queue, and the next free slot sends them as
// one pipeline. The AutoPipeliner of go-redis does not fit: it ignores the callers' contexts.

const (
	sharedSlots = 2         // one pipeline is written while the server syncs the other
	maxShared   = 256 << 10 // the bytes of one pipeline
	// stallAfter is the duration after which a round trip frees its slot, although it has not ended.
	stallAfter = 500 * time.Millisecond
	// After a stall, the adds to sharded topics do not share for this long: a partition may be down,
	// and its replies would hold up those of the others.
	aloneAfterStall = 10 * time.Second
)

// sharer holds the adds that wait for a round trip.
type sharer struct {
	mu      sync.Mutex
	topics  map[string]*addQueue // only those with a slot in use
	stalled time.Time
}

// addQueue is bounded by the number of callers, each of which blocks.
type addQueue struct {
	slots   int // in use
	waiting []*queuedAdd
}

type queuedAdd struct {
	ctx     context.Context
	command []any
	size    int
	done    chan struct{} // closed by sendShared, once id and err are set
	id      string
	err     error
}

// sendAdd sends an XADD, and returns the entry ID.
func (b *Broker) sendAdd(ctx context.Context, topic string, l layout, command []any) (id string, err error) {
	size := commandSize(command)
	if size >= slowestRate { // it would delay the others, and may exceed a limit that ends the connection
		client, sent := b.clientFor(size)
		defer sent()
		return client.Do(ctx, command...).Text()
	}
	s := &b.sharer
	s.mu.Lock()
	q := s.topics[topic]
	if q == nil {
		q = &addQueue{}
		s.topics[topic] = q
	}
	if q.slots < sharedSlots || (l.sharded() && time.Since(s.stalled) < aloneAfterStall) {
		q.slots++
		lone := q.slots == 1
		s.mu.Unlock()
		if lone { // it saves the cost of a timer: if it stalls, the other slot serves the queue
			defer b.passSlot(topic, q)
		} else {
			defer b.holdSlot(topic, q)()
		}
		return b.client.Do(ctx, command...).Text()
	}
	add := &queuedAdd{ctx: ctx, command: withOwnBytes(command), size: size, done: make(chan struct{})}
	q.waiting = append(q.waiting, add)
	s.mu.Unlock()
	select {
	case <-add.done:
		return add.id, add.err
	case <-ctx.Done():
		return "", ctx.Err()
	}
}

// holdSlot returns the function that passes a slot on. It is called anyway if the round trip stalls.
func (b *Broker) holdSlot(topic string, q *addQueue) (release func()) {
	stall := time.AfterFunc(stallAfter, func() {
		b.sharer.mu.Lock()
		b.sharer.stalled = time.Now()
		b.sharer.mu.Unlock()
		b.passSlot(topic, q)
	})
	return func() {
		if stall.Stop() {
			b.passSlot(topic, q)
		}
	}
}

// passSlot gives a slot to the waiting adds, or frees it.
func (b *Broker) passSlot(topic string, q *addQueue) {
	s := &b.sharer
	s.mu.Lock()
	defer s.mu.Unlock()
	q.waiting = slices.DeleteFunc(q.waiting, func(a *queuedAdd) bool { return a.ctx.Err() != nil })
	if len(q.waiting) == 0 {
		q.slots--
		if q.slots == 0 {
			delete(s.topics, topic)
		}
		return
	}
	n, size := 0, 0
	for ; n < len(q.waiting) && size < maxShared; n++ {
		size += q.waiting[n].size
	}
	adds := q.waiting[:n]
	q.waiting = slices.Clone(q.waiting[n:])
	go func() {
		defer b.holdSlot(topic, q)()
		b.sendShared(adds, size)
	}()
}

// sendShared sends adds in one pipeline, which no single caller can cancel.
func (b *Broker) sendShared(adds []*queuedAdd, size int) {
	ctx := context.Background()
	if deadline, all := latestDeadline(adds); all {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, deadline)
		defer cancel()
	}
	client, sent := b.clientFor(size)
	defer sent()
	p := client.Pipeline()
	for _, a := range adds {
		p.Do(ctx, a.command...)
	}
	replies, failed := p.Exec(ctx)
	for i, a := range adds {
		reply := replies[i].(*redis.Cmd)
		a.id, _ = reply.Val().(string)
		a.err = replyError(reply, failed)
		close(a.done)
	}
}

// replyError returns the error of one command in a pipeline that has returned failed. A command with
// a value has succeeded, even if the connection broke afterwards.
func replyError(reply *redis.Cmd, failed error) error {
	if reply.Val() != nil {
		return nil
	}
	return cmp.Or(reply.Err(), failed)
}

// latestDeadline returns the latest deadline of the adds, and whether all have one.
func latestDeadline(adds []*queuedAdd) (latest time.Time, all bool) {
	for _, a := range adds {
		deadline, has := a.ctx.Deadline()
		if !has {
			return latest, false
		}
		if deadline.After(latest) {
			latest = deadline
		}
	}
	return latest, true
}

// withOwnBytes replaces the byte slices of a command with copies. A caller whose context is done
// returns at once, and may reuse its buffer while the command is written.
func withOwnBytes(command []any) []any {
	for i, arg := range command {
		if data, is := arg.([]byte); is {
			command[i] = bytes.Clone(data)
		}
	}
	return command
}

func commandSize(command []any) (size int) {
	for _, arg := range command {
		size += argumentSize(arg)
	}
	return size
}
