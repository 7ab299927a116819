package topics

import (
	"errors"
	"sync"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/resp/wire"
	"github.com/millrace-io/millrace/server/routing"
	"github.com/millrace-io/millrace/server/routing/topics/merge"
)

// blocker ends the wait of a call when its client disconnects or is unblocked, by canceling its current parts.
type blocker struct {
	slots    routing.Router
	deadline time.Time // zero if there is none; owned by the goroutine that runs the call

	mu        sync.Mutex // guards the fields below
	parts     []*part
	ended     bool
	withError bool       // CLIENT UNBLOCK ... ERROR
	unblocked func(bool) // answers CLIENT UNBLOCK
	finished  bool
}

var errUnblocked = errors.New("UNBLOCKED client unblocked via CLIENT UNBLOCK")

// limitWait sets the deadline, unless an earlier attempt has done so.
func (b *blocker) limitWait(timeout time.Duration) {
	if timeout > 0 && b.deadline.IsZero() {
		b.deadline = time.Now().Add(timeout)
	}
}

// until returns Request.Until for a part that blocks.
func (b *blocker) until() *time.Time {
	if b.deadline.IsZero() {
		return nil
	}
	return &b.deadline
}

// watch is called with routed parts before they are submitted.
func (b *blocker) watch(parts []*part) {
	b.mu.Lock()
	b.parts = parts
	ended := b.ended
	b.mu.Unlock()
	if ended {
		b.cancelAll(parts)
	}
}

func (b *blocker) cancelAll(parts []*part) {
	for _, p := range parts {
		b.slots.Cancel(&p.req)
	}
}

func (b *blocker) cancel() {
	b.mu.Lock()
	b.ended = true
	parts := b.parts
	b.mu.Unlock()
	b.cancelAll(parts)
}

func (b *blocker) unblock(withError bool, done func(bool)) {
	waits := b.waitingParts() > 0
	b.mu.Lock()
	waits = waits && !b.ended && !b.finished
	if parts := b.parts; waits && len(parts) == 1 && parts[0].whole {
		b.mu.Unlock()
		b.slots.Unblock(&parts[0].req, withError, done)
		return
	}
	if waits {
		b.ended, b.withError, b.unblocked = true, withError, done
	}
	b.mu.Unlock()
	if waits {
		b.cancel()
	} else {
		done(false)
	}
}

// mayWait reports whether the client still wants to wait.
func (b *blocker) mayWait() bool {
	return !b.isEnded() && (b.deadline.IsZero() || time.Now().Before(b.deadline))
}

// conclude answers a CLIENT UNBLOCK, given the result of the call. It returns the result for the client.
func (b *blocker) conclude(reply merge.Value, err error, proto wire.Proto) (merge.Value, error) {
	b.mu.Lock()
	b.finished = true
	done, withError := b.unblocked, b.withError
	b.mu.Unlock()
	if done == nil {
		return reply, err
	}
	empty := err == nil && commands.IsNull(reply) || err != nil && (err == errMoved || failureOf(err).outcome == replication.Dropped)
	done(empty)
	switch {
	case !empty:
		return reply, err
	case withError:
		return nil, errUnblocked
	}
	return wire.AppendNullArray(nil, proto), nil
}

// waitingParts returns how many parts are blocked.
func (b *blocker) waitingParts() (n int) {
	b.mu.Lock()
	parts := b.parts
	b.mu.Unlock()
	for _, p := range parts {
		if b.slots.Waits(&p.req) {
			n++
		}
	}
	return n
}

// isEnded reports whether the client has disconnected or was unblocked.
func (b *blocker) isEnded() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.ended
}
