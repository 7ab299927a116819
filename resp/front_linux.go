package resp

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
)

const haveEpoll = true

// epollFront serves connections with loops.
type epollFront struct {
	server *Server
	loops  []*loop
	next   atomic.Uint32
}

func newEpollFront(srv *Server, loops int) (front, error) {
	f := &epollFront{server: srv}
	for range loops {
		l, err := newLoop(srv, srv.newHomeStats())
		if err != nil {
			f.discard()
			return nil, err
		}
		f.loops = append(f.loops, l)
	}
	return f, nil
}

// suits returns true for listeners whose connections are sockets, as the loops need their
// descriptors.
func (f *epollFront) suits(ln net.Listener) bool {
	switch ln := ln.(type) {
	case *net.TCPListener, *net.UnixListener, *insideListener:
		return true
	case *tlsListener:
		return f.suits(ln.Listener)
	}
	return false
}

func (f *epollFront) run(ctx context.Context, listeners []net.Listener) error {
	var accepting, looping sync.WaitGroup
	for _, ln := range listeners {
		accepting.Go(func() { f.accept(ctx, ln) })
	}
	loopCtx, cancel := context.WithCancel(ctx)
	defer cancel()
	errs := make(chan error, len(f.loops))
	looping.Add(len(f.loops)) // counts loops, not goroutines: a goroutine that was relieved may end later
	for _, l := range f.loops {
		l.duty.GoOn = func() {
			go func() {
				if mine, err := l.run(loopCtx); mine {
					errs <- err
					cancel() // the server can't go on without one of its loops
					looping.Done()
				}
			}()
		}
		l.duty.GoOn()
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

func (f *epollFront) discard() {
	for _, l := range f.loops {
		l.closeFiles()
	}
}

func (f *epollFront) drain() {
	for _, l := range f.loops {
		l.mu.Lock()
		l.drain = true
		l.mu.Unlock()
		l.wake()
	}
}

func (f *epollFront) flush() {
	for _, l := range f.loops {
		l.flush()
	}
}

func (f *epollFront) submitGathered() {
	for _, l := range f.loops {
		l.submitGathered()
	}
}

func (f *epollFront) resume() {
	for _, l := range f.loops {
		l.mu.Lock()
		l.resumed = true
		l.mu.Unlock()
		l.wake()
	}
}

func (f *epollFront) relieve() {
	for _, l := range f.loops {
		l.duty.Relieve()
	}
}
