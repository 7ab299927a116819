package overview

import (
	"fmt"
	"slices"
	"strings"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/stats"
)

// maxOutdatedNames is how many groups OutdatedGroups names.
const maxOutdatedNames = 10

// OutdatedGroups names the groups that need a higher feature level, or returns "" if there are none.
func OutdatedGroups(all []stats.GroupWarning) string {
	var list []string
	for _, w := range all {
		switch {
		case !w.Outdated:
		case len(list) == maxOutdatedNames:
			return display.And(append(list, "others"))
		case w.Database != 0:
			list = append(list, fmt.Sprintf("%s (db%d)", groupName(w.Stream, w.Group), w.Database))
		default:
			list = append(list, groupName(w.Stream, w.Group))
		}
	}
	if len(list) == 0 {
		return ""
	}
	return display.And(list)
}

func (r *Report) checkOutdatedGroups() {
	if groups := OutdatedGroups(r.GroupWarnings); groups != "" {
		next := "Run millrace cluster upgrade, also on a standalone node."
		if slices.ContainsFunc(r.Nodes, r.runsOtherVersion) {
			next = "Upgrade the remaining nodes, then run millrace cluster upgrade."
		}
		r.add(Finding{
			About: "Work queues", Says: "can lose or reorder jobs below feature level 5",
			More: "This affects " + groups + ". " + next + " It prevents a rollback.",
		})
	}
}

func (r *Report) checkZeroLimits() {
	for _, w := range r.GroupWarnings {
		if w.ZeroLimits != "" {
			r.add(Finding{
				About: w.Stream.Short(), Database: w.Database, Stream: w.Stream,
				Says: "deletes every entry, because it has " + strings.ReplaceAll(w.ZeroLimits, " ", " 0 and ") + " 0 without ACKED",
				More: "Use XQ.ALTER to add ACKED, or to UNSET " + w.ZeroLimits + ".",
			})
		}
	}
}
