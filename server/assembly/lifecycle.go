package assembly

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/replication/raftshim"
)

// lifecycle tracks whether the node serves clients, is stopping, or has failed. It is safe for concurrent use.
type lifecycle struct {
	dir       string        // the data directory, for error messages
	serving   atomic.Bool   // clients are served
	stopping  chan struct{} // closed when the node begins to stop
	quit      chan struct{} // closed by SHUTDOWN and MILLRACE RESTART, through quitOnce
	quitOnce  sync.Once
	restarts  atomic.Bool   // the node is stopping in order to restart
	failed    chan error    // receives the first fatal error
	broken    chan struct{} // closed when the node has failed, by breakOnce
	breakOnce sync.Once
	first     error // the first fatal error; set before broken is closed
}

func newLifecycle(dir string) *lifecycle {
	return &lifecycle{dir: dir, stopping: make(chan struct{}), quit: make(chan struct{}), failed: make(chan error, 1), broken: make(chan struct{})}
}

// serves reports whether clients are served.
func (l *lifecycle) serves() bool { return l.serving.Load() }

// shutDown requests a graceful stop.
func (l *lifecycle) shutDown() { l.quitOnce.Do(func() { close(l.quit) }) }

// restart requests a graceful stop, followed by a restart of the program.
func (l *lifecycle) restart() {
	l.restarts.Store(true)
	l.shutDown()
}

// stops reports whether the node has begun to stop.
func (l *lifecycle) stops() bool {
	return syncx.Closed(l.stopping)
}

// fail stops the node with an error. Only the first failure is reported.
func (l *lifecycle) fail(err error) {
	if errors.Is(err, raftshim.ErrOtherHistory) {
		err = fmt.Errorf("%w. Keep the data directory %s: it has writes that the cluster does not have. "+
			"To recover them, stop all nodes, then run: millrace recover --dir %[2]s --to NEW. "+
			"To discard them, remove this node with millrace cluster remove, then start it with an empty data directory and --join", err, l.dir)
	}
	select {
	case l.failed <- err:
	default:
	}
	l.breakOnce.Do(func() {
		l.first = err
		close(l.broken)
	})
}

// report calls fail if err is not nil.
func (l *lifecycle) report(err error) {
	if err != nil {
		l.fail(err)
	}
}

// cause returns why the node stopped. A failure that Run has not received yet takes precedence over err, which may be only a
// consequence. A requested stop during startup is not an error.
func (l *lifecycle) cause(ctx context.Context, err error) error {
	select {
	case failed := <-l.failed:
		return failed
	default:
	}
	if ctx.Err() != nil {
		return nil
	}
	return err
}

// untilStopped returns a context that is also cancelled when the node fails, or a shutdown is requested.
func (l *lifecycle) untilStopped(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := l.untilBroken(ctx)
	go func() {
		select {
		case <-l.quit:
			cancel()
		case <-ctx.Done():
		}
	}()
	return ctx, cancel
}

// untilStopping returns a context that is cancelled after a timeout, or when the node begins to stop.
func (l *lifecycle) untilStopping(within time.Duration) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithTimeout(context.Background(), within)
	go func() {
		select {
		case <-l.stopping:
			cancel()
		case <-ctx.Done():
		}
	}()
	return ctx, cancel
}

// untilBroken returns a context that is also cancelled when the node fails, so that startup does not wait for a failed log.
func (l *lifecycle) untilBroken(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	go func() {
		select {
		case <-l.broken:
			cancel()
		case <-ctx.Done():
		}
	}()
	return ctx, cancel
}
