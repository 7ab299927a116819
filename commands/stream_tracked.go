package commands

import (
	"math"
	"math/bits"
	"runtime"
	"time"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/streams"
)

// maxTrackedStreams and maxTrackedGroups limit how many streams and groups have their statistics recorded over time. TrackedPerStream
// limits the groups of one stream.
const (
	maxTrackedStreams = 500
	maxTrackedGroups  = 1000
	TrackedPerStream  = 200
)

// TrackedStats returns the statistics of the streams and groups that are recorded over time. The selection is mostly stable between
// calls. maxLag is the largest time lag of any group in any stream of the views. topics is the result of WholeTopics.
func TrackedStats(views []*View, topics []stats.Stream, now int64) (kept []stats.Stream, maxLag time.Duration) {
	o := StreamOptions{Now: now, MayLag: func(string) time.Duration { return 0 }, By: ByName}
	kept, topicGroups := trackedTopics(topics)
	c := topStreams{StreamOptions: o, limit: maxTrackedStreams - len(kept)}
	mayRank := func(k *keyspace.Key, s *streams.Idle) bool {
		return !c.outranks(chosenStream{key: k, value: trackingRank(s.EntriesAdded(), s.LastID(), now)})
	}
	walkStreams(views, now, mayRank, func(v *View, db int, k *keyspace.Key, s *keyspace.StreamValue) {
		if !inTopic(s) {
			c.add(chosenStream{view: v, db: db, key: k, value: trackingRank(s.EntriesAdded(), s.LastID(), now)}, s)
		}
		maxLag = maxLagOf(s, now, maxLag)
	})
	capacity := maxTrackedGroups - topicGroups
	for _, stream := range c.best() {
		r := streamReporter{StreamOptions: o, groups: min(capacity, TrackedPerStream)}
		f := r.stream(stream)
		capacity -= len(f.Shown)
		kept = append(kept, f)
		runtime.Gosched()
	}
	return kept, maxLag
}

// trackedTopics selects the first topics, up to half of the limits. It omits a topic that lacks a shard, which leaves a gap in its history
// instead of wrong values.
func trackedTopics(topics []stats.Stream) (kept []stats.Stream, groupCount int) {
	for _, f := range topics[:min(len(topics), maxTrackedStreams/2)] {
		if f.Topic.Missing() == 0 {
			f.Shown = f.Shown[:min(len(f.Shown), TrackedPerStream, maxTrackedGroups/2-groupCount)]
			groupCount += len(f.Shown)
			kept = append(kept, f)
		}
	}
	return kept, groupCount
}

// trackingRank ranks a stream by the magnitude of its total number of added entries, which rarely changes. Streams that have been
// inactive for a day rank last.
func trackingRank(added uint64, last streams.ID, now int64) uint64 {
	size := uint64(bits.Len64(added))
	if size > 0 && entryAge(last, now) < 24*time.Hour {
		size += 64
	}
	return size
}

// maxLagOf returns the largest time lag among the stream's groups, or longest if that is larger. For unread entries, it checks only the
// group with the lowest last-delivered ID.
func maxLagOf(s *keyspace.StreamValue, now int64, longest time.Duration) time.Duration {
	var slowest *groups.Group
	s.EachGroup(func(_ string, g *groups.Group) bool {
		longest = max(longest, unserved(g, now))
		if slowest == nil || g.LastID().Less(slowest.LastID()) {
			slowest = g
		}
		return true
	})
	if slowest == nil {
		return longest
	}
	return max(longest, unreadBetween(s.Stream, slowest, now, longest, math.MaxInt64))
}
