package export

import (
	"math"
	"slices"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/idmp"
	"github.com/millrace-io/millrace/rdb"
	"github.com/millrace-io/millrace/streams"
)

// releasedTo is the consumer to which unowned pending entries are assigned: before Redis 8.8 every pending entry has a consumer.
const releasedTo = "released"

// fatalCount replaces the delivery count of a permanent failure, which the next claim would
// overflow before Redis 8.8.
const fatalCount = 1_000_000_000

// stream returns the metadata of a stream, and counts what the RDB version can't represent.
func (f *redisFile) stream(s stream) *rdb.Stream {
	out := &rdb.Stream{LastID: s.LastID(), MaxDeletedID: s.MaxDeletedID(), EntriesAdded: s.EntriesAdded()}
	s.EachGroup(func(name string, g *groups.Group) bool {
		group := f.group(name, g)
		group.Read = min(group.Read, int64(out.EntriesAdded)) // XGROUP accepts a higher value, but Redis 8 rejects a file with one
		out.Groups = append(out.Groups, group)
		return true
	})
	if f.version >= rdb.For86 {
		f.copyProducerIDs(out, s.Producers())
	} else {
		f.loseProducers(s)
	}
	if f.version < rdb.For70 {
		f.Losses[lostCounters]++
	}
	f.Losses[lostScheduled] += s.Scheduled().Len()
	return out
}

// The largest settings for idempotent producers (IDMP) that Redis accepts when it loads a stream.
const (
	maxDuration = 24 * 60 * 60 // seconds
	maxIDs      = 10_000       // per producer
)

// copyProducerIDs copies the newest idempotent IDs of each producer to the RDB stream.
func (f *redisFile) copyProducerIDs(to *rdb.Stream, p *idmp.Producers) {
	limits := p.Limits()
	to.IDMPDuration, to.IDMPMaxSize = uint64(min(limits.Duration, maxDuration)), uint64(min(limits.MaxSize, maxIDs))
	var all []rdb.Remembered
	left := map[string]int{}
	p.Each(f.now, func(pid, iid []byte, id streams.ID) {
		all = append(all, rdb.Remembered{Producer: pid, ID: iid, Entry: id})
		left[string(pid)]++
	})
	for _, r := range all {
		left[string(r.Producer)]--
		if left[string(r.Producer)] < maxIDs {
			to.Remembered = append(to.Remembered, r)
		}
	}
	if len(to.Remembered) < len(all) || limits.Duration > maxDuration {
		f.Losses[lostProducers]++
	}
}

func (r *Report) loseProducers(s stream) {
	if s.Producers().IIDs() > 0 {
		r.Losses[lostProducers]++
	}
}

func (f *redisFile) group(name string, g *groups.Group) rdb.Group {
	out := rdb.Group{Name: []byte(name), LastID: g.LastID(), Read: g.EntriesRead()}
	index := map[groups.ConsumerID]int{}
	g.EachConsumer(func(id groups.ConsumerID) bool {
		index[id] = len(out.Consumers)
		out.Consumers = append(out.Consumers, rdb.Consumer{Name: []byte(g.Name(id)), Seen: g.SeenTime(id), Active: g.ActiveTime(id)})
		if f.version < rdb.For72 && g.ActiveTime(id) != g.SeenTime(id) { // Redis then uses the seen time as the active time
			f.Losses[lostActiveTimes]++
		}
		return true
	})
	g.Ascend(streams.ID{}, func(p groups.Pending) bool {
		if p.Owner == groups.NoOwner && f.version >= rdb.For88 {
			out.Released = append(out.Released, rdb.Pending{ID: p.ID, Count: p.Count})
			return true
		}
		if p.Count == math.MaxInt64 && f.version < rdb.For88 {
			p.Count = fatalCount
		}
		if p.Owner == groups.NoOwner {
			f.Losses[lostRelease]++
			if _, known := index[groups.NoOwner]; !known {
				index[groups.NoOwner] = consumerNamed(&out, releasedTo)
			}
		}
		out.Pending = append(out.Pending, rdb.Pending{ID: p.ID, Time: p.Time, Count: p.Count, Consumer: index[p.Owner]})
		return true
	})
	return out
}

// consumerNamed returns the index of the named consumer, creating the consumer if necessary.
func consumerNamed(g *rdb.Group, name string) int {
	i := slices.IndexFunc(g.Consumers, func(c rdb.Consumer) bool { return string(c.Name) == name })
	if i < 0 {
		i = len(g.Consumers)
		g.Consumers = append(g.Consumers, rdb.Consumer{Name: []byte(name)})
	}
	return i
}
