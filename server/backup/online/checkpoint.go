package online

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/hashslot"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/backup"
)

const (
	// cutWithin is how long the partitions may take to reach a consistent cut.
	cutWithin = 15 * time.Second
	// cutRetry is the retry delay after an attempt that overlapped a migration batch, or timed out.
	cutRetry = 300 * time.Millisecond
)

var (
	errMinority = errors.New("a backup requires a quorum. If most nodes are permanently lost, millrace recover salvages the data in a data directory")
	errLate     = errors.New("timed out waiting for partitions to reach a consistent cut")
	errNoCut    = errors.New("timed out waiting for a consistent cut because of a slot migration or slow nodes: try again")
)

// checkpoint holds the states of all partitions at a consistent cut.
type checkpoint struct {
	local  []replication.Checkpoint // local states; the first is partition 0's
	remote []remoteBackup
}

// summary describes some states, for a backup's header.
type summary struct {
	Shares  []hashslot.Range
	Moved   bool // the slots or the order of the partitions differ from the initial assignment
	Packs   bool
	Applied uint64
	Ends    []backup.Linked // the last log entry of each partition; its term is 0 if unknown
	Handed  bool            // slots have migrated between partitions
}

func (c *checkpoint) summary() (s summary) {
	for _, state := range c.local {
		mark := state.Position()
		term, _ := state.Term()
		s.add(summary{
			[]hashslot.Range{mark.Slots.Range}, stateOf(state).Ownership() != keyspace.Ownership{}, stateOf(state).HasPacks(), state.Index(),
			[]backup.Linked{{Number: uint32(mark.Partition), Index: state.Index(), Term: term}}, mark.Slots.Version > 0,
		})
	}
	for _, h := range c.remote {
		s.add(h.Summary)
		s.Moved = true
	}
	return s
}

func (s *summary) add(o summary) {
	*s = summary{append(s.Shares, o.Shares...), s.Moved || o.Moved, s.Packs || o.Packs, s.Applied + o.Applied, append(s.Ends, o.Ends...), s.Handed || o.Handed}
}

// resharded returns the number of partitions that own slots, or 0 if the cluster still has its initial layout. This is the value of
// backup.Head.Arranged.
func (s *summary) resharded() (withSlots int) {
	for _, run := range s.Shares {
		withSlots += commands.Yes(run.Len() > 0)
	}
	if !s.Moved && withSlots == len(s.Shares) {
		return 0
	}
	return withSlots
}

// takeCheckpoint returns the states of all partitions at a consistent cut, which includes all previously acknowledged writes.
func (b *Backups) takeCheckpoint(stop <-chan struct{}) (*checkpoint, error) {
	// A single partition has no cut that would make the local replica catch up.
	if b.o.Cluster != nil && !b.o.Partitions.Follows() && len(b.o.Cluster.Topology().Partitions) <= 1 {
		if err := b.o.Partitions.Settings.LogNothing(stop); err != nil {
			return nil, fmt.Errorf("%w: %w", err, errMinority)
		}
	}
	ctx, cancel := context.WithTimeout(context.Background(), cutWithin)
	defer cancel()
	for limit := replication.CutWithin; ; {
		m, err := b.try(ctx, limit)
		if err == nil && m != nil {
			return m, nil
		}
		if err == errLate && !b.leaderless() {
			limit = replication.LongerCut(limit)
		}
		if err == nil || err == errLate {
			if syncx.Sleep(ctx, cutRetry) {
				continue
			}
			err = errNoCut
		}
		if b.leaderless() {
			err = fmt.Errorf("%w: %w", err, errMinority)
		}
		return nil, err
	}
}

// try makes one attempt at a checkpoint. If a retry may succeed, it returns either errLate, or a nil checkpoint with a nil error.
func (b *Backups) try(ctx context.Context, limit time.Duration) (m *checkpoint, err error) {
	if b.o.Cluster != nil && b.o.Cluster.WouldMissCut() {
		return nil, nil
	}
	if b.o.Cluster != nil && b.o.Cluster.State().Arranged() && !b.o.Partitions.Follows() { // resharding may change the partitions between tries
		m, err = b.tryWith(ctx, b.o.Cluster.Leaders(), limit)
	} else {
		m = new(checkpoint)
		m.local, err = b.o.Partitions.Checkpoints(ctx)
	}
	if err == nil && m != nil && !hashslot.CoverAll(m.summary().Shares) { // a migration batch is in flight
		b.closeRemote(m)
		return nil, nil
	}
	return m, err
}

// leaderless reports whether some partition has no known leader.
func (b *Backups) leaderless() bool {
	return b.o.Cluster != nil && slices.ContainsFunc(b.o.Cluster.Topology().Partitions, func(p commands.ClusterPartition) bool { return p.Leader == 0 })
}
