package resp

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
)

const haveEpoll = true

// epollFrontend serves connections with epoll event loops.
type epollFrontend struct {
	server *Server
	loops  []*loop
	next   atomic.Uint32
}

func newEpollFrontend(srv *Server, loops int) (frontend, error) {
	f := &epollFrontend{server: srv}
	for range loops {
		l, err := newLoop(srv, srv.newOwnerStats(), loops)
		if err != nil {
			f.discard()
			return nil, err
		}
		f.loops = append(f.loops, l)
	}
	return f, nil
}

// adopt accepts listeners whose connections are sockets, because the loops need file descriptors.
func (f *epollFrontend) adopt(ln net.Listener) net.Listener {
	switch {
	case !hasSockets(ln):
		return nil
	case f.server.options.Listen != nil: // it may use Multipath TCP
		return ln
	}
	return withRawAccept(ln)
}

func hasSockets(ln net.Listener) bool {
	switch ln := ln.(type) {
	case *net.TCPListener, *net.UnixListener, *inProcessListener:
		return true
	case *tlsListener:
		return hasSockets(ln.Listener)
	}
	return false
}

func (f *epollFrontend) run(ctx context.Context, listeners []net.Listener) error {
	var accepting, looping sync.WaitGroup
	for _, ln := range listeners {
		accepting.Go(func() { f.accept(ctx, ln) })
	}
	loopCtx, cancel := context.WithCancel(ctx)
	defer cancel()
	errs := make(chan error, len(f.loops))
	looping.Add(len(f.loops)) // counts loops, not goroutines: a goroutine that handed off its loop may exit later
	for _, l := range f.loops {
		l.duty.Continue = func() {
			go func() {
				if owned, err := l.run(loopCtx); owned {
					errs <- err
					cancel() // the server cannot run without all of its loops
					looping.Done()
				}
			}()
		}
		l.duty.Continue()
	}
	<-loopCtx.Done()
	closeAll(listeners)
	accepting.Wait()
	for _, l := range f.loops {
		l.wake()
	}
	looping.Wait()
	close(errs)
	for _, l := range f.loops {
		l.closeAll()
	}
	for err := range errs {
		if err != nil {
			return err
		}
	}
	return nil
}

func (f *epollFrontend) discard() {
	for _, l := range f.loops {
		l.closeFiles()
	}
}

func (f *epollFrontend) drain() {
	for _, l := range f.loops {
		l.mu.Lock()
		l.drain = true
		l.mu.Unlock()
		l.wake()
	}
}

func (f *epollFrontend) flush() {
	for _, l := range f.loops {
		l.flush()
	}
}

func (f *epollFrontend) submitGathered() {
	for _, l := range f.loops {
		l.submitGathered()
	}
}

func (f *epollFrontend) resume() {
	for _, l := range f.loops {
		l.mu.Lock()
		l.resumed = true
		l.mu.Unlock()
		l.wake()
	}
}

func (f *epollFrontend) handOff() {
	for _, l := range f.loops {
		l.duty.HandOff()
	}
}
