package overview

import (
	"slices"
	"strings"

	"github.com/millrace-io/millrace/internal/broken"
	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/stats"
)

// The limits of the lost ranges in a finding. millrace drop-lost lists all.
const (
	maxLostStreams = 10
	maxLostRanges  = 10
)

// checkColdEntries reports damaged pack files. Nodes that have lost the same entries share a finding.
func (r *Report) checkColdEntries() {
	reported := map[string]int{} // the index of the finding that has a text
	for i := range r.Nodes {
		n := &r.Nodes[i]
		f := r.coldEntriesFinding(n)
		if f.Says == "" {
			continue
		}
		loss := describeLost(&n.ColdEntries) + r.lossRemedy(n, "")
		if first, ok := reported[loss]; ok && n.ColdEntries.LostEntries > 0 {
			r.Findings[first].Text += " Node " + n.Addr + " has lost the same entries."
			continue
		}
		reported[loss] = len(r.Findings)
		f.About = r.about(n)
		r.add(f)
	}
}

func (r *Report) coldEntriesFinding(n *Node) Finding {
	cold := &n.ColdEntries
	if cold.LostEntries == 0 {
		return when(cold.Damaged > 0, "has corrupt or missing pack files (cold entries)",
			"No stream is known to have lost entries. The node is repairing or removing the files, which its log lists; check its disk.")
	}
	command := "millrace drop-lost"
	if !r.Standalone {
		command += " --addr " + n.Addr
	}
	return Finding{
		Says: "cannot read " + display.Count(int(cold.LostEntries), "entry", "entries") + " in corrupt or missing pack files",
		More: describeLost(cold) + " More damage may be undetected. Backups, and commands that need these entries, fail. " + r.lossRemedy(n, command),
	}
}

// lossRemedy returns the next step for a node that has lost entries. command deletes them.
func (r *Report) lossRemedy(n *Node, command string) string {
	copies := r.CopiesOfLost()
	if copies != "" {
		copies += " "
	}
	switch {
	case n.UnsafeToStop:
		return "The next step follows once the node has taken a snapshot."
	case n.Archive.Follows():
		return standbyRestores
	case slices.ContainsFunc(n.ColdEntries.Lost, func(l stats.LostRange) bool { return l.InLog }):
		return "Restart the node soon: its log can still rebuild entries. " + copies + "Delete any that remain lost with " + command + "."
	case r.archiveRebuilds() && r.Standalone:
		return copies + "Only if that fails, delete these entries for good with " + command + "."
	case !r.Standalone:
		return "If a node is down, start it: it may have a copy. " + copies + "Otherwise delete these entries on all nodes, for good, with " + command + "."
	}
	return copies + "Put the files back if you can, or delete these entries for good with " + command + "."
}

const standbyRestores = "This standby restores the entries from the archive automatically."

// archiveRebuilds reports whether a backup and the archived log after it reach the current state.
// Replaying that log recreates the packs that no backup has uploaded.
func (r *Report) archiveRebuilds() bool {
	a := r.Archive()
	return a.Role != "replaced" && !a.BackTo.IsZero() && !a.Lacks
}

// CopiesOfLost returns sentences that name the copies of lost entries outside the cluster, and how
// to get the entries back. It returns "" if no copy is known.
func (r *Report) CopiesOfLost() string {
	switch {
	case broken.Is(broken.CopiesNotNamed):
		return ""
	case r.Archive().Follows():
		return standbyRestores
	case r.archiveRebuilds() && r.Archive().Trouble != "":
		return "The archive may have the entries, but log archiving is failing: fix that first, and check health again."
	case r.archiveRebuilds():
		return "The archive can rebuild the entries, and any standby has a copy: to get them back, run millrace cluster demote " +
			"and then millrace cluster promote, both on this cluster. Writes are rejected in between."
	case r.archiveUnknown():
		return strings.TrimSpace("The archive and any standby may have the entries, but no recovery point is known, as just after a start: " +
			"check health again in a minute. " + r.backupOfLost())
	}
	return r.backupOfLost()
}

// archiveUnknown reports whether there is an archive in which no node has found a backup yet.
func (r *Report) archiveUnknown() bool {
	a := r.Archive()
	return a.Role != "" && a.Role != "replaced" && a.BackTo.IsZero()
}

func (r *Report) backupOfLost() string {
	if r.Backups().File == "" {
		return ""
	}
	return "Backup " + r.Backups().File + " may have the entries: restore it into a new data directory to read them."
}

// describeLost returns a sentence for each of the first streams that have lost entries.
func describeLost(cold *stats.ColdEntries) string {
	type stream struct {
		db   int
		name display.Text
	}
	var order []stream
	ranges, rest := map[stream][]string{}, cold.LostEntries
	for _, l := range cold.Lost {
		s := stream{l.Database, l.Stream}
		if ranges[s] == nil && len(order) < maxLostStreams {
			order = append(order, s)
		}
		if slices.Contains(order, s) && len(ranges[s]) < maxLostRanges {
			ranges[s] = append(ranges[s], l.IDs())
			rest -= l.Entries
		}
	}
	var sentences []string
	for _, s := range order {
		name := "Stream " + s.name.Short()
		if s.db != 0 {
			name += " in database " + display.Number(int64(s.db))
		}
		sentences = append(sentences, name+": "+strings.Join(ranges[s], ", ")+".")
	}
	if rest > 0 {
		sentences = append(sentences, "MILLRACE LOST lists the other "+display.Number(int64(rest))+".")
	}
	return strings.Join(sentences, " ")
}
