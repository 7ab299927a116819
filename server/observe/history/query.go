package history

import (
	"time"

	"github.com/millrace-io/millrace/internal/stats"
)

// query aggregates some series over a span.
type query struct {
	Span
	wanted map[Series]int // index of each series in sums
	sums   [][]sum        // per series and step
}

func newQuery(span Span, series []Series) *query {
	q := &query{span, map[Series]int{}, nil}
	for _, s := range series {
		if _, ok := q.wanted[s]; !ok {
			q.wanted[s] = len(q.sums)
			q.sums = append(q.sums, make([]sum, span.Steps))
		}
	}
	return q
}

func (q *query) addRow(t *table, begin time.Time, width time.Duration, until time.Time) {
	for _, number := range t.found {
		if c := t.cell(number); c.mean != unknown {
			q.add(c, begin, width, until)
		}
	}
}

// add adds the values of c to the time steps that its row covers, ignoring steps whose midpoint is not before until.
func (q *query) add(c cell, begin time.Time, width time.Duration, until time.Time) {
	at, ok := q.wanted[c.series]
	first, last := q.steps(begin, width)
	for i := first; ok && i < last && q.middle(i).Before(until); i++ {
		q.sums[at][i].add(c)
	}
}

func (q *query) timeSeries(s Series) stats.TimeSeries {
	sums := q.sums[q.wanted[s]]
	c := stats.TimeSeries{From: q.From, Every: q.Every, Steps: make([]stats.Step, len(sums))}
	for i := range sums {
		if sums[i].count > 0 {
			c.Steps[i] = stats.Step{Low: sums[i].low, Mean: sums[i].mean(), High: sums[i].high, Known: true}
		}
	}
	return c
}
