package console

import (
	"time"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/server/observe/overview"
	"github.com/millrace-io/millrace/server/web/console/plot"
)

// noticeOf explains why a period has no metrics, or describes its most serious problem. It returns "" if there is nothing to report.
func noticeOf(p *period, c *periodHistory, now time.Time) string {
	switch {
	case firstKnown(c.Past) < 0 && p.Live:
		return "The first metrics will appear within a minute."
	case firstKnown(c.Past) < 0:
		return "No metrics were recorded " + p.during() + "."
	}
	return worstOf(c, now)
}

// worstOf describes the most serious problem in the period, or returns "" if none is known.
func worstOf(c *periodHistory, now time.Time) string {
	var bad []overview.Event
	for _, e := range c.Annotations {
		if e.Bad {
			bad = append(bad, e)
		}
	}
	switch {
	case len(bad) == 1:
		return "At " + plot.When(bad[0].At, now) + ": " + bad[0].Text.Short() + "."
	case len(bad) > 1:
		return display.Count(len(bad), "incident", "incidents") + ", the first at " + plot.When(bad[0].At, now) + "."
	}
	if from, to := longestGap(c.Cluster.Added.At(c.Past)); to.After(from) {
		return "No metrics were recorded from " + plot.When(from, now) + " to " + plot.When(to, now) + "."
	}
	if behind := summary(c.Cluster.Behind.At(c.Past)); c.Late > 0 && behind.highest.High > c.Late {
		return "At " + plot.When(behind.highestAt, now) + " a consumer group was " + display.Short(behind.highest.High) + " behind."
	}
	return ""
}

// longestGap returns the longest run of steps without data between two steps with data.
func longestGap(c stats.TimeSeries) (from, to time.Time) {
	last := -1 // index of the last step with data
	for i, s := range c.Steps {
		if !s.Known {
			continue
		}
		if gap := time.Duration(i-last-1) * c.Every; last >= 0 && gap > to.Sub(from) {
			from, to = c.From.Add(time.Duration(last+1)*c.Every), c.From.Add(time.Duration(i)*c.Every)
		}
		last = i
	}
	return from, to
}
