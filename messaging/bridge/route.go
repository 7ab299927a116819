package bridge

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/bridge/routes"
	"github.com/millrace-io/millrace/messaging/bridge/systems"
)

const (
	// pollInterval is how often a route checks for new topics, and retries after an error that an operator must fix.
	pollInterval = 10 * time.Second
	// concurrency is how many messages of a route are in flight at a time. The route prefetches four times as many.
	concurrency = 128
	// Messages larger than largeMessage are transformed one at a time.
	largeMessage = 64 << 10
)

// route is a running route.
type route struct {
	*routes.Route
	from, to *connection
	target   *publisher
	bridge   *Bridge
	logger   *slog.Logger
	stop     context.CancelFunc // cancels run
	ended    chan struct{}      // closed when run has returned
	state    state
}

// open connects a route, but does not start it.
func (b *Bridge) open(ctx context.Context, r *routes.Route) (*route, error) {
	from, err := b.connect(ctx, r.From)
	if err != nil {
		return nil, err
	}
	to, err := b.connect(ctx, r.To)
	if err != nil {
		return nil, err
	}
	opened := &route{Route: r, from: from, to: to, target: newPublisher(to.system), bridge: b, logger: b.Logger.With("route", r.Name), ended: make(chan struct{})}
	opened.state.subscribed(errNotChecked)
	return opened, nil
}

func (r *route) run(ctx context.Context) {
	defer close(r.ended)
	for ctx.Err() == nil {
		if err := r.consume(ctx); err != nil && ctx.Err() == nil {
			r.logger.Error("route failed; retrying until the cause is fixed", "code", "bridge-route-failed", "err", err)
			r.state.subscribed(err)
			pause(ctx, pollInterval)
		}
	}
}

func pause(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}

// consume runs until ctx is done, or new topics appear.
func (r *route) consume(ctx context.Context) error {
	topics, err := r.topics(ctx)
	if err != nil {
		return err
	}
	if len(topics) == 0 {
		r.state.subscribed(nil)
		pause(ctx, pollInterval)
		return nil
	}
	ctx, stop := context.WithCancel(ctx)
	var polling sync.WaitGroup
	defer polling.Wait()
	defer stop()
	if slices.ContainsFunc(r.Topics, routes.IsPattern) {
		polling.Go(func() {
			defer stop()
			r.awaitNewTopics(ctx, topics)
		})
	}
	c := messaging.Consumer{
		Broker: watched{r.from.system.Broker, &r.state}, Topics: topics, Group: "bridge." + r.Name, Handler: r.send, Logger: r.logger,
		Concurrency: concurrency, Retry: messaging.Retry{Attempts: -1, Max: pollInterval},
	}
	defer r.state.consumerEnded()
	return c.Run(ctx)
}

// topics returns the route's topics, with patterns expanded.
func (r *route) topics(ctx context.Context) (all []string, err error) {
	for _, topic := range r.Topics {
		found := []string{topic}
		if routes.IsPattern(topic) {
			if found, err = r.from.system.Topics(ctx, topic); err != nil {
				return nil, err
			}
		}
		for _, topic := range found {
			if r.Wants(topic) {
				all = append(all, topic)
			}
		}
	}
	slices.Sort(all)
	return slices.Compact(all), nil
}

// awaitNewTopics blocks until a topic appears that is not in known, or ctx is done.
func (r *route) awaitNewTopics(ctx context.Context, known []string) {
	for ctx.Err() == nil {
		pause(ctx, pollInterval)
		found, err := r.topics(ctx) // errors are ignored: the consumer reports them too
		if err == nil && slices.ContainsFunc(found, func(topic string) bool { return !slices.Contains(known, topic) }) {
			r.logger.Info("new topics found", "topics", len(found))
			return
		}
	}
}

// send is the route's message handler: it transforms a received message and publishes the results to the target.
func (r *route) send(ctx context.Context, m messaging.Message) error {
	if !r.Wants(m.Topic) { // a source that expands wildcards itself also delivers from dead-letter topics, which must be skipped
		return nil
	}
	defer r.state.recordAttempt(time.Now())
	out, err := r.transform(&m)
	if err != nil {
		return messaging.Permanent(err)
	}
	if len(out) == 0 {
		r.state.filtered.Add(1)
		return nil
	}
	for _, sent := range out {
		err = r.target.send(ctx, sent)
		if systems.RefusesMessage(err) {
			return err
		}
		if err != nil {
			r.state.recordRetry(&m, err)
			return messaging.Unavailable(err)
		}
		r.state.published.Add(1)
	}
	return nil
}

// transform returns the messages to publish for a received message.
func (r *route) transform(m *messaging.Message) ([]messaging.Message, error) {
	if len(m.Value) > largeMessage {
		r.bridge.large.Lock()
		defer r.bridge.large.Unlock()
	}
	return r.Send(m)
}
