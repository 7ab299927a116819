package overview

import (
	"slices"
	"strings"

	"github.com/millrace-io/millrace/internal/display"
)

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

func (r *Report) checkBlockedRetention() {
	for _, w := range r.GroupWarnings {
		f := Finding{About: w.Stream.Short(), Database: w.Database, Stream: w.Stream}
		switch option := w.RetentionBlockedBy; option {
		case "":
			continue
		case "ACKED":
			f.Says = "deletes no entries, because its retention has ACKED and it has no consumer group"
			f.More = "Start a consumer, or use XQ.ALTER to UNSET ACKED, which lets retention delete entries while there is no work queue."
		default:
			limit := map[string]string{"REFUSE": "MAXLEN", "REFUSEBYTES": "MAXBYTES"}[option]
			f.Says = "rejects new entries before its retention deletes any, because " + option + " does not exceed " + limit
			f.More = "Once it is full, it stays full. Use XQ.ALTER to raise " + option + ", or to lower " + limit + "."
		}
		r.add(f)
	}
}

func (r *Report) checkFullStreams() {
	for _, w := range r.GroupWarnings {
		f := Finding{About: w.Stream.Short(), Database: w.Database, Stream: w.Stream, Group: w.Group}
		f.Says = "is full and rejects new entries: it has reached " + w.FullBy
		raise := "raise " + w.FullBy + " with XQ.ALTER (on a topic, with PERSHARD)"
		switch {
		case w.FullBy == "":
			continue
		case w.RetentionBlockedBy == "ACKED":
			f.Says += ", and its retention has ACKED but it has no consumer group"
			f.More = "Start a consumer, or " + raise + "."
		case w.Group == "":
			f.Says += ", and retention deletes none of its entries"
			f.More = "You can " + raise + ". For a queue, set MAXLEN 0 ACKED instead, which deletes the entries that all groups have acknowledged. " +
				"On a compacted stream, that would delete every key."
		case w.Parked > 0:
			f.Says += ", and group " + w.Group.Short() + " has unfinished jobs, " + display.Count(w.Parked, "of which is", "of which are") + " parked"
			f.More = "Retry or cancel the parked jobs, start workers for the others, or " + raise + "."
		default:
			f.Says += ", and group " + w.Group.Short() + " has not finished its entries"
			f.More = "Check that the group has consumers, and is neither paused nor waiting for retries, or " + raise + ". " +
				"Finished entries make room only if retention or the workers delete them. If the group is abandoned, delete it."
		}
		r.add(f)
	}
}

func (r *Report) checkStalledAgeLimits() {
	for _, w := range r.GroupWarnings {
		if w.StalledAgeLimits == "" {
			continue
		}
		r.add(Finding{
			About: w.Stream.Short(), Database: w.Database, Stream: w.Stream,
			Says: "has a last ID so far in the future that " + firstNames(strings.Fields(w.StalledAgeLimits)) + " cannot take effect",
			More: "Ages count from the ID, and every new entry gets a higher one. Fix the producer that sets IDs, which must be in milliseconds, " +
				"and switch to a new stream. Until then, MAXLEN or MAXBYTES can limit this one by deleting its oldest entries.",
		})
	}
}

func (r *Report) checkWaitingIndexes() {
	for _, w := range r.GroupWarnings {
		if !w.AwaitsMemory {
			continue
		}
		f := Finding{
			About: w.Stream.Short(), Database: w.Database, Stream: w.Stream, Group: w.Group,
			Says: "waits for memory to finish indexing for COMPACTBY",
			More: "Writes continue, but nothing is compacted, and XQ.LATEST fails. Raise maxmemory, or lower stream-memory if you have set it, and indexing resumes. " +
				"To free the index instead, use XQ.ALTER to UNSET COMPACTBY.",
		}
		if w.Group != "" {
			f.About = groupName(w.Stream, w.Group)
			f.Says = "waits for memory to sort its backlog"
			f.More = "Writes continue, but the group selects only among its oldest jobs, so those of one type can hide all others. " +
				"Raise maxmemory, and sorting resumes."
		}
		r.add(f)
	}
}

// largePart is the fraction of maxmemory from which a history or a stream's workflows get a warning.
const largePart = 20

// isLargePart reports whether a node that is low on memory uses such a part for something.
func (r *Report) isLargePart(bytes int64) bool {
	return slices.ContainsFunc(r.Nodes, func(n Node) bool { return n.MemoryLow && bytes > n.MaxMemory/largePart })
}

// memoryRemedy does not advise trimming if an index has used the memory, because that would delete keys
// or jobs, or if trimming would not free the memory.
func (r *Report) memoryRemedy() string {
	for _, w := range r.GroupWarnings {
		switch {
		case w.AwaitsMemory:
			return "Raise maxmemory."
		case r.isLargePart(w.HistoryBytes):
			return "Raise maxmemory, or lower the HISTORYBYTES of " + groupName(w.Stream, w.Group) + "."
		case r.isLargePart(w.WorkflowBytes):
			return "Raise maxmemory, or end the workflows of " + w.Stream.Short() + "."
		}
	}
	return "Trim streams or raise maxmemory."
}
