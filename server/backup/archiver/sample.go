package archiver

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/millrace-io/millrace/internal/state/hashslot"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/backup/chain"
	"github.com/millrace-io/millrace/server/cluster/rpc"
	"github.com/millrace-io/millrace/server/partitions"
)

// maxPendingPositions limits the positions in all pending samples. Above it, older samples are thinned out, which leaves fewer
// recovery points for that period.
const maxPendingPositions = 200_000

// sample holds the applied positions of all partitions at some time.
type sample struct {
	chain.Moment
	positions []replication.Position // sorted by partition
	whole     bool                   // the positions form a consistent cut across all partitions, and thus a recovery point
	left      uint32                 // the highest number of a removed partition
	taken     time.Time
	// current is the last time at which the sample was known to include all acknowledged writes. It is guarded by job.mu.
	current time.Time
}

// sealed reports whether all partitions have stopped accepting writes for a demotion, so that no write follows the sample.
func (s *sample) sealed() bool {
	return !slices.ContainsFunc(s.positions, func(m replication.Position) bool { return !m.Sealed })
}

// takeSample records the positions of the partitions, if they have advanced. urgent means that a caller waits for a recovery point.
func (j *job) takeSample(ctx context.Context, urgent bool) error {
	began := time.Now()
	s, err := j.collect(ctx, "", j.cuts.patience)
	j.cuts.adaptPatience(time.Since(began))
	if err != nil {
		return fmt.Errorf("%w: %w", errNoRecoveryPoint, err)
	}
	if j.confirm(s) {
		j.cuts.note(nil)
		return nil
	}
	if j.o.Cluster != nil && len(s.positions) > 1 && !s.sealed() {
		s.whole = false // not a recovery point, but its entries can still be written
		if cut := j.cut(ctx, urgent); cut != nil {
			s = cut
		}
	} else {
		j.cuts.note(nil)
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	j.samples = append(j.samples, s)
	if len(j.samples)*len(s.positions) > maxPendingPositions {
		for i := len(j.samples) / 2; i > 0; i -= 2 {
			j.samples = slices.Delete(j.samples, i, i+1)
		}
	}
	return j.cuts.trouble()
}

// confirm reports whether a sample has the same positions as the last recovery point. If so, it records that this recovery point still
// includes all writes.
func (j *job) confirm(s *sample) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	if n := len(j.samples); n > 0 {
		last := j.samples[n-1]
		same := last.whole && s.Repeats(last.Moment)
		if same {
			last.current = s.current
		}
		return same
	}
	same := j.last != nil && s.Repeats(j.last.Reached) && !s.sealed()
	if same {
		j.current = s.current
	}
	return same
}

// collect samples the applied positions of all partitions. Unless cut is "", it does so at a new consistent cut with that name. Calls
// to other nodes time out after timeout, or askWithin if that is longer.
func (j *job) collect(ctx context.Context, cut string, timeout time.Duration) (s *sample, err error) {
	s = &sample{Moment: chain.Moment{At: chain.Positions{}}, taken: time.Now()}
	s.Time, s.Steps = j.o.Partitions.ReadClock()
	s.current = s.taken
	if j.o.Cluster == nil {
		s.positions, err = j.o.Partitions.Positions(ctx, nil)
	} else {
		s.left = j.o.Cluster.State().HighestDropped()
		s.positions, err = j.clusterPositions(ctx, cut, max(timeout, askWithin))
	}
	if err != nil {
		return nil, err
	}
	// Skip new partitions that have no slots yet. Once a partition has slots, its whole log is archived.
	s.positions = slices.DeleteFunc(s.positions, func(m replication.Position) bool { return m.Slots == hashslot.Assignment{} })
	slices.SortFunc(s.positions, func(a, b replication.Position) int { return cmp.Compare(a.Partition, b.Partition) })
	var runs []hashslot.Range
	for _, m := range s.positions {
		s.At[uint32(m.Partition)], runs = m.Index, append(runs, m.Slots.Range)
	}
	s.whole = hashslot.CoverAll(runs)
	return s, nil
}

// clusterPositions collects the positions of all partitions from the nodes that are responsible for them.
func (j *job) clusterPositions(ctx context.Context, cut string, timeout time.Duration) (all []replication.Position, err error) {
	by, began := j.o.Cluster.Leaders(), time.Now()
	if lost := by[0]; lost != nil {
		return nil, fmt.Errorf("partition %s has no leader", lost[0])
	}
	calls, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var results []rpc.Result[[]position]
	if cut == "" {
		results = getPositions.Each(calls, j.o.RPC, by)
	} else {
		requests := map[uint64]cutRequest{}
		for node, ids := range by {
			requests[node] = cutRequest{cut, ids}
		}
		results = logCut.Each(calls, j.o.RPC, requests)
		if time.Since(began) > replication.CutLimit(cut) {
			err = errLate
		}
		resume.All(ctx, j.o.RPC, j.o.Cluster.UpNodes(), cut)
	}
	for _, r := range results {
		err = cmp.Or(err, r.Err)
		for _, p := range r.Value {
			all = append(all, p.mark())
		}
	}
	return all, err
}

// digestTimer makes the partitions compute a digest of their state once a day, so that standbys can detect divergence. It skips
// partitions with several voters, which compute digests on their own.
type digestTimer struct {
	every time.Duration
	due   time.Time
}

func (d *digestTimer) tick(set *partitions.Set) {
	every := cmp.Or(d.every, 24*time.Hour)
	if d.due.IsZero() {
		d.due = time.Now().Add(every / 24) // schedule the first digest early, because a node may never stay up for a whole day
	}
	if time.Now().Before(d.due) {
		return
	}
	for _, pt := range set.All() {
		if pt.Leads() && len(pt.CommittedMembers()) <= 1 {
			pt.Compare()
		}
	}
	d.due = time.Now().Add(every)
}
