package archiver

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/backup/chain"
	"github.com/millrace-io/millrace/server/cluster/meta"
)

const (
	// replayBytes is the assumed log replay rate in bytes per second. Estimates use the measured apply time instead if that is longer.
	replayBytes = 25 << 20
	// maxPositions limits the number of recovery points times partitions in a file's header, which is a single line.
	maxPositions = 50_000
)

// file is the next file of the archived log while it is being assembled.
type file struct {
	chain.Head
	entries map[uint32][]byte
	size    int
	samples []*sample     // the samples whose log entries are all in this file or earlier ones
	current time.Time     // when the file's last recovery point was known to include all writes; zero if unknown
	worked  time.Duration // the cumulative busy time of the node's partitions
}

func (f *file) full() bool {
	return f.size >= fileBytes || len(f.Moments)*len(f.Partitions) >= maxPositions
}

// compose assembles the next archive file from the pending samples.
func (j *job) compose(ctx context.Context) (*file, error) {
	f := &file{entries: map[uint32][]byte{}, Head: chain.Head{Chain: j.ID, Number: j.first, Takeover: chain.Takeover{Count: j.takeovers}}}
	j.mu.Lock()
	last, samples := j.last, slices.Clone(j.samples)
	if len(samples) == 0 {
		f.current = j.current
	}
	j.mu.Unlock()
	var err error
	if last == nil {
		err = j.makeGap(ctx, f, samples, "the chain begins")
	} else {
		f.Head = last.Following()
		err = j.fill(ctx, f, samples)
	}
	if errors.Is(err, replication.ErrGone) && last != nil {
		if j.awaitsAbsentNodes(f.Number) {
			return nil, fmt.Errorf("%s; waiting for unreachable nodes, which may have the entries", plain(err))
		}
		f.Lost = j.o.Partitions.Now().UTC()
		err = j.makeGap(ctx, f, samples, plain(err))
	}
	if err != nil {
		return nil, err
	}
	return f, j.describe(ctx, f)
}

// absentNodeWait is how long a gap is postponed for a minority of unreachable nodes.
const absentNodeWait = time.Minute

// awaitsAbsentNodes reports whether it is too early to record a gap, which is final. A node that is cut
// off from the majority never records one.
func (j *job) awaitsAbsentNodes(file uint64) bool {
	if j.o.Cluster == nil {
		return false
	}
	up, all := len(j.o.Cluster.UpNodes()), len(j.o.Cluster.State().Nodes())
	if j.gapFile != file || 2*up < all {
		j.gapFile, j.gapSince = file, time.Now()
	}
	return up < all && time.Since(j.gapSince) < absentNodeWait
}

// fill adds samples to a file until it is full. It returns an error only if it could add nothing.
func (j *job) fill(ctx context.Context, f *file, samples []*sample) error {
	for _, s := range samples {
		err := j.add(ctx, f, s)
		if err != nil && f.size == 0 && len(f.samples) == 0 {
			return err
		}
		if err != nil || f.full() {
			break
		}
	}
	return nil
}

// add adds the log entries up to a sample, or as many as fit in the file.
func (j *job) add(ctx context.Context, f *file, s *sample) error {
	positions, err := f.list(s)
	if err != nil {
		return err
	}
	for i, m := range positions {
		for to := f.Stretch(uint32(m.Partition)); to.Last < m.Index; {
			if f.full() {
				return nil
			}
			had := f.entries[to.Number]
			got, err := j.fetch(ctx, had, entriesRequest{Of: m.Partition, After: to.Last, Upto: m.Index, Room: fileBytes - f.size})
			if errors.Is(err, replication.ErrGone) && to.Empty && m.Slots.Len() == 0 && m.Partition != 0 {
				positions[i].Index = to.Last // the partition was dropped after a merge, which waited until the relevant part of its log was archived
				break
			} else if err != nil {
				return err
			}
			f.entries[to.Number], f.size, to.Last, to.Term = got.Entries, f.size+len(got.Entries)-len(had), got.Last, got.Term
		}
	}
	j.complete(f, s, positions)
	return nil
}

// list adds a sample's partitions to the file's header, and returns their positions.
func (f *file) list(s *sample) ([]replication.Position, error) {
	for _, has := range f.Partitions {
		if _, there := s.At[has.Number]; !there && !has.Empty {
			return nil, fmt.Errorf("partition %d was removed before its last entries were archived: %w", has.Number, replication.ErrGone)
		}
	}
	if _, there := s.At[s.left]; s.left > f.Highest && !there {
		return nil, fmt.Errorf("partition %d was created and removed before its entries were archived: %w", s.left, replication.ErrGone)
	}
	f.Partitions = slices.DeleteFunc(f.Partitions, func(has chain.Stretch) bool {
		_, there := s.At[has.Number]
		return !there && has.After == has.Last
	})
	// Skip removed partitions that the archive no longer lists: another node archived their removal first.
	positions := slices.DeleteFunc(slices.Clone(s.positions), func(m replication.Position) bool {
		return m.Slots.Len() == 0 && uint32(m.Partition) <= f.Highest && f.Stretch(uint32(m.Partition)) == nil
	})
	for _, m := range positions {
		if f.Stretch(uint32(m.Partition)) == nil {
			f.Partitions = append(f.Partitions, chain.Stretch{Number: uint32(m.Partition)})
		}
		f.note(m)
	}
	return positions, nil
}

// note updates the header with what a reader needs for the entries up to m: the feature level, the highest partition number, and
// whether slots have moved.
func (f *file) note(m replication.Position) {
	f.Level, f.Highest, f.Arranged = max(f.Level, m.Level), max(f.Highest, uint32(m.Partition)), f.Arranged || m.Slots.Version > 0
}

// complete records that the file has all log entries of a sample.
func (j *job) complete(f *file, s *sample, positions []replication.Position) {
	at := chain.Positions{}
	for _, m := range positions {
		to := f.Stretch(uint32(m.Partition))
		at[to.Number], to.Empty = m.Index, m.Slots.Len() == 0
		if m.Digest.Index > to.Digest.Index {
			to.Digest = chain.Digest{Index: m.Digest.Index, Sum: m.Digest.Sum, Version: j.o.Program}
		}
	}
	f.samples = append(f.samples, s)
	if !s.whole {
		return
	}
	if m := (chain.Moment{Time: s.Time, At: at, Steps: s.Steps}); !m.Repeats(f.Reached) {
		f.Reach(m)
	}
	f.Demoted = s.sealed() && j.o.Role.Get().Role == meta.Demotes
	j.mu.Lock()
	defer j.mu.Unlock()
	f.current = s.current
}

// makeGap makes f a file without entries that records a gap: the archived log restarts at the newest recovery point.
func (j *job) makeGap(ctx context.Context, f *file, samples []*sample, why string) error {
	for len(samples) > 0 && !samples[len(samples)-1].whole {
		samples = samples[:len(samples)-1]
	}
	if len(samples) == 0 {
		return errNoRecoveryPointYet
	}
	s := samples[len(samples)-1]
	f.Partitions, f.Gap, f.Since, f.Highest, f.samples = nil, why, f.Number, max(f.Highest, s.left), samples[:len(samples)-1]
	for _, m := range s.positions {
		got, err := j.fetch(ctx, nil, entriesRequest{Of: m.Partition, After: m.Index, Upto: m.Index})
		if err != nil {
			return err
		}
		f.Partitions = append(f.Partitions, chain.Stretch{Number: uint32(m.Partition), After: m.Index, Last: m.Index, Term: got.Term})
		f.note(m)
	}
	j.complete(f, s, s.positions)
	return nil
}

// describe fills in the remaining fields of the file's header.
func (j *job) describe(ctx context.Context, f *file) error {
	c, node := j.o.Live.Config(), j.o.Disk.DataDir.Node()
	f.Version, f.Cluster, f.Node, f.Dealt, f.Databases, f.Key = j.o.Program, node.ClusterID, node.ID, node.Partitions, c.Databases, c.BackupKey
	f.Time, f.Within = later(j.o.Partitions.Now().UTC(), f.Reached.Time), j.within(&f.Head).Milliseconds()
	next := j.scaled(fileEvery, 3) // an empty file follows the last non-empty one, so that a standby knows that it has caught up
	switch {
	case f.size > 0 || f.Gap != "":
	case f.Within > 0:
		next = j.scaled(leaseEvery, 3)
	default:
		next = idleEvery
	}
	f.Next, f.Packing = next.Milliseconds(), chain.Small
	if f.full() {
		f.Packing = chain.Fast
	}
	for _, pt := range j.o.Partitions.All() {
		f.worked += pt.Worked()
	}
	if f.size > 0 && j.worked > 0 {
		f.Replay += max(f.worked-j.worked, time.Duration(f.size)*time.Second/replayBytes).Milliseconds()
	}
	if f.Demoted {
		if _, err := j.newestUsable(ctx, f.Since); err != nil {
			return fmt.Errorf("no usable backup from which a standby could reach the end of the archive: %w", err)
		}
	}
	return nil
}
