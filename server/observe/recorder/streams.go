package recorder

import (
	"github.com/millrace-io/millrace/server/observe/history"
	"github.com/millrace-io/millrace/server/observe/overview"
)

// addStreams adds the requested streams to p. It reads all their series at once, because each read scans the files.
func (r *Recorder) addStreams(p *overview.Past, q *historyRequest) {
	var series []history.Series
	var results []*overview.TimeSeries
	want := func(s history.Series, c *overview.TimeSeries) {
		series, results = append(series, s), append(results, c)
	}
	p.Streams = make([]overview.StreamPast, len(q.Streams))
	for i, a := range q.Streams {
		s, name := &p.Streams[i], string(a.Name)
		s.Name, s.Groups = a.Name, make([]overview.GroupPast, len(a.Groups))
		want(history.OfStream(history.Added, a.Database, name), &s.Added)
		want(history.OfStream(history.Bytes, a.Database, name), &s.Bytes)
		for j, group := range a.Groups {
			g := &s.Groups[j]
			g.Name = group
			want(history.OfGroup(history.Lag, a.Database, name, string(group)), &g.Lag)
			want(history.OfGroup(history.Behind, a.Database, name, string(group)), &g.Behind)
			want(history.OfGroup(history.Acknowledged, a.Database, name, string(group)), &g.Acknowledged)
		}
	}
	for i, c := range r.o.History.Query(q.span(), series...) {
		*results[i] = c.Steps
	}
}

// wholeStreams reports whether the streams have no gaps that another node could fill. All metrics of a stream are recorded together.
func wholeStreams(streams []overview.StreamPast) bool {
	for i := range streams {
		if !streams[i].Bytes.IsWhole() {
			return false
		}
	}
	return true
}

// fillStreams fills gaps from another node's records of the same streams.
func fillStreams(own, others []overview.StreamPast) {
	for i := range min(len(own), len(others)) {
		a, b := &own[i], &others[i]
		a.Added.Fill(b.Added)
		a.Bytes.Fill(b.Bytes)
		for j := range min(len(a.Groups), len(b.Groups)) {
			a.Groups[j].Lag.Fill(b.Groups[j].Lag)
			a.Groups[j].Behind.Fill(b.Groups[j].Behind)
			a.Groups[j].Acknowledged.Fill(b.Groups[j].Acknowledged)
		}
	}
}
