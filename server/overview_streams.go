package server

import (
	"cmp"
	"encoding/json"
	"slices"

	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/server/observe/overview"
	"github.com/millrace-io/millrace/server/observe/streamstats"
)

// Streams implements commands.Operator.
func (no node) Streams(o stats.StreamOptions) ([]byte, error) {
	all, _, err := no.streams(o, false)
	if err != nil {
		return nil, err
	}
	return json.Marshal(all)
}

// streamWarnings lists what needs an operator in any stream, including those that are not shown.
type streamWarnings struct {
	deadLetters []stats.DeadLetterStream
	groups      []stats.GroupWarning
	future      []stats.FutureStream
}

// streams returns streams from all partitions and, if requested, the warnings. After an error the result is partial.
func (no node) streams(o stats.StreamOptions, withWarnings bool) (r overview.Streams, w streamWarnings, err error) {
	q := viewQuestion{Options: o, Letters: withWarnings}
	others := no.n.remotePartitions(&q)
	merges := len(others) > 0 || o.Skip == 0 || streamstats.Views(no.View()).HasTopics() // otherwise the skipped streams need no statistics
	if merges {
		q.Options.Skip, q.Options.Most = 0, o.Skip+o.Most
	}
	answers, err := no.n.askViews(q, others)
	var parts []stats.Streams
	for _, a := range answers {
		parts = append(parts, a.Streams)
		w.deadLetters = append(w.deadLetters, a.Letters...)
		w.groups = append(w.groups, a.Warnings...)
		w.future = append(w.future, a.Future...)
	}
	w.groups = stats.MergeGroupWarnings(w.groups)
	f, mayLag := parts[0], no.n.live.Config().GroupMayLag.Of()
	if merges {
		topics := streamstats.WholeTopics(topicReporter(no).topicParts(answers), o.By, err == nil)
		if withWarnings {
			w.deadLetters = append(w.deadLetters, streamstats.DeadLetterTopics(topics)...)
		}
		f = streamstats.MergeStreams(append(parts, stats.Streams{Shown: topics}), o)
		slices.SortStableFunc(w.deadLetters, func(a, b stats.DeadLetterStream) int { return cmp.Compare(b.Last, a.Last) })
	}
	r = overview.Streams{Streams: make([]overview.Stream, len(f.Shown)), InAll: len(f.Shown) + f.NotShown}
	for i := range f.Shown {
		r.Streams[i] = overview.StreamOf(&f.Shown[i], mayLag)
	}
	return r, w, err
}

// Stream implements commands.Operator.
func (no node) Stream(db int, key []byte) ([]byte, error) {
	f, err := no.streamStats(db, key)
	if err != nil || f == nil {
		return []byte("null"), err
	}
	s := overview.StreamOf(f, no.n.live.Config().GroupMayLag.Of())
	if f.Topic != nil {
		s.Topic.Shards = topicReporter(no).placedShards(f.Topic)
	}
	return json.Marshal(s)
}

// streamStats returns the statistics of a stream, or nil if it does not exist.
func (no node) streamStats(db int, key []byte) (*stats.Stream, error) {
	q := viewQuestion{One: true, DB: db, Key: key}
	answers, err := no.n.askViews(q, no.n.remotePartitions(&q))
	q.Topic = topicSpecOf(answers)
	if q.Topic != nil {
		return topicReporter(no).topicStats(q), nil
	}
	for _, a := range answers {
		if len(a.Streams.Shown) > 0 {
			return &a.Streams.Shown[0], nil
		}
	}
	return nil, err
}
