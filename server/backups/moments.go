package backups

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/state/shares"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/partitions"
)

// momentWithin is how long the partitions may take to come to one moment.
const momentWithin = 10 * time.Second

// parcelPause is the time between two tries that have met a parcel.
const parcelPause = 30 * time.Millisecond

var errMinority = errors.New("a backup needs most nodes of the cluster. If they are lost for good, millrace recover saves what a folder has")

// moments returns the states of all partitions at one moment. They hold all that was acknowledged before.
func (b *Backups) moments() ([]replication.Moment, error) {
	if b.o.Membership != nil {
		if err := b.beforeMoments(); err != nil {
			return nil, err
		}
	}
	ctx, cancel := context.WithTimeout(context.Background(), momentWithin)
	defer cancel()
	states, err := b.o.Partitions.Moments(ctx)
	for err == nil && !whole(states) {
		select {
		case <-ctx.Done():
			err = errors.New("slots were on their way to another partition at each try")
		case <-time.After(parcelPause):
			states, err = b.o.Partitions.Moments(ctx)
		}
	}
	if err != nil && b.leaderless() {
		err = fmt.Errorf("%w: %w", err, errMinority)
	}
	return states, err
}

// beforeMoments has a replica come to all that was acknowledged. The cuts of several partitions do so by themselves.
func (b *Backups) beforeMoments() error {
	if len(b.o.Partitions.All()) > 1 {
		return b.o.Partitions.Allows(replication.LevelCut, "a backup of several partitions")
	}
	if err := b.o.Partitions.LogNothing(); err != nil {
		return fmt.Errorf("%w: %w", err, errMinority)
	}
	return nil
}

// leaderless reports whether this node knows no leader of some partition.
func (b *Backups) leaderless() bool {
	return b.o.Membership != nil && slices.ContainsFunc(b.o.Membership.Topology().Partitions, func(p commands.ClusterPartition) bool { return p.Leader == 0 })
}

// whole reports whether the states have each slot once.
func whole(states []replication.Moment) bool {
	runs := make([]shares.Run, len(states))
	for i, s := range states {
		runs[i] = partitions.ShareOf(s).Run
	}
	return shares.Whole(runs)
}

// arranged returns backup.Head.Arranged.
func arranged(states []replication.Moment) (withSlots int) {
	dealt := true
	for _, s := range states {
		has := partitions.ShareOf(s).Len() > 0
		dealt = dealt && has && stateOf(s).Holding() == keyspace.Holding{}
		withSlots += commands.Yes(has)
	}
	if dealt {
		return 0
	}
	return withSlots
}
