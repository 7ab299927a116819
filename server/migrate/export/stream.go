package export

import (
	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/server/backup/merged"
)

// plainStream is a stream whose work queues are replaced by plain consumer groups.
type plainStream struct {
	*keyspace.StreamValue
	groups map[string]*groups.Group
}

func (s *plainStream) EachGroup(fn func(string, *groups.Group) bool) {
	s.StreamValue.EachGroup(func(name string, _ *groups.Group) bool { return fn(name, s.groups[name]) })
}

// withoutQueues converts a stream, and counts the groups whose position a single ID can't represent.
func (r *Report) withoutQueues(s *keyspace.StreamValue) *plainStream {
	out := &plainStream{s, map[string]*groups.Group{}}
	s.EachGroup(func(name string, g *groups.Group) bool {
		plain, repeated := merged.Plain(g, s.Stream)
		out.groups[name] = plain
		if repeated > 0 {
			r.Losses[lostLookahead]++
		}
		return true
	})
	return out
}
