package schedule

import (
	"slices"
	"time"

	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/server/backup"
)

// stalledAfter is how long a backup may make no progress before the other nodes stop waiting for it. A store may need minutes for a
// single large write, and reports progress only at the end.
const stalledAfter = pollInterval / 2

// Other is the backup status of another node.
type Other struct {
	HasPlace bool   // the node has a backup location
	Makes    string // name of the node's backup in progress, or empty
}

// wait returns how much longer this node waits before making the backup for a time slot, so that the nodes before it in the backup
// order can do so first. The delay runs from when this node noticed the missing backup. Otherwise all nodes would be overdue at once
// after a cluster start or a plan change.
func (s *Schedule) wait(slot time.Time, all []storedBackup) time.Duration {
	if last, _ := s.newest(all); s.missing.IsZero() || !last.at.Before(s.missing) {
		s.missing, s.missed = slot, time.Now()
	}
	turn := s.Node.Turn()
	if turn < 0 {
		return pollInterval
	}
	return max(0, time.Duration(turn)*pollInterval-time.Since(s.missed))
}

// madeElsewhere reports whether another node is creating the named backup. A large backup may still be running when this node's turn
// comes.
func (s *Schedule) madeElsewhere(name backup.Name) bool {
	return slices.ContainsFunc(s.Node.Others(), func(o Other) bool { return o.Makes == name.String() })
}

// reportNoLocation records, and logs once, that the cluster's backups are delayed because this node is first in the backup order but
// has no backup location.
func (s *Schedule) reportNoLocation() {
	late := s.Node.Turn() == 0 && slices.ContainsFunc(s.Node.Others(), func(o Other) bool { return o.HasPlace })
	if late && !s.Stats().Left {
		s.Logger.Warn("this node is responsible for backups but has no backup-to; another node takes them after a delay",
			"code", "backup-location-unset")
	}
	s.updateStats("", func(f *stats.Backups) { f.Left = late })
}
