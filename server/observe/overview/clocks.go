package overview

import (
	"fmt"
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

// maxFutureNames is how many streams the finding about future IDs names.
const maxFutureNames = 10

func (r *Report) checkFutureIDs() {
	var list []string
	var last int64
	for _, s := range r.FutureStreams {
		name := s.Stream.Short()
		if s.Database != 0 {
			name += fmt.Sprintf(" (db%d)", s.Database)
		}
		list = append(list, name)
		last = max(last, s.Last)
	}
	if len(list) == 0 {
		return
	}
	if len(list) > maxFutureNames {
		list = append(list[:maxFutureNames], "others")
	}
	r.add(Finding{About: "Entry IDs", Says: "are in the future in " + display.And(list),
		More: "They reach " + Timestamp(time.UnixMilli(last)) + ". MAXAGE and EXPIRE count from the ID, so they keep these entries longer."})
}
