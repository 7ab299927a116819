package resp

import (
	"context"
	"fmt"
	"net"
	"runtime"
)

// frontend is an implementation of connection handling. There are two: epoll event loops, and redcon with a goroutine per connection.
// A server's frontends run side by side, each with its own listeners. A frontend without listeners does not run.
type frontend interface {
	// adopt returns what to pass to run for a listener, or nil if the frontend cannot serve its connections.
	adopt(net.Listener) net.Listener
	// run serves the listeners until ctx is done. It returns after all goroutines have exited and all connections are closed.
	run(ctx context.Context, listeners []net.Listener) error
	// drain stops reading. It is called after the listeners are closed. Each connection closes when it is finished.
	drain()
	// flush wakes the goroutines whose sessions have pending work, such as replies to send.
	flush()
	// submitGathered submits the requests that the frontend has batched to share a log entry. The caller holds pauses.gate for
	// writing.
	submitGathered()
	// resume restarts the sessions that were throttled because a partition's queue was full.
	resume()
	// handOff moves each event loop whose goroutine is busy in Router.Help to a new goroutine, so that its connections are still
	// served.
	handOff()
	// discard releases the frontend's operating system resources. It may be called twice.
	discard()
}

// HandOff is called by a goroutine that is about to block on disk I/O while running commands. If that goroutine runs an event loop,
// another goroutine takes over the loop.
func (srv *Server) HandOff() {
	for _, f := range srv.frontends {
		f.handOff()
	}
}

// makeFrontends creates the frontends that Options.Listener selects. redcon comes last because it supports every listener.
func (srv *Server) makeFrontends() error {
	switch kind := srv.options.Listener; {
	case kind == ListenerEpoll, kind == ListenerAuto && haveEpoll:
		loops, err := newEpollFrontend(srv, Loops(srv.options.Loops))
		if err != nil {
			return err
		}
		srv.frontends = append(srv.frontends, loops)
	case kind != ListenerAuto && kind != ListenerRedcon:
		return fmt.Errorf("listener %q: must be auto, epoll or redcon", kind)
	}
	srv.frontends = append(srv.frontends, newRedconFrontend(srv))
	return nil
}

// maxDefaultLoops caps the default, because each loop has its own buffers and descriptors, and splits the
// batches that share a sync.
const maxDefaultLoops = 8

// Loops returns the number of event loops for a value of Options.Loops.
func Loops(option int) int {
	if option > 0 {
		return option
	}
	return min(max(1, runtime.GOMAXPROCS(0)/2), maxDefaultLoops)
}

// assign maps each listener to the first frontend that supports it.
func (srv *Server) assign(listeners []net.Listener) map[frontend][]net.Listener {
	assigned := make(map[frontend][]net.Listener)
	for _, ln := range listeners {
		for _, f := range srv.frontends {
			if adopted := f.adopt(ln); adopted != nil {
				assigned[f] = append(assigned[f], adopted)
				break
			}
		}
	}
	return assigned
}

func (srv *Server) discardFrontends() {
	for _, f := range srv.frontends {
		f.discard()
	}
}
