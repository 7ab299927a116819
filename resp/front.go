package resp

import (
	"context"
	"fmt"
	"net"
	"runtime"
)

// front is one way to serve connections. There are two: our own loops, and redcon with a
// goroutine for each connection. The fronts of a server run side by side, each with its
// listeners; a front without listeners does not run.
type front interface {
	// suits reports whether the front can serve what a listener accepts.
	suits(net.Listener) bool
	// run serves what the listeners accept, until ctx ends; it returns when all
	// goroutines are gone and all connections closed.
	run(ctx context.Context, listeners []net.Listener) error
	// drain stops reading, once the listeners are closed. Connections close when they are
	// finished.
	drain()
	// flush makes the homes look at sessions that were touched.
	flush()
	// submitGathered submits the requests that the front has held back to share a log
	// entry. The caller holds the gate of pauses for writing.
	submitGathered()
	// resume makes the homes look at sessions that were held back because the router was
	// full.
	resume()
	// relieve has other goroutines take over the loops that are helping the router.
	relieve()
	// discard returns to the system what the front got from it. It may be called twice.
	discard()
}

// Relieve is for a goroutine that is about to wait for the disk while it runs commands. If it is an event loop, another one
// serves its connections from now on.
func (srv *Server) Relieve() {
	for _, f := range srv.fronts {
		f.relieve()
	}
}

// makeFronts makes the fronts that Options.Listener asks for. redcon comes after the loops,
// as it suits every listener.
func (srv *Server) makeFronts() error {
	switch kind := srv.options.Listener; {
	case kind == ListenerEpoll, kind == ListenerAuto && haveEpoll:
		loops, err := newEpollFront(srv, srv.options.loops())
		if err != nil {
			return err
		}
		srv.fronts = append(srv.fronts, loops)
	case kind != ListenerAuto && kind != ListenerRedcon:
		return fmt.Errorf("listener %q: must be auto, epoll or redcon", kind)
	}
	srv.fronts = append(srv.fronts, newRedconFront(srv))
	return nil
}

func (o *Options) loops() int {
	if o.Loops > 0 {
		return o.Loops
	}
	return max(1, runtime.GOMAXPROCS(0)/2)
}

// assign finds the front of each listener.
func (srv *Server) assign(listeners []net.Listener) map[front][]net.Listener {
	assigned := make(map[front][]net.Listener)
	for _, ln := range listeners {
		for _, f := range srv.fronts {
			if f.suits(ln) {
				assigned[f] = append(assigned[f], ln)
				break
			}
		}
	}
	return assigned
}

func (srv *Server) discardFronts() {
	for _, f := range srv.fronts {
		f.discard()
	}
}
