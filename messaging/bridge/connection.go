package bridge

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/millrace-io/millrace/messaging/bridge/routes"
	"github.com/millrace-io/millrace/messaging/bridge/systems"
)

// The interval and the timeout of a system's health check.
const (
	pingEvery  = 5 * time.Second
	pingWithin = 5 * time.Second
)

// connection is a connection to a system, with its health status.
type connection struct {
	*routes.Connection
	system *systems.Connection
	stop   context.CancelFunc
	ended  chan struct{} // closed when watch has returned

	mu  sync.Mutex
	err error // result of the last health check
}

var errNotChecked = errors.New("not checked yet")

func newConnection(ctx context.Context, to *routes.Connection, open func(*systems.Address) (*systems.Connection, error)) (*connection, error) {
	system, err := open(to.Address)
	if err != nil {
		return nil, fmt.Errorf("connection %s: %w", to.Name, err)
	}
	ctx, stop := context.WithCancel(context.WithoutCancel(ctx))
	c := &connection{Connection: to, system: system, stop: stop, ended: make(chan struct{}), err: errNotChecked}
	go c.watch(ctx)
	return c, nil
}

// watch pings the system periodically.
func (c *connection) watch(ctx context.Context) {
	defer close(c.ended)
	for ctx.Err() == nil {
		within, cancel := context.WithTimeout(ctx, pingWithin)
		err := c.system.Ping(within)
		cancel()
		c.mu.Lock()
		c.err = err
		c.mu.Unlock()
		pause(ctx, pingEvery)
	}
}

// failure returns the error of the last health check, or nil.
func (c *connection) failure() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.err
}

func (c *connection) usedBy(running []*route) bool {
	for _, r := range running {
		if r.from == c || r.to == c {
			return true
		}
	}
	return false
}

func (c *connection) close() {
	c.stop()
	<-c.ended
	_ = c.system.Close() // nothing is in flight
}
