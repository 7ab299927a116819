package replication

import (
	"errors"
	"fmt"
	"time"

	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/replication/entry"
)

// errUnmet halts a replica before an entry that imports hash slots, if the source partition will never deliver them on this node. The
// replica's state is intact.
var errUnmet = errors.New("a log entry requires hash slots of another partition that are not on this node")

// If the time of an import of hash slots differs from that of the export by more than maxImportGap ms, the difference does not count
// toward the timeouts of work queues: the two partitions' clocks differ, or the keys were unavailable in transit. At feature.ImportStartsTenure
// the import begins a new tenure. From feature.ImportPostpones on, the state machine postpones the timeouts instead. The value determines
// the replicated state.
const maxImportGap = 200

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

// await blocks until an entry can be applied. If the entry imports keys, await returns the time of their export, and advances the clock
// to it. Otherwise it returns 0.
func (ap *applier) await(e entry.Reader) (exported int64, err error) {
	for {
		notBefore, wait, err := ap.awaited(e)
		if wait == nil {
			if notBefore > e.Time {
				ap.p.state.clock.reach(notBefore)
			}
			return notBefore, err
		}
		select {
		case <-wait:
		case <-ap.p.ending:
			return 0, ErrStopped
		}
	}
}

// jumpLocked advances the state's time to that of an export. It returns by how many ms timeouts must be postponed.
func (s *state) jumpLocked(exported int64) int64 {
	jump := max(exported-s.time, 0)
	s.time += jump
	if jump <= maxImportGap || s.level.applied.Load() < feature.ImportPostpones {
		return 0
	}
	s.tenure.since += jump
	return jump
}

// importRestartsTenure reports whether an entry begins a new tenure by the rule of feature.ImportStartsTenure.
func (s *state) importRestartsTenure(e *entry.Reader, exported int64) bool {
	if exported == 0 || e.Level < feature.ImportStartsTenure || s.level.applied.Load() >= feature.ImportPostpones {
		return false
	}
	return max(exported-e.Time, e.Time-exported) > maxImportGap
}

// reach advances the clock to a time in Unix ms, unless it is already past that time.
func (c *Clock) reach(ms int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.passLocked()
	c.now = max(c.now, ms*int64(time.Millisecond))
}
