package inprocess

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// Main runs a node until ctx ends, as assembly.Run does.
type Main func(ctx context.Context, ready func(addr string)) error

// Node is an open server.Node.
type Node interface {
	Run(ctx context.Context, ready func(addr string)) error
	Close() error
}

// Open returns a Main that opens a node, runs it and closes it.
func Open(open func(context.Context) (Node, error)) Main {
	return func(ctx context.Context, ready func(string)) error {
		n, err := open(ctx)
		if err != nil {
			return err
		}
		return errors.Join(n.Run(ctx, ready), n.Close())
	}
}

// Process is one run of a node.
type Process struct {
	Ready  chan struct{} // closed when the node serves clients, at Addr
	Addr   string
	Done   chan struct{} // closed when the node has exited, with Err
	Err    error
	Cancel context.CancelFunc // acts as SIGTERM does
}

// Launch runs main without waiting: with a frozen disk, not even opening returns. The caller must
// stop the node.
func Launch(main Main) *Process {
	ctx, cancel := context.WithCancel(context.Background())
	p := &Process{Ready: make(chan struct{}), Done: make(chan struct{}), Cancel: cancel}
	go func() {
		defer close(p.Done)
		p.Err = main(ctx, func(addr string) {
			p.Addr = addr
			close(p.Ready)
		})
	}()
	return p
}

// Start is like Launch, and stops the node when the test ends.
func Start(t testing.TB, main Main) *Process {
	p := Launch(main)
	t.Cleanup(func() { _ = p.Stop(t) }) // a test that expects a clean exit calls Stop itself
	return p
}

// AwaitReady waits until the node serves clients, and returns p.
func (p *Process) AwaitReady(t testing.TB) *Process {
	t.Helper()
	select {
	case <-p.Ready:
	case <-p.Done:
		t.Fatalf("the node exited before it was ready: %v", p.Err)
	case <-time.After(waittest.Patience):
		t.Fatalf("the node is not ready after %v", waittest.Patience)
	}
	return p
}

// Stop stops the node gracefully, and returns its error.
func (p *Process) Stop(t testing.TB) error {
	t.Helper()
	p.Cancel()
	return p.Wait(t)
}

// Wait waits until the node has exited, and returns its error.
func (p *Process) Wait(t testing.TB) error {
	t.Helper()
	select {
	case <-p.Done:
		return p.Err
	case <-time.After(waittest.Patience):
		t.Errorf("the node still runs after %v", waittest.Patience)
		return nil
	}
}
