package console

import (
	"fmt"
	"slices"
	"time"

	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/server/observe/overview"
)

// daySteps is the number of steps in a plot of the last day: one per five minutes.
const daySteps = 24 * 12

// dayCache caches the history of the last day, keyed by the requested streams. New samples arrive once a minute, so a live page does
// not query more often.
type dayCache struct {
	at   time.Time
	past map[string]*overview.Past
	// begun is the time of the nodes' first sample, if it falls within the displayed range.
	begun time.Time
}

// lastDay returns the nodes' metrics for the last day or, given keys, the metrics of those streams in the selected database. If the
// history began within the last hour, it returns only that hour. It returns nil if the user lacks permission.
func (r *request) lastDay(keys ...overview.Text) *overview.Past {
	now := time.Now()
	if now.Sub(r.days.at) >= time.Minute {
		r.days = dayCache{at: now, past: map[string]*overview.Past{}}
	}
	name := fmt.Sprintf("%q", keys)
	past, asked := r.days.past[name]
	if !asked {
		past = r.since(now.Add(-24*time.Hour), now, daySteps, keys)
		if past != nil && isYoung(past) {
			past = r.since(now.Add(-time.Hour), now, 60, keys)
		}
		r.days.past[name] = past
		if past != nil && len(keys) == 0 {
			r.days.begun, _ = r.begun(past) // on error, the gap is labeled "no data"
		}
	}
	return past
}

// isYoung reports whether the history covers only the last hour.
func isYoung(past *overview.Past) bool {
	known := func(c overview.TimeSeries) bool {
		return slices.ContainsFunc(c[:max(len(c)-daySteps/24, 0)], func(s stats.Step) bool { return s.Known })
	}
	return (past.Cluster == nil || !known(past.Cluster.Added)) && !slices.ContainsFunc(past.Streams, func(s overview.StreamPast) bool { return known(s.Bytes) })
}

func (r *request) since(from, to time.Time, steps int, keys []overview.Text) *overview.Past {
	command, args := "HISTORY", []any{from.UnixMilli(), to.UnixMilli(), steps}
	if len(keys) > 0 {
		command = "STREAMHISTORY"
	}
	for _, k := range keys {
		args = append(args, string(k))
	}
	past := &overview.Past{}
	if r.read(past, command, args...) != nil {
		return nil
	}
	return past
}

const lastHour = "last hour"

// spanOf names the range of a time series: the last day or the last hour.
func spanOf(c stats.TimeSeries) string {
	if time.Duration(len(c.Steps))*c.Every <= 2*time.Hour {
		return lastHour
	}
	return "last 24 hours"
}
