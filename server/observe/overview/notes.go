package overview

import (
	"slices"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/stats"
)

// notes returns the advice for a report. Unlike a finding, a note describes a valid configuration.
func (r *Report) notes() (notes []string) {
	if r.Archive().Follows() { // the primary has a copy, and determines the level
		return nil
	}
	for i := range r.Nodes {
		n := &r.Nodes[i]
		if gains := upgradeGains(n); r.Standalone && gains != "" {
			notes = append(notes, "This node is at feature level "+display.Number(int64(n.Level))+". The level rises after an hour of "+
				"uninterrupted running, or with millrace cluster upgrade. Then "+gains)
		}
		if n.ColdEntries.Files > 0 && r.hasOnlyReplica(n) && r.Backups().File == "" {
			notes = append(notes, r.about(n)+" has cold entries ("+display.Bytes(n.ColdEntries.Files)+") with neither a replica nor "+
				"a scheduled backup, so a damaged file loses entries. "+r.backupAdvice())
		}
	}
	if note := r.trimmedKeysNote(); note != "" {
		notes = append(notes, note)
	}
	return notes
}

// trimmedKeysNote names the first compacted stream that has a retention limit, or returns "".
func (r *Report) trimmedKeysNote() string {
	limited := slices.DeleteFunc(slices.Clone(r.GroupWarnings), func(w stats.GroupWarning) bool { return w.TrimsKeys == "" })
	if len(limited) == 0 {
		return ""
	}
	note := "The compacted stream " + limited[0].Stream.Short() + " has " + limited[0].TrimsKeys + ", so keys that rarely change lose their values. " +
		"To keep every key, use XQ.ALTER to UNSET its retention limits."
	if len(limited) > 1 {
		note += " This also applies to " + display.Count(len(limited)-1, "other stream", "other streams") + "."
	}
	return note
}

// upgradeGains says what the newest feature level would change on a node, or returns "" if it has that level.
func upgradeGains(n *Node) string {
	if n.Level == 0 || n.Level >= feature.Newest { // 0 is unknown
		return ""
	}
	return "the fixes and features of level " + display.Number(int64(feature.Newest)) + " apply, which the manual lists under feature levels. " +
		"The upgrade prevents a rollback: take a backup first."
}

// hasOnlyReplica reports whether some partition exists only on that node.
func (r *Report) hasOnlyReplica(n *Node) bool {
	return r.Standalone || slices.ContainsFunc(r.Leaders, func(l Leader) bool {
		return len(l.Learners) == 0 && slices.Equal(l.Voters, []string{n.ID})
	})
}

func (r *Report) backupAdvice() string {
	if r.Backups().Every > 0 {
		return "The first backup has not completed yet."
	}
	return "Set backup-to, or run millrace backup regularly."
}
