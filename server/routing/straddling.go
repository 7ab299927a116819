package routing

import (
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/hashslot"
	"github.com/millrace-io/millrace/replication"
)

// A migration moves its slots in batches. Two keys that are in one partition before and after it can be in two partitions meanwhile.
// A command that needs both waits until the migration has moved the second key.

const (
	// stalledAfter is how long a command whose keys a migration has separated waits while no slot moves.
	stalledAfter = 30 * time.Second
	// endedAfter is how long the routing table may lag behind the end of a migration.
	endedAfter = time.Second
)

var errStalled = errors.New("TRYAGAIN the keys are in two partitions because a split or merge has stalled: see millrace cluster status")

// straddler is Request.RouteState of a request whose keys a migration has temporarily separated.
type straddler struct {
	router *slotRouter
	r      *replication.Request
	table  *table    // the latest routing table in which the keys were in different partitions
	since  time.Time // when that table, or the migration, was last seen to change
	moving bool
}

// straddlers holds the waiting requests in arrival order.
type straddlers struct {
	mu  sync.Mutex
	all []*straddler
}

// movesTogether reports whether one migration moves all keys of a request that has keys in several slots.
func (r *slotRouter) movesTogether(q *replication.Request) bool {
	if r.Moving == nil {
		return false
	}
	moving := r.Moving()
	if len(moving) == 0 {
		return false
	}
	_, low, high := slotSpan(r.sharding(), q)
	return low < high && slices.ContainsFunc(moving, func(run hashslot.Range) bool { return run.Has(low) && run.Has(high) })
}

// routeOrWait is like route, but a request whose keys a migration has separated waits for the migration. Only a request that blocks
// its connection (Request.Holds) can wait, because later requests would otherwise overtake it.
func (r *slotRouter) routeOrWait(t *table, q *replication.Request) error {
	err := r.route(t, q)
	if err != commands.ErrCrossSlot || !q.Holds || !r.movesTogether(q) || slices.ContainsFunc(q.Exec, spansAll) {
		return err
	}
	q.RouteState = &straddler{router: r, r: q, table: t, since: time.Now(), moving: true}
	return nil
}

// spansAll reports whether a command of a transaction runs in all partitions.
func spansAll(q *replication.Request) bool {
	cmd, _ := q.Op.(*commands.Command)
	return len(KeysOf(q)) == 0 && (cmd.Spread != nil || cmd.ScansSlots())
}

// addTo implements way.
func (s *straddler) addTo(*bins) {
	s.router.straddlers.add(s)
	s.router.Refresh()
}

func (s *straddler) cancel()                         { s.r.Abandon() }
func (s *straddler) unblock(_ bool, done func(bool)) { done(false) }
func (s *straddler) waits() bool                     { return false }

func (st *straddlers) add(s *straddler) {
	st.mu.Lock()
	defer st.mu.Unlock()
	st.all = append(st.all, s)
}

func (st *straddlers) waits() bool {
	st.mu.Lock()
	defer st.mu.Unlock()
	return len(st.all) > 0
}

// retry submits the requests whose keys are together again, and rejects those whose migration has stalled.
func (st *straddlers) retry() {
	st.mu.Lock()
	all := st.all
	st.all = nil
	st.mu.Unlock()
	for _, s := range all {
		if !s.retry() {
			st.add(s)
		}
	}
}

// retry submits the request if its keys are together again or the migration has ended, and rejects it if the migration has stalled. It
// returns false if the request must keep waiting.
func (s *straddler) retry() bool {
	r := s.router
	t, moving := r.table.Load(), r.movesTogether(s.r)
	if t != s.table || moving != s.moving {
		s.table, s.moving, s.since = t, moving, time.Now()
	}
	_, low, high := slotSpan(r.sharding(), s.r)
	switch waited := time.Since(s.since); {
	case t.ofSlot(low) == t.ofSlot(high), !moving && waited > endedAfter:
		b := &bins{router: r}
		b.addAnew(s.r)
		b.dispatch(Partition.Submit)
	case waited > stalledAfter:
		refuse(s.r, errStalled)
		r.Flush()
	default:
		return false
	}
	return true
}
