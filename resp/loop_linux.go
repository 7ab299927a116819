package resp

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"github.com/millrace-io/millrace/internal/handoff"
	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/replication"
)

const (
	maxEvents = 256
	// The loops of a server share these limits of their pools.
	maxPooledChunks = 256
	maxPooledSlots  = 16 << 10
)

// loop is an epoll event loop: one goroutine that reads requests, runs them and writes replies for a subset of the connections.
type loop struct {
	server *Server
	epfd   int
	waker  *waker
	events []unix.EpollEvent
	n      int   // number of valid elements in events
	err    error // error from the last epoll_wait
	pool   pool
	stats  *ownerStats
	now    time.Time
	// resumedAt is when the loop last resumed after the process was stalled, for example by a suspend. It is zero if that never
	// happened.
	resumedAt time.Time

	conns           map[int]*conn          // by file descriptor
	scheduled       []*conn                // connections to serve in this iteration
	throttled       []*conn                // throttled connections with pending input; checked every tick
	long            longWrites             // connections to serve last in this iteration
	dead            []int                  // descriptors to close at the end of the iteration
	unread          []byte                 // buffer for discarded input
	reqs            []*replication.Request // requests batched for the next submit; protected by pauses.gate
	received        int                    // bytes read since the last submit
	ticked          time.Time              // time of the last periodic flush
	swept           time.Time              // time of the last timeout check
	trimmed         time.Time              // time of the last pool.trim
	deadlineExpired bool                   // the waker's deadline has expired and must be reset
	drained         bool                   // the loop has noticed that the server is stopping

	closed sync.Once // guards closeFiles
	// asleep is set while the loop waits for events, or is about to.
	asleep atomic.Bool
	duty   handoff.Task // hands the loop to another goroutine if the current one blocks
	// alone is set if the loop has itself run everything that it submitted, so no other goroutine is about to wake it.
	alone    bool
	lockstep lockstep
	// holding is set while reqs are held back because the log is being written. The next flush sets due, which makes the loop submit
	// them.
	holding, due atomic.Bool

	mu       sync.Mutex
	notified []*conn // connections with work that wait for the next flush
	ready    []*conn // connections moved here from notified by a flush; the loop must serve them
	arrived  []*conn // newly accepted
	resumed  bool    // the router is no longer full
	drain    bool    // the server is stopping
}

// newLoop returns one of the given number of loops.
func newLoop(srv *Server, stats *ownerStats, loops int) (*loop, error) {
	epfd, err := unix.EpollCreate1(unix.EPOLL_CLOEXEC)
	if err != nil {
		return nil, fmt.Errorf("epoll_create: %w", err)
	}
	w, err := newWaker(epfd)
	if err != nil {
		return nil, errors.Join(err, unix.Close(epfd))
	}
	w.setDeadline(time.Now().Add(tick))
	return &loop{
		server: srv, epfd: epfd, waker: w, stats: stats,
		events: make([]unix.EpollEvent, maxEvents),
		pool:   pool{maxChunks: maxPooledChunks / loops, maxSlots: max(maxPooledSlots/loops, srv.options.MaxUnfinished)},
		conns:  make(map[int]*conn),
		unread: make([]byte, chunkSize),
	}, nil
}

// closeFiles closes the loop's own descriptors. It does so only once, because their numbers may be reused immediately. Other
// goroutines may still call flush.
func (l *loop) closeFiles() {
	l.closed.Do(func() {
		_ = l.waker.close() // no data was written through it
		_ = unix.Close(l.epfd)
	})
}

// run serves connections until ctx is done; the frontend then wakes the loop and closes the connections. owned is false if another
// goroutine took over the loop before then.
func (l *loop) run(ctx context.Context) (owned bool, err error) {
	for ctx.Err() == nil {
		if err := l.waitForEvents(ctx); err != nil {
			return true, fmt.Errorf("epoll_wait: %w", err)
		}
		l.handleEvents()
		l.scheduleReady()
		waiting := l.lockstep.gathered
		if l.serviceAll() {
			// Replies were sent, so their clients may have sent more by now.
			if l.pollEvents() {
				l.setNow(time.Now())
				l.handleEvents()
			}
			l.awaitLockstep(waiting)
		}
		if !l.endRound() {
			return false, nil
		}
		l.runTimers()
		l.closeDead()
		l.stats.Rounds.Add(1)
	}
	return true, nil
}

// waitForEvents sleeps until there is work, for at most one tick. It sets asleep before checking the loop's lists, so a goroutine that
// adds to a list afterwards sees the flag and wakes the loop.
func (l *loop) waitForEvents(ctx context.Context) error {
	l.waker.choose(l.alone)
	l.asleep.Store(true)
	defer l.asleep.Store(false)
	if ctx.Err() != nil || l.hasWork() {
		l.pollEvents()
	} else if l.alone {
		l.recordEvents(l.waker.await(l.events))
	} else if err := l.waker.sleep(l.pollEvents); errors.Is(err, os.ErrDeadlineExceeded) {
		l.pollEvents() // sleep may have returned without polling
		l.deadlineExpired = true
	} else if err != nil {
		return err
	}
	l.setNow(time.Now())
	return l.err
}

// pollEvents polls for events without blocking and reports whether there are any.
func (l *loop) pollEvents() bool { return l.recordEvents(unix.EpollWait(l.epfd, l.events, 0)) }

// recordEvents stores the result of epoll_wait, and reports whether there are events or an error.
func (l *loop) recordEvents(n int, err error) bool {
	if err == unix.EINTR {
		n, err = 0, nil
	}
	l.n, l.err = max(n, 0), err
	return l.n > 0 || l.err != nil
}

func (l *loop) hasWork() bool {
	if len(l.scheduled) > 0 || l.due.Load() {
		return true
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.ready) > 0 || len(l.arrived) > 0 || l.resumed || l.drain && !l.drained
}

func (l *loop) handleEvents() {
	for i := range l.events[:l.n] {
		l.handle(&l.events[i])
	}
	l.n = 0
}

func (l *loop) handle(ev *unix.EpollEvent) {
	c := l.conns[int(ev.Fd)]
	if c == nil {
		return
	}
	c.session.now = l.now
	c.handle(ev.Events)
	l.schedule(c)
}

// schedule adds a connection to those that the loop serves in this iteration.
func (l *loop) schedule(c *conn) {
	if !c.scheduled {
		c.scheduled = true
		l.scheduled = append(l.scheduled, c)
	}
}

// serviceAll serves every connection that had an event or was notified in this round. It reports whether there were any.
func (l *loop) serviceAll() bool {
	round := l.scheduled
	l.scheduled = nil
	l.long.open = len(round) > 1
	for _, c := range round {
		c.scheduled = false
		c.service()
	}
	l.long.service()
	clear(round) // or it would keep closed connections in memory
	if l.scheduled == nil {
		l.scheduled = round[:0]
	}
	return len(round) > 0
}

// runTimers checks timeouts. Once per tick it also flushes, in case a goroutine completed a request and did not call Server.Flush.
func (l *loop) runTimers() {
	due := l.now.Sub(l.ticked) >= tick
	if due {
		l.ticked = l.now.Add(-syncx.SinceTick(l.now, tick))
		l.flush()
		l.checkNotReading()
	}
	if due || l.deadlineExpired {
		l.deadlineExpired = false
		l.waker.setDeadline(l.ticked.Add(tick))
	}
	if l.now.Sub(l.swept) >= sweepEvery || l.drained {
		l.swept = l.now
		for _, c := range l.conns {
			c.sweep()
		}
	}
	if l.now.Sub(l.trimmed) >= idleAfter {
		l.trimmed = l.now
		l.server.options.Memory.Released(l.pool.trim())
	}
}

// closeDead closes descriptors after the round's events are handled. If they were closed earlier, a new connection could reuse a
// number and receive an event meant for the old connection.
func (l *loop) closeDead() {
	for _, fd := range l.dead {
		_ = unix.Close(fd) // all output was sent or discarded
	}
	l.dead = l.dead[:0]
}

// closeAll closes the remaining connections after the loop has exited.
func (l *loop) closeAll() {
	l.scheduleReady()
	for _, c := range l.conns {
		c.abandon()
	}
	l.closeDead()
}
