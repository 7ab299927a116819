package backups

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/backup"
	"github.com/millrace-io/millrace/internal/backup/schedule"
	"github.com/millrace-io/millrace/internal/backup/store"
	"github.com/millrace-io/millrace/internal/front/overview"
	"github.com/millrace-io/millrace/server/config"
)

// backupPlaceWithin is how long CONFIG SET waits for the place that backups are to go to.
const backupPlaceWithin = 10 * time.Second

// otherBackupsWithin is how long other nodes may take to report their backups. A node that is making one is busy.
const otherBackupsWithin = 5 * time.Second

// Follow has changes of the settings take effect.
func (b *Backups) Follow(live *config.Live) {
	live.OnSet("backup-to", b.checkPlace)
	for _, name := range []string{"backup-to", "backup-every", "backup-keep"} {
		live.OnChange(name, func(c *config.Config) error {
			b.Schedule.Follow(planOf(c))
			return nil
		})
	}
}

func planOf(c *config.Config) schedule.Plan {
	return schedule.Plan{To: c.BackupTo, Every: c.BackupEvery, Keep: c.BackupKeep}
}

func (b *Backups) openStore(place string) (store.Store, error) {
	return store.Open(place, store.Options{FS: b.o.FS, Writer: b.o.Disk.Folder.Node().ID})
}

// checkPlace refuses a new place that the node can't read.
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
	if _, err := to.List(ctx); err != nil {
		return fmt.Errorf("no backups can go there: %w", err)
	}
	return nil
}

// Now makes a backup for the schedule at once, and returns its name.
func (b *Backups) Now() (name string, err error) {
	name, err = b.Schedule.Now()
	switch {
	case errors.Is(err, schedule.ErrNowhere):
		err = errors.New("ERR backup-to is not set: it says where backups go")
	case err != nil:
		err = fmt.Errorf("ERR %w", err)
	}
	return name, err
}

// clusterTime is the time that all nodes of the cluster go by. So one whose own clock is off makes no backups of its own.
func (b *Backups) clusterTime() time.Time {
	if b.o.Membership == nil {
		return time.Now()
	}
	return b.o.Partitions.Now()
}

// Turn implements schedule.Node.
func (b *Backups) Turn() int {
	if b.o.Membership == nil {
		return 0
	}
	return turnOf(b.o.Membership.Topology())
}

// turnOf returns how many nodes make backups before the node itself does, -1 if it is not up. The first is the one that leads the
// fewest partitions, of equals the one with the lowest id. Each node works that out for itself. Version 0.2.0 finds the same
// one, and makes none when it is not the first.
func turnOf(t *commands.Topology) int {
	var line []commands.NodeID
	for i := range t.Nodes {
		if n := &t.Nodes[i]; n.State == commands.NodeUp {
			line = append(line, n.ID)
		}
	}
	slices.SortStableFunc(line, func(a, b commands.NodeID) int { return cmp.Compare(len(t.Leads(a)), len(t.Leads(b))) }) // they are sorted by id
	return slices.Index(line, t.Self)
}

// Others implements schedule.Node.
func (b *Backups) Others() (all []schedule.Other) {
	if b.o.Membership == nil {
		return nil
	}
	var r overview.Report
	b.o.Membership.Describe(&r, otherBackupsWithin)
	for i := range r.Nodes {
		if o := &r.Nodes[i]; !o.Self {
			all = append(all, schedule.Other{HasPlace: o.Backups.Every > 0, Makes: o.Backups.Makes})
		}
	}
	return all
}

// Holds implements schedule.Node. A node that knows no leader may lack changes, and one without all partitions can't tell.
func (b *Backups) Holds(file io.Reader) bool {
	head, _, err := backup.Peek(file)
	if err != nil || b.leaderless() || b.o.Membership != nil && len(b.o.Membership.Elsewhere()) > 0 {
		return false
	}
	return head.Applied == b.o.Partitions.Applied()
}

// Backup implements schedule.Node.
func (b *Backups) Backup(to io.Writer) error {
	b.beginning <- struct{}{}
	states, err := b.moments()
	<-b.beginning
	if err != nil {
		return err
	}
	return b.write(to, states, b.newPace())
}
