package streamstats

import (
	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/streams"
)

const (
	// futureAfter is how far an ID must be ahead of its partition's clock to be reported, in ms.
	futureAfter = 60_000
	// maxTimeID is the highest ID that a clock may have produced (in 2200). Higher ones come from clients.
	maxTimeID = 7_258_118_400_000
	// maxFutureStreams limits the streams that FutureStreams returns.
	maxFutureStreams = 100
)

// lastIDTime returns the time in a stream's last ID, or 0 if that is too high to be a time.
func lastIDTime(k *keyspace.Key) int64 {
	var last streams.ID
	if idle := k.IdleStream(); idle != nil {
		last = idle.LastID()
	} else {
		last = streamOf(k).LastID()
	}
	if last.Ms > maxTimeID {
		return 0
	}
	return int64(last.Ms)
}

// stalledAgeLimits returns the options that no new entry will ever reach, because they count from
// its ID. FutureStreams reports the lower IDs, which time may catch up with.
func stalledAgeLimits(s *keyspace.StreamValue) (options []string) {
	if s.LastID().Ms <= maxTimeID {
		return nil
	}
	r := s.Retention()
	if r != nil && r.MaxAge >= 0 {
		options = append(options, "MAXAGE")
	}
	if r != nil && r.Keys.Compacts {
		options = append(options, "COMPACTAFTER")
	}
	s.EachGroup(func(_ string, g *groups.Group) bool {
		expires := g.Policy().Expire > 0
		if expires {
			options = append(options, "EXPIRE")
		}
		return !expires
	})
	return options
}

// FutureStreams returns some of the streams whose last ID is ahead of the time of their view.
func (vs Views) FutureStreams(o stats.StreamOptions) (all []stats.FutureStream) {
	for _, t := range vs.subtrees(&o) {
		limit := t.in.view.Now() + futureAfter
		opens := func(s *summary) bool { return s.lastID > limit && len(all) < maxFutureStreams }
		t.walk(opens, func(k *keyspace.Key) {
			if last := lastIDTime(k); last > limit && len(all) < maxFutureStreams {
				all = append(all, stats.FutureStream{Database: t.in.db, Stream: display.Text(topic.NameOf(k.Name())), Last: last})
			}
		})
	}
	return all
}
