package commands

import (
	"slices"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/resp/wire"
)

// Below feature.Spans, requests name each shard, and each shard has its own roster for EXCLUSIVE. This
// file has what only such logs need.

// assignment is a consumer's view of a group with EXCLUSIVE in a shard.
type assignment struct {
	c        *Call
	s        *keyspace.StreamValue
	g        *groups.Group
	roster   topic.Roster
	consumer string
}

func assignmentOf(c *Call, s *keyspace.StreamValue, g *groups.Group, group, consumer []byte) *assignment {
	return &assignment{c, s, g, s.Shard().Roster(group), string(consumer)}
}

func (a *assignment) isAssignee() bool { return a.roster.Assignee == a.consumer }

// expiry returns when a member leaves the roster unless it reads again.
func (a *assignment) expiry(m topic.Member) int64 {
	at := max(m.Seen, a.c.LeaderSince) + a.g.Policy().AckWait
	if isOwner(a.g, m.Name) {
		return max(at, a.g.Rules().LeaseEnd(a.c.LeaderSince))
	}
	return at
}

// due returns from when on a read by the consumer changes the roster.
func (a *assignment) due() int64 {
	i, known := a.roster.Find(a.consumer)
	if !known {
		return atOnce
	}
	at := a.roster.Members[i].Seen + a.g.Policy().AckWait/announcementsPerLease
	for _, m := range a.roster.Members {
		at = min(at, a.expiry(m))
	}
	return at
}

// announce records a read by the consumer, and removes the expired members.
func (a *assignment) announce(key []byte) {
	now := a.c.Now
	if id, ok := a.g.Consumer([]byte(a.consumer)); ok {
		a.g.Touch(id, now)
	} else {
		seeConsumer(a.c, a.g, key, nil, []byte(a.consumer))
	}
	if a.due() > now {
		return
	}
	members := slices.Clone(a.roster.Members)
	i, known := a.roster.Find(a.consumer)
	if !known {
		members = slices.Insert(members, i, topic.Member{Name: a.consumer})
	}
	members[i].Seen = now
	a.store(key, slices.DeleteFunc(members, func(m topic.Member) bool { return a.expiry(m) <= now }))
}

// leave removes the consumer from the roster.
func (a *assignment) leave(key []byte) {
	a.store(key, slices.DeleteFunc(slices.Clone(a.roster.Members), func(m topic.Member) bool { return m.Name == a.consumer }))
}

func (a *assignment) store(key []byte, members []topic.Member) {
	shard := a.s.Shard()
	if len(members) > 0 && !topic.SameNames(members, a.roster.Members) {
		a.roster.Assignee = topic.Assign(members, shard.Shards, shard.Number)[shard.Number]
		a.c.Signal(key)
	}
	a.roster.Members = members
	a.s.SetShard(shard.WithRoster(a.roster))
}

// rosterEngine serves any consumer of a shard with its own roster. The read of an owner that is no longer the assignee does not renew
// its lease, so a job that it never finishes cannot prevent the handover.
type rosterEngine struct{}

func (rosterEngine) deliver(c *Call, o readOptions, p groupPosition, r readReply) readReply {
	a := assignmentOf(c, p.s, p.g, o.group, o.consumer)
	a.announce(p.key)
	if !a.isAssignee() {
		return r
	}
	return assigneeEngine{}.deliver(c, o, p, r)
}

func (rosterEngine) hasWork(c *Call, o readOptions, p groupPosition) bool {
	a := assignmentOf(c, p.s, p.g, o.group, o.consumer)
	return a.due() <= c.Now || a.isAssignee() && assigneeEngine{}.hasWork(c, o, p)
}

func (rosterEngine) nextWork(c *Call, o readOptions, p groupPosition) int64 {
	a := assignmentOf(c, p.s, p.g, o.group, o.consumer)
	if !a.isAssignee() {
		return a.due()
	}
	return min(a.due(), assigneeEngine{}.nextWork(c, o, p))
}

// needsAnnouncement reports whether ShardAnnounce changes a shard.
func needsAnnouncement(c *Call, key []byte) bool {
	s := c.DB.TopicKey(key)
	g := s.Group(c.Args[1])
	if g == nil || c.Level >= feature.Spans && isAssigned(s, g) {
		return false
	}
	_, known := g.Consumer(c.Args[2])
	return !known || isAssigned(s, g) && assignmentOf(c, s, g, c.Args[1], c.Args[2]).due() <= c.Now
}

func runShardAnnounce(c *Call) error {
	group, consumer := c.Args[1], c.Args[2]
	c.Out = wire.AppendArray(c.Out, len(shardKeys(c)))
	for _, key := range shardKeys(c) {
		if needsAnnouncement(c, key) {
			s := topicKeyForWrite(c, key)
			if g := s.GroupForWrite(group); isAssigned(s, g) {
				assignmentOf(c, s, g, group, consumer).announce(key)
			} else {
				seeConsumer(c, g, key, group, consumer)
			}
		}
		again := int64(0)
		if g := c.DB.TopicKey(key).Group(group); g != nil {
			again = announcementInterval(g.Policy())
		}
		c.Out = wire.AppendInt(c.Out, again)
	}
	return nil
}

func runShardFloor(c *Call) error {
	floor, err := parseID(c.Args[1])
	if err != nil {
		return err
	}
	for _, key := range shardKeys(c) {
		if s := c.DB.TopicKey(key); watermarkOf(s).Less(floor) {
			shard := *s.Shard()
			shard.Floor = floor
			topicKeyForWrite(c, key).SetShard(&shard)
			c.DB.Touch(c.DB.GetForWrite(key, c.Now)) // on a standby, more entries become readable
		}
	}
	return appendStatuses(c)
}
