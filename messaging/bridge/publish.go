package bridge

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/bridge/systems"
)

// maxBatchBytes limits the values of a batch, so that a slow link can publish it within callWithin.
const maxBatchBytes = 1 << 20

// output is a message for one target topic.
type output struct {
	messaging.Message
	of   *transfer
	sent bool // belongs to the goroutine of its lane
}

// lanes has a queue of outputs for each target topic. The window bounds them.
type lanes struct {
	running sync.WaitGroup

	mu     sync.Mutex
	queues map[string][]*output // a topic is present while it has a goroutine
}

// add appends outputs, and returns the topics that need a goroutine.
func (l *lanes) add(outputs []*output) (started []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.queues == nil {
		l.queues = map[string][]*output{}
	}
	for _, o := range outputs {
		queue, running := l.queues[o.Topic]
		if !running {
			started = append(started, o.Topic)
		}
		l.queues[o.Topic] = append(queue, o)
	}
	return started
}

// next returns the first unsent outputs of a topic. If there are none, its goroutine must end.
func (l *lanes) next(topic string) []*output {
	l.mu.Lock()
	defer l.mu.Unlock()
	queue := slices.DeleteFunc(l.queues[topic], func(o *output) bool { return o.sent || o.of.lost.Load() })
	if len(queue) == 0 {
		delete(l.queues, topic)
		return nil
	}
	l.queues[topic] = queue
	n := 1
	for size := len(queue[0].Value); n < len(queue) && size+len(queue[n].Value) <= maxBatchBytes; n++ {
		size += len(queue[n].Value)
	}
	return queue[:n]
}

// runLane publishes the outputs for a topic, one batch at a time. Once ctx is done, it stops at the first failure.
func (s *session) runLane(ctx context.Context, topic string) {
	defer s.state.publishFailed(topic, nil)
	retry := newBackoff(s.logger, "publish to "+topic)
	for batch := s.lanes.next(topic); batch != nil; batch = s.lanes.next(topic) {
		err := s.publish(batch)
		s.state.publishFailed(topic, err)
		if err == nil {
			retry.reset()
		} else if !retry.wait(ctx, err) {
			return
		}
	}
}

// publish publishes the start of a batch, or all of it. If the target rejects a message, it bisects the batch to find it.
func (s *session) publish(batch []*output) error {
	msgs := make([]messaging.Message, len(batch))
	for i, o := range batch {
		msgs[i] = o.Message
	}
	ctx, cancel := context.WithTimeout(s.sending, callWithin)
	defer cancel()
	if limit := s.to.system.MaxBatch; limit != nil {
		msgs = msgs[:limit(ctx, msgs)]
	}
	began := time.Now()
	err := (&messaging.Producer{Broker: s.to.system.Broker}).Publish(ctx, msgs...)
	s.state.nanoseconds.Add(int64(len(msgs)) * int64(time.Since(began)))
	accepted, rest := s.split(batch[:len(msgs)], err)
	s.state.published.Add(int64(len(accepted)))
	s.window.sent(accepted, nil)
	switch {
	case len(rest) == 0:
		return nil
	case !systems.RefusesMessage(err):
		s.state.retried.Add(int64(len(rest)))
		s.state.tries.Add(int64(len(rest)))
		return err
	case len(msgs) == 1:
		s.window.sent(rest, err)
		return nil
	}
	return s.publish(rest[:max(len(rest)/2, 1)]) // the lane continues with the others
}

// split returns the outputs of a batch that the target has confirmed despite err, and the others.
func (s *session) split(batch []*output, err error) (accepted, rest []*output) {
	if err == nil {
		return batch, nil
	}
	partial, is := errors.AsType[*messaging.PartialError](err)
	if !is || partial.Broker != s.to.system.Broker || len(partial.Stored) != len(batch) {
		return nil, batch
	}
	for i, o := range batch {
		if partial.Stored[i] {
			accepted = append(accepted, o)
		} else {
			rest = append(rest, o)
		}
	}
	return accepted, rest
}
