package collector

import (
	"cmp"
	"encoding/json"
	"slices"
	"time"

	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/server/observe/overview"
	"github.com/millrace-io/millrace/server/observe/streamstats"
)

// Streams collects the statistics of streams and topics from all partitions, also on other nodes.
type Streams struct {
	o     *Options
	rates streamstats.Rates
}

// List returns the reply of MILLRACE STREAMS.
func (c *Streams) List(o stats.StreamOptions) ([]byte, error) {
	r, err := c.streams(o, false)
	if err != nil {
		return nil, err
	}
	return json.Marshal(overview.Streams{Streams: r.Streams, InAll: r.InAll})
}

// streams returns a report with only the streams of all partitions and, if requested, the warnings
// about any stream. After an error the result is partial.
func (c *Streams) streams(o stats.StreamOptions, withWarnings bool) (r overview.Report, err error) {
	q := viewQuestion{Options: o, Letters: withWarnings}
	others := c.remotePartitions(&q)
	merges := len(others) > 0 || o.Skip == 0 || c.views().HasTopics() // otherwise the skipped streams need no statistics
	if merges {
		q.Options.Skip, q.Options.Most = 0, o.Skip+o.Most
	}
	answers, err := c.askViews(q, others)
	r.DeadLetters = []stats.DeadLetterStream{} // not null in JSON
	var parts []stats.Streams
	for _, a := range answers {
		parts = append(parts, a.Streams)
		r.DeadLetters = append(r.DeadLetters, a.Letters...)
		r.GroupWarnings = append(r.GroupWarnings, a.Warnings...)
		r.FutureStreams = append(r.FutureStreams, a.Future...)
	}
	r.GroupWarnings = stats.MergeGroupWarnings(r.GroupWarnings)
	r.FutureStreams = stats.MergeFutureStreams(r.FutureStreams)
	f, mayLag := parts[0], c.o.Live.Config().GroupMayLag.Of()
	if merges {
		topics := streamstats.WholeTopics(c.topicParts(answers), o.By, err == nil)
		if withWarnings {
			r.DeadLetters = append(r.DeadLetters, streamstats.DeadLetterTopics(topics)...)
		}
		f = streamstats.MergeStreams(append(parts, stats.Streams{Shown: topics}), o)
		slices.SortStableFunc(r.DeadLetters, func(a, b stats.DeadLetterStream) int { return cmp.Compare(b.Last, a.Last) })
	}
	r.Streams, r.InAll = make([]overview.Stream, len(f.Shown)), len(f.Shown)+f.NotShown
	for i := range f.Shown {
		r.Streams[i] = overview.StreamOf(&f.Shown[i], mayLag)
	}
	return r, err
}

// One returns the reply of MILLRACE STREAM.
func (c *Streams) One(db int, key []byte) ([]byte, error) {
	f, err := c.Stats(db, key)
	if err != nil || f == nil {
		return []byte("null"), err
	}
	s := overview.StreamOf(f, c.o.Live.Config().GroupMayLag.Of())
	if f.Topic != nil {
		s.Topic.Shards = c.placedShards(f.Topic)
	}
	return json.Marshal(s)
}

// Stats returns the statistics of a stream, or nil if it does not exist.
func (c *Streams) Stats(db int, key []byte) (*stats.Stream, error) {
	q := viewQuestion{One: true, DB: db, Key: key}
	answers, err := c.askKey(&q)
	if q.Topic != nil {
		return streamstats.WholeTopic(db, key, q.Topic, c.topicParts(answers)), nil // it reports the shards that it lacks
	}
	for _, a := range answers {
		if len(a.Streams.Shown) > 0 {
			return &a.Streams.Shown[0], nil
		}
	}
	return nil, err
}

// Tracked implements recorder.Options.Streams.
func (c *Streams) Tracked() (kept []stats.Stream, behind time.Duration) {
	views := c.views()
	var topics []stats.Stream
	if views.HasTopics() {
		topics = c.allTopics(streamstats.TrackedTopics)
	}
	kept, behind = streamstats.Tracked(views, topics, c.complete(stats.StreamOptions{}))
	if c.o.Membership == nil || c.o.Partitions.Follows() || len(c.o.Membership.Observer.RemotePartitions()) == 0 {
		return kept, behind
	}
	// ByBehind also ranks by long-pending entries, so the first stream need not have the highest lag. Several are therefore checked.
	const limit = 10
	latest, _ := c.streams(stats.StreamOptions{By: stats.ByBehind, Most: limit}, false) // an error only makes the list incomplete
	for i := range latest.Streams {
		for _, g := range latest.Streams[i].Groups {
			behind = max(behind, time.Duration(g.Behind*float64(time.Second)))
		}
	}
	return kept, behind
}
