package overview

import (
	"slices"

	"github.com/millrace-io/millrace/internal/display"
)

// Evaluate derives the summary sentence, the findings and the notes from the report's metrics.
func (r *Report) Evaluate() {
	r.Findings = []Finding{}
	for _, c := range checks {
		first := len(r.Findings)
		c.run(r)
		for i := first; i < len(r.Findings); i++ {
			f := &r.Findings[i]
			f.Kind, f.Bad = c.kind, f.Bad || c.traits&bad != 0
		}
	}
	r.Notes = r.notes()
	r.Sentence = r.sentence()
	if r.Archive().Follows() && !r.healthy() && r.Findings[0].Kind != StandbyLate {
		r.Sentence = "This is a standby. " + r.Sentence
	}
}

// healthy reports whether all findings are tolerated.
func (r *Report) healthy() bool {
	return !slices.ContainsFunc(r.Findings, func(f Finding) bool { return !f.Kind.is(tolerated) })
}

// sentence returns the summary: the first finding, plus a mention of late groups if that finding is about something else.
func (r *Report) sentence() string {
	late := r.findingsOf(Late)
	switch {
	case r.healthy() && r.Archive().Follows():
		return "Healthy: " + r.ArchiveBrief() + "."
	case r.healthy() && r.InAll == 0:
		return "Ready: no streams yet."
	case r.healthy():
		return "Healthy: " + r.healthySummary() + "."
	case len(late) == 0:
		return r.Findings[0].About + " " + r.Findings[0].Says + "."
	}
	worst := late[0].About + " " + r.Group(late[0].Database, late[0].Stream, late[0].Group).Why()
	count, least := r.Late()
	switch first := r.Findings[0]; {
	case first.Kind != Late && count == 1:
		return first.About + " " + first.Says + ", and " + worst + "."
	case first.Kind != Late:
		return first.About + " " + first.Says + ", and " + r.lagSummary() + "."
	case count == 1:
		return worst + "."
	}
	return worst + ", and " + least + display.Count(count-1, "other group is", "other groups are") + " lagging."
}

// healthySummary returns the summary for a report without findings. It claims that clients can write only if all nodes have reported
// so.
func (r *Report) healthySummary() string {
	if slices.ContainsFunc(r.Nodes, func(n Node) bool { return n.Writes.State != WritesReady }) {
		return r.lagSummary()
	}
	return "accepting writes, " + r.lagSummary()
}

// lagSummary describes the lag of all groups, such as "3 consumer groups are lagging".
func (r *Report) lagSummary() string {
	if late, least := r.Late(); late > 0 {
		return least + display.Count(late, "consumer group is", "consumer groups are") + " lagging"
	}
	if len(r.Streams) == r.InAll && !slices.ContainsFunc(r.Streams, func(s Stream) bool { return s.InAll > 0 }) {
		return "no consumer groups yet"
	}
	return "no consumer group is lagging"
}

// Late counts the consumer groups that lag too far behind. least is "at least " if the report was truncated and may omit some of them.
// That can be detected because such groups and their streams are listed first.
func (r *Report) Late() (n int, least string) {
	for i := range r.Streams {
		s := &r.Streams[i]
		late := 0
		for j := range s.Groups {
			if s.Groups[j].Late {
				late++
			}
		}
		if late > 0 && late == len(s.Groups) && late < s.InAll || i == len(r.Streams)-1 && late > 0 && len(r.Streams) < r.InAll {
			least = "at least "
		}
		n += late
	}
	return n, least
}

// MayLose describes which acknowledged writes a power failure may lose. It returns "" if none can be lost.
func (r *Report) MayLose() string {
	for i := range r.Nodes {
		switch r.Nodes[i].Fsync {
		case "everysec":
			return "Writes are acknowledged before fsync: a power failure can lose the last second of writes."
		case "no":
			return "Writes are acknowledged before fsync: a power failure can lose recent writes."
		}
	}
	return ""
}
