package console

import (
	"fmt"
	"time"

	"github.com/millrace-io/millrace/internal/display"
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
}

// lastDay returns the nodes' metrics or, given keys, the metrics of those streams in the selected database. They cover the part of
// the last day that has data. It returns nil if the user lacks permission.
func (r *request) lastDay(keys ...display.Text) *overview.Past {
	return r.lastDayFrom(firstKnown, keys...)
}

// lastDayFrom is like lastDay, but first finds the first step with data.
func (r *request) lastDayFrom(first func(*overview.Past) int, keys ...display.Text) *overview.Past {
	now := time.Now()
	if now.Sub(r.days.at) >= time.Minute {
		r.days = dayCache{at: now, past: map[string]*overview.Past{}}
	}
	name := fmt.Sprintf("%q", keys)
	past, asked := r.days.past[name]
	if !asked {
		to := now.Truncate(time.Minute)
		z := zoom{to: to, steps: daySteps, first: first, query: func(from time.Time, steps int) *overview.Past {
			return r.since(from, to, steps, keys)
		}}
		past = z.toData(z.query(to.Add(-day), daySteps))
		r.days.past[name] = past
	}
	return past
}

func (r *request) since(from, to time.Time, steps int, keys []display.Text) *overview.Past {
	command, args := "HISTORY", []any{from.UnixMilli(), to.UnixMilli(), steps}
	if len(keys) > 0 {
		command = "STREAMHISTORY"
	}
	for _, k := range keys {
		args = append(args, string(k))
	}
	past := &overview.Past{}
	if r.xq().Report(past, command, args...) != nil {
		return nil
	}
	return past
}

// spanOf names the range of a time series that ends now.
func spanOf(c stats.TimeSeries) string {
	switch length := time.Duration(len(c.Steps)) * c.Every; {
	case length <= time.Minute:
		return "last minute"
	case length < 2*time.Hour:
		return fmt.Sprintf("last %.0f minutes", length.Minutes())
	default:
		return fmt.Sprintf("last %.0f hours", length.Hours())
	}
}
