package overview

import (
	"time"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/stats"
)

// localTime converts a time from a node's system clock to that of the queried node.
func (r *Report) localTime(n *Node, t time.Time) time.Time {
	if n.Self || n.Clocks.Now.IsZero() {
		return t
	}
	return t.Add(r.At.Sub(n.Clocks.Now).Round(time.Second))
}

func (r *Report) checkPartitionClocks() {
	var worst time.Duration
	for i := range r.Nodes {
		if offset := seconds(r.Nodes[i].Clocks.Partition); offset.Abs() > worst.Abs() {
			worst = offset
		}
	}
	if worst.Abs() <= stats.ClockTolerance {
		return
	}
	effect := "early"
	if worst < 0 {
		effect = "late"
	}
	r.add(Finding{About: "A partition's clock", Says: "is " + display.Offset(worst) + " the system time",
		More: "Absolute deadlines and schedules take effect " + effect + ". If the system time is correct, run millrace cluster sync-clock."})
}

func (r *Report) checkFutureIDs() {
	var list []string
	var last int64
	for _, s := range r.FutureStreams {
		list = append(list, inDatabase(s.Stream.Short(), s.Database))
		last = max(last, s.Last)
	}
	if len(list) == 0 {
		return
	}
	r.add(Finding{About: "Entry IDs", Says: "are in the future in " + firstNames(list),
		More: "They reach " + Timestamp(time.UnixMilli(last)) + ". MAXAGE and EXPIRE count from the ID, so they keep these entries longer."})
}
