package online

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/millrace-io/millrace/server/backup"
	"github.com/millrace-io/millrace/server/backup/schedule"
	"github.com/millrace-io/millrace/server/backup/store"
	"github.com/millrace-io/millrace/server/cluster/meta"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/observe/overview"
)

// backupPlaceWithin is how long CONFIG SET waits for a new backup location to respond.
const backupPlaceWithin = 10 * time.Second

// otherBackupsWithin is how long other nodes may take to report their backup status. It allows for a node that is busy making a
// backup.
const otherBackupsWithin = 5 * time.Second

// Follow registers the callbacks that apply configuration changes.
func (b *Backups) Follow(live *config.Live) {
	live.OnSet("backup-to", b.checkPlace)
	for _, name := range []string{"backup-to", "backup-every", "backup-keep", "backup-log"} {
		live.OnChange(name, func(c *config.Config) error {
			b.Schedule.SetPlan(b.planOf(c))
			return nil
		})
	}
}

// planOf returns the backup schedule that c configures. The plan is empty unless the cluster is the primary, because a standby's
// backups would be mistaken for the primary's.
func (b *Backups) planOf(c *config.Config) schedule.Plan {
	r := b.o.Role.Get()
	if r.Role != meta.Leads {
		return schedule.Plan{}
	}
	return schedule.Plan{To: c.BackupTo, Every: c.BackupEvery, Keep: c.BackupKeep, Chain: r.Chain, Audited: c.BackupLog}
}

// Run makes the scheduled backups while the cluster is the primary, until ctx ends.
func (b *Backups) Run(ctx context.Context) {
	var running sync.WaitGroup
	defer running.Wait()
	for first := true; ; first = false {
		changed := b.o.Role.Next()
		b.Schedule.SetPlan(b.planOf(b.o.Live.Config()))
		if first {
			running.Go(func() { b.Schedule.Run(ctx) })
		}
		select {
		case <-ctx.Done():
			return
		case <-changed:
		}
	}
}

func (b *Backups) openStore(place string) (store.Store, error) {
	return store.Open(place, b.o.Place(b.o.Live.Config()).Options)
}

// checkPlace rejects a new backup location that the node cannot list.
func (b *Backups) checkPlace(c *config.Config) error {
	if c.BackupTo == "" {
		return nil
	}
	to, err := b.openStore(c.BackupTo)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), backupPlaceWithin)
	defer cancel()
	if _, err := to.List(ctx, ""); err != nil {
		return fmt.Errorf("cannot access the backup location: %w", err)
	}
	return nil
}

// Now makes a scheduled backup immediately, and returns its name.
func (b *Backups) Now() (name string, err error) {
	name, err = b.Schedule.Now()
	switch {
	case errors.Is(err, schedule.ErrNoLocation) && b.o.Role.Get().Role != meta.Leads:
		err = errors.New("ERR only the primary writes to backup-to: use millrace backup to back up this cluster to a file")
	case errors.Is(err, schedule.ErrNoLocation):
		err = errors.New("ERR backup-to is not set: set it to a directory or a bucket")
	case err != nil:
		err = fmt.Errorf("ERR %w", err)
	}
	return name, err
}

// clockSteps implements schedule.Options.Steps.
func (b *Backups) clockSteps() uint32 {
	_, steps := b.o.Partitions.All()[0].ReadClock()
	return steps
}

// Turn implements schedule.Node.
func (b *Backups) Turn() int {
	if b.o.Cluster == nil {
		return 0
	}
	turn, _ := b.o.Cluster.Turn()
	return turn
}

// Others implements schedule.Node.
func (b *Backups) Others() (all []schedule.Other) {
	if b.o.Cluster == nil {
		return nil
	}
	var r overview.Report
	b.o.Cluster.Describe(&r, otherBackupsWithin)
	for i := range r.Nodes {
		if o := &r.Nodes[i]; !o.Self {
			all = append(all, schedule.Other{HasPlace: o.Backups.Every > 0, Makes: o.Backups.Makes})
		}
	}
	return all
}

// Holds implements schedule.Node. It returns false on a node that knows no leader, and so may lack writes, or that lacks some
// partitions.
func (b *Backups) Holds(file io.Reader) bool {
	head, _, err := backup.Peek(file)
	if err != nil || b.leaderless() || b.o.Cluster != nil && len(b.o.Cluster.RemotePartitions()) > 0 {
		return false
	}
	return head.Applied == b.o.Partitions.Applied()
}
