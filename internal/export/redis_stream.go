package offline

import (
	"slices"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/idmp"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/rdb"
	"github.com/millrace-io/millrace/streams"
)

// stream returns the payload of a stream for a Redis, and counts what it lacks.
func (e *Exported) stream(s *keyspace.StreamValue) []byte {
	var w rdb.StreamWriter
	var fields [][]byte
	for cur := s.Range(streams.ID{}, streams.MaxID); cur.Next(); {
		fields = cur.AppendFields(fields[:0])
		w.Add(cur.ID(), fields)
	}
	out := &rdb.Stream{LastID: s.LastID(), MaxDeletedID: s.MaxDeletedID(), EntriesAdded: s.EntriesAdded()}
	settings := s.Retention() != nil || s.Producers().Limits() != idmp.DefaultLimits
	s.EachGroup(func(name string, g *groups.Group) bool {
		settings = settings || *g.Policy() != groups.Policy{}
		out.Groups = append(out.Groups, e.group(name, g))
		return true
	})
	if settings {
		e.QueueSettings++
	}
	if s.Producers().IIDs() > 0 {
		e.Remembered++
	}
	e.Scheduled += s.Scheduled().Len()
	return w.Payload(out)
}

func (e *Exported) group(name string, g *groups.Group) rdb.Group {
	out := rdb.Group{Name: []byte(name), LastID: g.LastID(), Read: g.EntriesRead()}
	place := map[groups.ConsumerID]int{}
	g.EachConsumer(func(id groups.ConsumerID) bool {
		place[id] = len(out.Consumers)
		out.Consumers = append(out.Consumers, rdb.Consumer{Name: []byte(g.Name(id)), Seen: g.SeenTime(id)})
		return true
	})
	g.Ascend(streams.ID{}, func(p groups.Pending) bool {
		if p.Owner == groups.NoOwner {
			e.Released++
			if _, known := place[groups.NoOwner]; !known {
				place[groups.NoOwner] = consumerNamed(&out, ReleasedTo)
			}
		}
		out.Pending = append(out.Pending, rdb.Pending{ID: p.ID, Time: p.Time, Count: p.Count, Consumer: place[p.Owner]})
		return true
	})
	return out
}

// consumerNamed returns the place of a consumer, which is made if there is none with that name.
func consumerNamed(g *rdb.Group, name string) int {
	i := slices.IndexFunc(g.Consumers, func(c rdb.Consumer) bool { return string(c.Name) == name })
	if i < 0 {
		i = len(g.Consumers)
		g.Consumers = append(g.Consumers, rdb.Consumer{Name: []byte(name)})
	}
	return i
}
