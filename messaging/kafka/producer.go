package kafka

import (
	"context"
	"errors"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// producer is a client that is replaced when a topic was recreated, because a client only ever writes
// to the first topic of a name. Purging the topic would restart its sequence numbers under the same
// producer ID, and the broker could drop new records as duplicates.
type producer struct {
	opts []kgo.Opt

	mu      sync.Mutex
	current *kgo.Client         // nil until it is needed
	calls   map[*kgo.Client]int // in progress, for each open client
	closed  bool
}

// produce returns the error of each record. It ignores ctx once a record may have been sent.
func (p *producer) produce(ctx context.Context, records []*kgo.Record) map[*kgo.Record]error {
	failed := map[*kgo.Record]error{}
	c, err := p.acquire()
	if err != nil {
		for _, r := range records {
			failed[r] = err
		}
		return failed
	}
	stale := false
	for _, result := range c.ProduceSync(ctx, records...) {
		if result.Err != nil {
			failed[result.Record] = result.Err
			stale = stale || errors.Is(result.Err, kerr.UnknownTopicID)
		}
	}
	if p.release(c, stale) {
		c.Close()
	}
	return failed
}

func (p *producer) acquire() (*kgo.Client, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		return nil, kgo.ErrClientClosed
	}
	if p.current == nil {
		c, err := kgo.NewClient(p.opts...)
		if err != nil {
			return nil, err
		}
		p.current = c
	}
	if p.calls == nil {
		p.calls = map[*kgo.Client]int{}
	}
	p.calls[p.current]++
	return p.current, nil
}

// release ends a call, and reports whether the caller must close the client.
func (p *producer) release(c *kgo.Client, stale bool) (unused bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		return false
	}
	if stale && p.current == c {
		p.current = nil
	}
	p.calls[c]--
	unused = p.calls[c] == 0 && p.current != c
	if unused {
		delete(p.calls, c)
	}
	return unused
}

func (p *producer) close() {
	p.mu.Lock()
	open := p.calls
	p.calls, p.closed = nil, true
	p.mu.Unlock()
	for c := range open {
		c.Close()
	}
}
