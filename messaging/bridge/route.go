package bridge

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/bridge/routes"
)

const (
	// pollInterval is how often a route checks for new topics, and retries after an error that an operator must fix.
	pollInterval = 10 * time.Second
	// Messages larger than largeMessage are transformed one at a time.
	largeMessage = 64 << 10
)

// route is a running route.
type route struct {
	*routes.Route
	from, to *connection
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
	opened := &route{Route: r, from: from, to: to, bridge: b, logger: b.Logger.With("route", r.Name), ended: make(chan struct{})}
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
	return r.forward(ctx, topics)
}

// group returns the route's consumer group in the source.
func (r *route) group() string { return "bridge." + r.Name }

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
		found, err := r.topics(ctx) // errors are ignored: the session reports them too
		if err == nil && slices.ContainsFunc(found, func(topic string) bool { return !slices.Contains(known, topic) }) {
			r.logger.Info("new topics found", "topics", len(found))
			return
		}
	}
}

// headerRedrive names the only group that may process a redriven message.
const headerRedrive = "redrive-to"

// transform returns the messages to publish for a received message. An error makes it a dead letter.
func (r *route) transform(d *messaging.Delivery) ([]messaging.Message, error) {
	m := d.Message
	// A source that expands wildcards itself also delivers from dead-letter topics.
	if to := m.Headers[headerRedrive]; d.Skipped || !r.Wants(m.Topic) || (to != "" && to != r.group()) {
		return nil, nil
	} else if to != "" {
		m.Headers = maps.Clone(m.Headers)
		delete(m.Headers, headerRedrive)
	}
	if m.Origin == "" && d.JobID != "" {
		m.Origin = routes.Position(d.JobID)
	}
	if len(m.Value) > largeMessage {
		r.bridge.large.Lock()
		defer r.bridge.large.Unlock()
	}
	began := time.Now()
	out, err := r.Send(&m)
	r.state.tries.Add(1)
	r.state.nanoseconds.Add(int64(time.Since(began)))
	if err == nil && len(out) == 0 {
		r.state.filtered.Add(1)
	}
	return out, err
}
