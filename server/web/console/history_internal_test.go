package console

import (
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/server/observe/overview"
)

func TestNoticeNamesTheWorstProblem(t *testing.T) {
	now := time.Date(2026, time.December, 22, 10, 42, 0, 0, time.UTC)
	// series returns one sample per minute; a negative value means unknown.
	series := func(values ...float64) (c overview.TimeSeries) {
		for _, v := range values {
			c = append(c, stats.Step{Low: v, Mean: v, High: v, Known: v >= 0})
		}
		return c
	}
	p, err := periodOf(nil, now)
	if err != nil {
		t.Fatal(err)
	}
	for _, row := range []struct {
		name          string
		added, behind overview.TimeSeries
		marks         []overview.Event
		want          string
	}{
		{"nothing is known", nil, nil, nil, "The first metrics will appear within a minute."},
		{"nothing was added", series(0, 0), series(0, 0), nil, ""},
		{"all was well", series(10, 20), series(1, 60), nil, ""},
		{"it began lately, and has not ended", series(-1, 10, -1), series(-1, 1, -1), nil, ""},
		{"a group was late", series(10, 20), series(61, 1), nil, "At 10:40 a consumer group was 61 s behind."},
		{"the node was down", series(1e5, -1, -1, 1e5), series(1, -1, -1, 500), nil, "No metrics were recorded from 10:39 to 10:41."},
		{"clients could not write", series(1, -1, 1), series(90, -1, 1), []overview.Event{{At: now, Text: "shop 4.19"}, {At: now, Text: "n1 can't take writes: its disk is full", Bad: true}}, "At 10:42: n1 can't take writes: its disk is full."},
		{"that happened again", series(1), series(1), []overview.Event{{At: now, Text: "a", Bad: true}, {At: now, Text: "b", Bad: true}}, "2 incidents, the first at 10:42."},
	} {
		past := &overview.Past{Annotations: row.marks, From: now.Add(-time.Duration(len(row.added)) * time.Minute), Every: 60, Cluster: &overview.ClusterPast{Added: row.added, Behind: row.behind}}
		if got := noticeOf(&p, &periodHistory{Past: past, Late: 60}, now); got != row.want {
			t.Errorf("%s: %q, not %q", row.name, got, row.want)
		}
	}
}

func TestEntriesAreCountedFromTheBeginningOfTheHistory(t *testing.T) {
	from := time.Date(2026, time.December, 22, 0, 0, 0, 0, time.UTC)
	past := &overview.Past{From: from, Every: 3600, Cluster: &overview.ClusterPast{Added: overview.TimeSeries{{}, {Mean: 2, Known: true}, {Mean: 1, Known: true}}}}
	c := &periodHistory{Past: past, Begun: from.Add(119 * time.Minute)}
	if got := c.added(); got != 2*60+3600 {
		t.Errorf("%v entries", got)
	}
}

func TestLargeNumbersAreWrittenAsPeopleSayThem(t *testing.T) {
	for n, want := range map[float64]string{0: "0", 0.9: "1", 999: "999", 12345: "12,300", 999_400: "999,000", 999_600: "1 million", 8_712_000: "8.7 million", 2.5e9: "2.5 billion"} {
		if got := roughly(n); got != want {
			t.Errorf("%v: %q, not %q", n, got, want)
		}
	}
}
