package bridge

import (
	"context"
	"log/slog"
	"slices"
	"sync"

	"github.com/millrace-io/millrace/messaging/bridge/routes"
	"github.com/millrace-io/millrace/messaging/bridge/systems"
)

// Bridge runs routes. Its fields must not change while it runs.
type Bridge struct {
	Logger *slog.Logger
	// Open opens a connection. The default is systems.Address.Open without options.
	Open func(*systems.Address) (*systems.Connection, error)

	mu          sync.Mutex // guards the fields below, which only Run changes
	routes      []*route
	connections []*connection

	large sync.Mutex // held while a route transforms a large message, whose decoded JSON needs much memory
}

// Run runs routes until ctx is done, and then waits for the messages in flight. For each list received from changes, it stops the
// routes that were removed or modified, and starts the new ones.
func (b *Bridge) Run(ctx context.Context, first []*routes.Route, changes <-chan []*routes.Route) error {
	if err := b.change(ctx, first); err != nil {
		return err
	}
	for {
		select {
		case <-ctx.Done():
			return b.change(ctx, nil)
		case next := <-changes:
			if err := b.change(ctx, next); err != nil {
				b.Logger.Error("reload failed; keeping the previous routes: fix the file and send SIGHUP again",
					"code", "bridge-reload-failed", "err", err)
			}
		}
	}
}

// change replaces the running routes with next. Removed routes are stopped first, because a new route may have the same name. On error
// nothing has changed.
func (b *Bridge) change(ctx context.Context, next []*routes.Route) error {
	var stay, gone, begin []*route
	for _, r := range b.routes {
		if slices.ContainsFunc(next, r.Same) {
			stay = append(stay, r)
		} else {
			gone = append(gone, r)
		}
	}
	for _, r := range next {
		if slices.ContainsFunc(stay, func(running *route) bool { return running.Same(r) }) {
			continue
		}
		opened, err := b.open(ctx, r)
		if err != nil {
			b.set(b.routes)
			return err
		}
		begin = append(begin, opened)
	}
	for _, r := range gone {
		r.stop()
	}
	for _, r := range gone {
		<-r.ended
		b.Logger.Info("route stopped", "route", r.Name)
	}
	for _, r := range begin {
		b.Logger.Info("route started", "route", r.Name, "from", r.From.Name, "topics", r.Topics, "to", r.To.Name)
		running, stop := context.WithCancel(ctx)
		r.stop = stop
		go r.run(running)
	}
	b.set(append(stay, begin...))
	return nil
}

// set records the running routes, and closes the connections that none of them uses.
func (b *Bridge) set(running []*route) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.routes = running
	var used []*connection
	for _, c := range b.connections {
		if c.usedBy(running) {
			used = append(used, c)
		} else {
			c.close()
		}
	}
	b.connections = used
}

// connect returns the connection to a system, which all routes share.
func (b *Bridge) connect(ctx context.Context, to *routes.Connection) (*connection, error) {
	for _, c := range b.connections {
		if c.Same(to.Address) {
			return c, nil
		}
	}
	open := b.Open
	if open == nil {
		open = func(a *systems.Address) (*systems.Connection, error) { return a.Open(systems.Options{}) }
	}
	c, err := newConnection(ctx, to, open)
	if err != nil {
		return nil, err
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.connections = append(b.connections, c)
	return c, nil
}
