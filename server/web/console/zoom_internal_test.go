package console

import (
	"testing"
	"time"

	"github.com/millrace-io/millrace/server/observe/overview"
)

func TestPlotsSpanTheTimeThatHasData(t *testing.T) {
	now := time.Date(2026, time.December, 22, 10, 42, 0, 0, time.UTC)
	for _, row := range []struct {
		age, period time.Duration
		want        string
	}{
		{0, day, "last 24 hours"},
		{time.Minute, day, "last minute"},
		{7 * time.Minute, day, "last 7 minutes"},
		{7 * time.Minute, 365 * day, "last 7 minutes"},
		{3 * time.Hour, 365 * day, "last 3 hours"},
		{2 * day, day, "last 24 hours"},
	} {
		z := zoom{to: now, steps: daySteps, first: firstKnown, query: func(from time.Time, steps int) *overview.Past {
			every, added := now.Sub(from)/time.Duration(steps), make(overview.TimeSeries, steps)
			for i := range added {
				added[i].Known = time.Duration(steps-1-i)*every < row.age && (every < time.Hour || row.age >= time.Hour)
			}
			return &overview.Past{From: from, Every: every.Seconds(), Cluster: &overview.ClusterPast{Added: added}}
		}}
		past := z.query(now.Add(-row.period), daySteps)
		past.Annotations = []overview.Event{{Text: "started"}}
		past = z.toData(past)
		if got := spanOf(past.Cluster.Added.At(past)); got != row.want || len(past.Annotations) != 1 {
			t.Errorf("%v: %s, with the events %v", row, got, past.Annotations)
		}
	}
}
