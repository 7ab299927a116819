package export

import (
	"iter"
	"slices"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/server/backup/merged"
	"github.com/millrace-io/millrace/streams"
)

// plainStream is a stream whose work queues are replaced by plain consumer groups.
type plainStream struct {
	*keyspace.StreamValue
	groups map[string]*groups.Group
}

func (s *plainStream) EachGroup(fn func(string, *groups.Group) bool) {
	s.StreamValue.EachGroup(func(name string, _ *groups.Group) bool { return fn(name, s.groups[name]) })
}

// withoutQueues converts a stream, and counts the entries that its groups deliver again. kept has the
// settings that the file stores.
func (r *Report) withoutQueues(s *keyspace.StreamValue, kept settings) *plainStream {
	out := &plainStream{s, map[string]*groups.Group{}}
	s.EachGroup(func(name string, g *groups.Group) bool {
		plain, repeated := merged.Plain(g, s.Stream)
		if repeated > 0 && kept.isQueue(name) {
			plain, repeated = merged.Queue(g, s.Stream), 0
		}
		out.groups[name] = plain
		r.Losses[lostLookahead] += int(repeated)
		return true
	})
	return out
}

// loseJobState counts the jobs of a stream whose redelivery is not due yet, and its groups with records.
func (w *Writer) loseJobState(s *keyspace.StreamValue) {
	s.EachGroup(func(_ string, g *groups.Group) bool {
		w.Losses[lostDelays] += g.HeldAt(w.now)
		if g.History().Bytes > 0 {
			w.Losses[lostRecords]++
		}
		return true
	})
}

// entryList is the entries that are exported of a stream.
type entryList struct {
	all    iter.Seq2[streams.ID, [][]byte]
	length uint64
}

func (r *Report) entriesOfStream(s *keyspace.StreamValue) entryList {
	return r.withoutOrphans(entryList{entriesOf(s), s.Len()}, s)
}

func (r *Report) entriesOfTopic(t *flatTopic) entryList {
	return r.withoutOrphans(entryList{t.Entries, t.Len()}, slices.Collect(t.Shards)...)
}

func (r *Report) withoutOrphans(entries entryList, shards ...*keyspace.StreamValue) entryList {
	kept, omitted := merged.WithoutOrphans(entries.all, shards...)
	r.Losses[lostDeletedKeys] += int(omitted)
	return entryList{kept, entries.length - omitted}
}
