package replication

import (
	"errors"
	"fmt"
	"time"

	"github.com/millrace-io/millrace/replication/entry"
)

// errUnmet halts a replica before an entry that imports hash slots, if the source partition will never deliver them on this node. The
// replica's state is intact.
var errUnmet = errors.New("a log entry requires hash slots of another partition that are not on this node")

// From levelImportGap on, an import of hash slots begins a new tenure if its time differs from that of the export by more than
// maxImportGap ms. Both values determine the replicated state.
const (
	levelImportGap = 4
	maxImportGap   = 200
)

// awaited asks the state machine (Sharing.Await) whether an entry must wait for another partition. Decoding errors are left for apply
// to report.
func (ap *applier) awaited(e entry.Reader) (notBefore int64, wait <-chan struct{}, err error) {
	if ap.p.state.sharing == nil || ap.p.Solo != nil {
		return 0, nil, nil
	}
	var b entry.Batch
	for more, _ := e.Next(&b); more; more, _ = e.Next(&b) {
		for b.Awaits && b.Count > 0 {
			reqs, err := decodeRequest(nil, &b)
			if err != nil || reqs[0].Kind != Internal { // internal requests come first
				break
			}
			at, wait, err := ap.p.state.await(reqs[0])
			if wait != nil || err != nil {
				return 0, wait, err
			}
			notBefore = max(notBefore, at)
		}
	}
	return notBefore, nil, nil
}

func (s *state) await(r *Request) (notBefore int64, wait <-chan struct{}, err error) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if s.halted != nil {
		return 0, nil, nil
	}
	if notBefore, wait, err = s.sharing.Await(r); err != nil {
		err = unreadable{fmt.Errorf("%w: %w", errUnmet, err)}
	}
	return notBefore, wait, err
}

// await blocks until an entry can be applied, and advances the entry's time if necessary. shifted reports that the entry imports keys
// across a gap in time, which must not count toward the timeouts of work queues: the two partitions' clocks differ, or the keys were
// unavailable in transit.
func (ap *applier) await(e *entry.Reader) (shifted bool, err error) {
	for {
		notBefore, wait, err := ap.awaited(*e)
		if wait == nil {
			shifted = e.Level >= levelImportGap && notBefore > 0 && max(notBefore-e.Time, e.Time-notBefore) > maxImportGap
			if notBefore > e.Time {
				e.Time = notBefore
				ap.p.state.clock.reach(notBefore)
			}
			return shifted, err
		}
		select {
		case <-wait:
		case <-ap.p.ending:
			return false, ErrStopped
		}
	}
}

// reach advances the clock to a time in Unix ms, unless it is already past that time.
func (c *Clock) reach(ms int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.passLocked()
	c.now = max(c.now, ms*int64(time.Millisecond))
}
