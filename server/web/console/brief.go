package console

import (
	"html/template"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/server/observe/overview"
)

// brief is a one-line summary of a stream.
type brief struct {
	*overview.Stream
	overview.Brief
	Subject subject
	// Lag and Oldest are the maximums over the stream's groups. They are lower bounds if the report omits some groups.
	Lag, Oldest string
	Worst       groupRow      // the first of the groups with the worst status; zero if none needs attention
	WithDay     bool          // whether the list has a column for Day
	Day         template.HTML // sparkline of the entries added in the last day; "" if unknown
}

func briefly(s overview.Stream) brief {
	b := brief{Stream: &s, Brief: s.Brief(), Subject: subjectOf(s.Database, s.Name, ""), Lag: notKnown, Oldest: notKnown}
	if len(s.Groups) == 0 {
		return b
	}
	var most overview.Group
	for i := range s.Groups {
		g := &s.Groups[i]
		if status := statusOf(g); status > max(b.Worst.Status, groupUnread) {
			b.Worst = groupRow{b.Subject.To(g.Name), g, status}
		}
		most.Lag, most.Behind, most.Stuck = max(most.Lag, g.Lag), max(most.Behind, g.Behind), max(most.Stuck, g.Stuck)
	}
	b.Lag, b.Oldest = display.Number(most.Lag), oldest(most.Behind, most.Stuck)
	if len(s.Groups) < s.InAll || s.Incomplete() != "" {
		b.Lag, b.Oldest = "≥ "+b.Lag, "≥ "+display.Short(max(most.Behind, most.Stuck))
	}
	return b
}
