package commands

import (
	"slices"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/resp/wire"
	"github.com/millrace-io/millrace/streams"
)

// With EXCLUSIVE on a topic, one job can crash the owner of many shards, and each shard then blames
// its first job. So a decisive attempt, which is a retry or the last one, never shares a reply with
// the jobs of other shards.

// sharesFailures reports whether a job of another shard can crash the owner of a group.
func sharesFailures(c *Call, s *keyspace.StreamValue, g *groups.Group) bool {
	return c.Level >= feature.UpgradedRules && isAssigned(s, g)
}

// followsOtherShards reports whether such a job may be in the client's reply, from another request.
func followsOtherShards(c *Call, s *keyspace.StreamValue, g *groups.Group) bool {
	return sharesFailures(c, s, g) && topic.ParseNote(c.Note).Follows
}

// shardRead is the part of an XREADGROUP that is in one shard. Its methods accept a nil receiver.
type shardRead struct {
	g        *groups.Group
	key      []byte
	closed   bool // another shard has delivered a decisive attempt
	shared   bool // the reply may have jobs of other shards
	decisive bool // a decisive attempt was delivered, or withheld if shared
	sent     []streams.ID
}

// newShardRead returns nil unless sharesFailures. The reply must have begun the shard's stream.
func newShardRead(c *Call, p *groupPosition, r *readReply) *shardRead {
	if !sharesFailures(c, p.s, p.g) {
		return nil
	}
	return &shardRead{g: p.g, key: p.key, closed: r.isolated, shared: r.streams > 1 || followsOtherShards(c, p.s, p.g)}
}

func (s *shardRead) admits(p groups.Pending) bool {
	if s == nil {
		return true
	}
	if s.closed {
		return false
	}
	s.decisive = s.decisive || p.Count > 0 || s.g.Policy().UsedUp(1)
	return !s.decisive || !s.shared
}

func (s *shardRead) add(p groups.Pending) {
	if s != nil {
		s.sent = append(s.sent, p.ID)
	}
}

// finish follows the shard's entries in the reply. A stream without entries reports a decisive
// attempt to the router.
func (s *shardRead) finish(c *Call, r *readReply) {
	if s == nil {
		return
	}
	s.sortFlight()
	if s.decisive && topic.ParseNote(c.Note).ID != 0 {
		r.isolated = !s.shared
		r.stream(c, s.key)
		c.Out = wire.AppendArray(c.Out, 0)
	}
}

// sortFlight records the deliveries in ID order, as the client receives them, because that order
// decides which one has failed.
func (s *shardRead) sortFlight() {
	if slices.IsSortedFunc(s.sent, streams.ID.Compare) {
		return
	}
	slices.SortFunc(s.sent, streams.ID.Compare)
	for _, id := range s.sent {
		if p, _ := s.g.Get(id); p.Owner != groups.NoOwner {
			s.g.Put(p)
		}
	}
}
