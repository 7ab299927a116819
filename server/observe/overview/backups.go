package overview

import (
	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/stats"
)

// Backups merges the backup state of all nodes. Its time is by the clock of the queried node.
func (r *Report) Backups() (all stats.BackupStatus) {
	for i := range r.Nodes {
		b := r.Nodes[i].Backups
		if b.Every == 0 {
			continue
		}
		b.Last = r.localTime(&r.Nodes[i], b.Last)
		running, failed := all.Running || b.Running, all.Failed || b.Failed
		if all.Every == 0 || b.Last.After(all.Last) {
			all = b
		}
		all.Running, all.Failed = running, failed
	}
	return all
}

// checkBackups warns of an overdue backup. It waits for two backup intervals, because the next attempt may succeed.
func (r *Report) checkBackups() {
	b := r.Backups()
	if age := r.At.Sub(b.Last); b.Every > 0 && age > 2*seconds(b.Every) {
		r.add(Finding{About: "No backup", Says: "has completed for " + display.Age(age) + " (the interval is " + display.Age(seconds(b.Every)) + ")",
			More: "See the node logs for the cause."})
	}
}
