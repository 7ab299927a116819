package bridge

import (
	"context"
	"sync"
	"time"

	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/bridge/systems"
)

// publishWithin is the timeout of a publish. After it the message waits for a retry.
const publishWithin = 10 * time.Second

// publisher publishes the messages of a route. While one publish is in flight it collects further messages, and then publishes them in
// one batch per topic.
type publisher struct {
	messaging.Producer
	clientBatches bool // the system's client batches messages itself

	mu      sync.Mutex // guards the fields below
	waiting []*pendingMessage
	busy    bool // the run goroutine is active
}

// pendingMessage is a queued message, with a channel for its result.
type pendingMessage struct {
	messaging.Message
	done chan error
}

func newPublisher(to *systems.Connection) *publisher {
	return &publisher{Producer: messaging.Producer{Broker: to.Broker, Timeout: publishWithin}, clientBatches: to.Batches}
}

// send blocks until the target has accepted a message or the publish has failed. It ignores the cancellation of ctx, but times out
// soon enough for a shutdown.
func (p *publisher) send(ctx context.Context, m messaging.Message) error {
	ctx = context.WithoutCancel(ctx)
	if p.clientBatches {
		return p.Publish(ctx, m)
	}
	s := &pendingMessage{m, make(chan error, 1)}
	p.mu.Lock()
	p.waiting = append(p.waiting, s)
	if !p.busy {
		p.busy = true
		go p.run(ctx)
	}
	p.mu.Unlock()
	return <-s.done
}

// run publishes until the queue is empty.
func (p *publisher) run(ctx context.Context) {
	for {
		p.mu.Lock()
		next := p.waiting
		p.waiting = nil
		p.busy = len(next) > 0
		p.mu.Unlock()
		if len(next) == 0 {
			return
		}
		topics := map[string][]*pendingMessage{}
		for _, s := range next {
			topics[s.Topic] = append(topics[s.Topic], s)
		}
		var wg sync.WaitGroup
		for _, group := range topics {
			wg.Go(func() { p.publishBatch(ctx, group) })
		}
		wg.Wait()
	}
}

// publishBatch publishes messages of one topic.
func (p *publisher) publishBatch(ctx context.Context, group []*pendingMessage) {
	msgs := make([]messaging.Message, len(group))
	for i, s := range group {
		msgs[i] = s.Message
	}
	_ = p.PublishEach(ctx, msgs, func(i int, err error) { group[i].done <- err })
}
