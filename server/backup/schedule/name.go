package schedule

import (
	"cmp"
	"time"

	"github.com/millrace-io/millrace/server/backup"
	"github.com/millrace-io/millrace/server/backup/store"
)

// nameOf returns the name of a backup.
func (s *Schedule) nameOf(plan Plan, at time.Time) backup.Name {
	return backup.Name{Of: cmp.Or(plan.Chain, s.Cluster), Steps: s.Steps(), At: at}
}

// storedBackup is one of the cluster's backups in a store.
type storedBackup struct {
	store.File
	at    time.Time // the time in the file name
	steps uint32    // the clock steps before it
}

func (m storedBackup) before(o storedBackup) bool {
	return cmp.Or(cmp.Compare(m.steps, o.steps), m.at.Compare(o.at)) < 0
}

// backupsOf returns the backups among files whose names contain the cluster or archive ID owner, oldest first. It returns the
// unscheduled backups if extra is set, and otherwise the scheduled ones.
func backupsOf(owner string, extra bool, files []store.File) (all []storedBackup) {
	for _, f := range files {
		if name, ok := backup.ParseName(f.Name); ok && name.Of == owner && name.Extra == extra {
			all = append(all, storedBackup{f, name.At, name.Steps})
		}
	}
	return all
}
