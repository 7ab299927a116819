package standby

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/broken"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/backup/chain"
	"github.com/millrace-io/millrace/server/cluster/meta"
)

const (
	// sealWithin is how long a node of a demoted cluster waits to apply the log entries that close its partitions to writes. It reads
	// any entries that it then lacks from the archive.
	sealWithin = 2 * time.Second
	// takeoverWithin is how long a node retries reading the archive up to the file that records its cluster's promotion. After that it
	// gets its data from the other nodes through Raft.
	takeoverWithin = 20 * time.Second
)

// ignored discards the outcome of a request whose effect is visible in the state.
type ignored struct{}

func (ignored) Fill(replication.Outcome, []byte) {}

// lead closes (seals) the partitions to writes during a demotion, or reopens them after an aborted one. It returns the next poll
// interval.
func (s *Standby) lead(r Record) time.Duration {
	sealed := true
	for _, pt := range s.o.Partitions.All() {
		pt.RefuseWaiters()
		sealed = sealed && pt.Sealed()
		switch {
		case !pt.Leads():
		case r.Role == meta.Demotes && !pt.Sealed():
			pt.Seal(ignored{})
		case r.Role == meta.Leads && pt.Sealed(): // the demotion was aborted
			pt.Unseal(ignored{})
		}
	}
	if r.Role != meta.Demotes {
		return pollEvery
	}
	if sealed && s.o.Archiver.Stats().Trouble == "" {
		s.o.Archiver.Flush()
	}
	return 4 * pollSoon
}

// beginFollowing switches the partitions of a former primary to following the archive.
func (s *Standby) beginFollowing(ctx context.Context, r Record) (err error) {
	set := s.o.Partitions
	soon, cancel := context.WithTimeout(ctx, sealWithin)
	defer cancel()
	_ = until(soon, func() bool {
		return !slices.ContainsFunc(set.All(), func(pt Replica) bool { return !pt.Sealed() && pt.Applied() > 0 })
	})
	if !set.CoversAllSlots() {
		s.beginLoading(set.Now())
	}
	err = set.Follow(ctx)
	at := &Position{Chain: r.Chain, File: r.File, Takeovers: s.takeovers}
	switch {
	case errors.Is(err, replication.ErrDiverged):
	case err != nil:
		return err
	case set.CoversAllSlots() && !slices.ContainsFunc(set.All(), func(pt Replica) bool { return pt.Applied() == 0 }):
		at.Moment = chain.Moment{Time: set.Now().UTC(), At: set.Positions()}
	}
	s.follower = follower{}
	s.o.Logger.Info("node is now a standby and follows the archive", "chain", r.Chain)
	s.o.Note("became a standby", false)
	return errors.Join(s.o.Log.Sync(), s.o.Role.SavePosition(at))
}

// isOurs reports whether an archive file records a promotion of this cluster.
func (s *Standby) isOurs(h *chain.Head) bool {
	return h.TakesOver() && h.Cluster == s.o.Role.dir.Node().ClusterID
}

// announce records this cluster as the primary, as soon as the old primary can no longer accept writes. h is the archive file that
// records the promotion.
func (s *Standby) announce(ctx context.Context, r Record, h *chain.Head) (time.Duration, error) {
	if left := time.Duration(h.Takeover.Wait)*time.Millisecond - time.Since(s.seen); left > 0 && !broken.Is(broken.TakeoverDoesNotWait) {
		s.asked = time.Now()
		return min(left, pollEvery), nil
	}
	if stands, err := s.takeoverStands(ctx, h); !stands {
		return pollEvery, err
	}
	r.Role, r.Takeovers, r.File, r.Within, r.Start = meta.Leads, h.Takeover.Count, h.Number, h.Within, nil
	ctx, cancel := context.WithTimeout(ctx, pollSeldom)
	defer cancel()
	if err := s.o.Role.Change(ctx, r, s.taken(h.Highest)); err != nil && s.o.Role.Get().Takeovers < r.Takeovers {
		return pollEvery, err
	}
	return 0, nil
}

// takeoverStands reports whether the archive file that records the promotion is still in place. On some stores, a stalled upload by
// the old primary can overwrite it. The old primary then continues the archive, and this node must discard the promotion's log
// entries.
func (s *Standby) takeoverStands(ctx context.Context, h *chain.Head) (bool, error) {
	stored, err := s.from.Head(ctx, h.Number)
	if err != nil || stored.Hash == h.Hash {
		return err == nil, err
	}
	why := fmt.Errorf("cluster %s has overwritten the archive file that records the promotion", stored.Cluster)
	s.overwritten.Store(&why)
	s.last, s.seeded.name = nil, ""
	return false, s.scheduleReseed(fmt.Errorf("%w: %w", replication.ErrDiverged, why), 0)
}

// staying returns the partitions that remain after a promotion: partition 0, and those that own slots.
func (s *Standby) staying() []Replica {
	return slices.DeleteFunc(s.o.Partitions.All(), func(pt Replica) bool { return pt.Position().Partition != 0 && pt.Ownership().Len() == 0 })
}

// taken returns the partition layout to record in the meta group at a promotion, or nil if the layout is still the initial one.
// highest is the highest partition number ever used.
func (s *Standby) taken(highest uint32) *meta.TakeoverLayout {
	t, moved := &meta.TakeoverLayout{Highest: highest}, false
	for _, pt := range s.o.Partitions.All() {
		h := pt.Ownership()
		t.LastOperation, t.Highest = max(t.LastOperation, h.ClosedOperation, h.Exported.Operation, h.Imported.Operation), max(t.Highest, uint32(pt.Position().Partition))
		moved = moved || h.Version > 0
	}
	if m := s.o.Cluster; m == nil || !moved && t.LastOperation == 0 && !m.State().Arranged() {
		return nil
	}
	for _, pt := range s.staying() {
		t.Partitions = append(t.Partitions, meta.Partition{Number: uint32(pt.Position().Partition), Assignment: pt.Ownership().Assignment})
	}
	return t
}

// takeover returns the log entries of a promotion, by partition. They start a new term with the given nodes as Raft voters, and end
// any split or merge in progress.
func (s *Standby) takeover(term uint64, voters []uint64) map[uint32][]chain.Entry {
	all := map[uint32][]chain.Entry{}
	for _, pt := range s.staying() {
		var also [][][]byte
		if h := pt.Ownership(); h.HasPendingExport() {
			also = append(also, commands.MarkBatchDurable(h.Exported, true))
		}
		for _, e := range pt.Takeover(term, voters, also...) {
			all[uint32(pt.Position().Partition)] = append(all[uint32(pt.Position().Partition)], chain.Entry(e))
		}
	}
	return all
}

// finishTakeover switches the partitions to Raft once r shows that their cluster was promoted. It returns false if the node must first
// read more of the archive.
func (s *Standby) finishTakeover(ctx context.Context, r Record, at *Position) bool {
	arrived := s.applied && at.Takeovers == r.Takeovers && at.File == r.File
	switch {
	case arrived:
	case s.applied && r.Start != nil && at.Takeovers < r.Takeovers && sum(s.stayingAt()) == r.Start.Applied:
		s.must(ctx, s.start(ctx, r))
		return true
	case s.diverged == nil && r.Start == nil && at.Takeovers < r.Takeovers && (s.trouble == "" || time.Since(s.troubled) < takeoverWithin):
		return false
	case s.o.Cluster == nil:
		s.must(ctx, errors.New("the node was promoted, but its log does not reach the promotion: restore the archive into an empty directory"))
		return true
	}
	s.must(ctx, s.beginLeading(ctx, r, !arrived))
	return true
}

func (s *Standby) stayingAt() chain.Positions {
	at := chain.Positions{}
	for _, pt := range s.staying() {
		at[uint32(pt.Position().Partition)] = pt.Position().Index
	}
	return at
}

// start stores and applies the log entries of a promotion that begins a new archive.
func (s *Standby) start(ctx context.Context, r Record) error {
	at := &Position{Chain: r.Chain, File: r.File, Takeovers: r.Takeovers, Moment: chain.Moment{At: s.o.Partitions.Positions()}}
	for number, entries := range s.takeover(r.Start.Term, r.Start.Voters) {
		if err := s.o.Partitions.Store(ctx, number, entries); err != nil {
			return err
		}
		at.Moment.At[number] = entries[len(entries)-1].Index
	}
	return s.reach(ctx, at)
}

// beginLeading switches the partitions to Raft. If anew is set, they start empty.
func (s *Standby) beginLeading(ctx context.Context, r Record, anew bool) (err error) {
	set := s.o.Partitions
	if anew {
		s.o.Logger.Warn("node missed the promotion of its cluster; copying data from the other nodes",
			"code", "standby-missed-promotion", "why", s.trouble)
		err = errors.Join(s.o.Role.SavePosition(&Position{Chain: r.Chain}), set.Empty(ctx))
	} else {
		err = set.DropUnless(ctx, func(uint32) bool { return false })
		if err == nil {
			err = set.SaveBatches(ctx) // snapshot the imported migration batches, since their source partitions may take snapshots from now on
		}
	}
	if err = cmp.Or(err, s.o.Log.Sync()); err != nil {
		return err
	}
	if err := s.o.Role.SavePosition(nil); err != nil {
		return err
	}
	if err := set.Lead(ctx, anew); err != nil {
		return err
	}
	s.takeovers, s.follower = r.Takeovers, follower{}
	s.published.Store(new(progress))
	set.SetLoading(false)
	s.o.Archiver.Flush()
	s.o.Logger.Info("node promoted to primary", "chain", r.Chain, "file", r.File)
	s.o.Note("promoted to primary", false)
	return nil
}
