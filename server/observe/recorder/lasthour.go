package recorder

import (
	"slices"
	"time"

	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/server/observe/history"
	"github.com/millrace-io/millrace/server/observe/overview"
)

// LastHour returns the time series for MILLRACE OVERVIEW. They begin at the first recorded minute.
func (r *Recorder) LastHour() overview.History {
	span := history.Span{From: time.Now().Add(-time.Second).Truncate(time.Minute).Add(-time.Hour), Every: time.Minute, Steps: 60}
	c := r.o.History.Query(span, history.OfNode(history.Behind), history.OfNode(history.Added), history.OfNode(history.Acknowledged), history.OfNode(history.Synced))
	begin := slices.IndexFunc(c[0].Steps, func(s stats.Step) bool { return s.Known })
	if begin < 0 {
		begin = span.Steps
	}
	means := func(c stats.TimeSeries) []float64 {
		all := []float64{} // encodes as [] rather than null
		for _, s := range c.Steps[begin:] {
			if !s.Known {
				s.Mean = -1
			}
			all = append(all, s.Mean)
		}
		return all
	}
	return overview.History{Every: span.Every.Seconds(), Behind: means(c[0]), Added: means(c[1]), Acknowledged: means(c[2]), Synced: means(c[3])}
}
