package schedule

import (
	"cmp"
	"time"

	"github.com/millrace-io/millrace/internal/backup"
	"github.com/millrace-io/millrace/internal/backup/store"
)

// nameOf returns the name of a backup.
func (s *Schedule) nameOf(plan Plan, at time.Time) backup.Name {
	return backup.Name{Of: cmp.Or(plan.Chain, s.Cluster), At: at}
}

// made is a backup of the cluster in a store.
type made struct {
	store.File
	at time.Time // in its name
}

// madeOf returns the backups of an owner among the files, oldest first: the extra ones, or the others.
func madeOf(owner string, extra bool, files []store.File) (all []made) {
	for _, f := range files {
		if name, ok := backup.ParseName(f.Name); ok && name.Of == owner && name.Extra == extra {
			all = append(all, made{f, name.At})
		}
	}
	return all
}
