package commands

import (
	"slices"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/broken"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/resp/wire"
)

// In a topic, EXCLUSIVE holds for each shard. A shard keeps a roster of the consumers that have read within ACKWAIT, and computes its
// assignee from it. Only the assignee reads new entries. It becomes the owner once the previous owner has nothing pending, or has lost
// its lease.

const (
	// announcementsPerLease is how often a consumer's entry in a roster is renewed within ACKWAIT.
	announcementsPerLease = 4
	// announceEvery is the longest time, in ms, between the announcements of a consumer that keeps reading.
	announceEvery = 1000
	// handoverPoll is how often, in ms, a blocked assignee checks whether the owner has finished.
	handoverPoll = 50
)

// assignment is a consumer's view of a group with EXCLUSIVE in a shard.
type assignment struct {
	c        *Call
	s        *keyspace.StreamValue
	g        *groups.Group
	roster   topic.Roster
	consumer string
}

func isAssigned(s *keyspace.StreamValue, g *groups.Group) bool {
	return s.Shard() != nil && g.Policy().Exclusive
}

func assignmentOf(c *Call, s *keyspace.StreamValue, g *groups.Group, group, consumer []byte) *assignment {
	return &assignment{c, s, g, s.Shard().Roster(group), string(consumer)}
}

func (a *assignment) isAssignee() bool { return a.roster.Assignee == a.consumer }

func (a *assignment) isOwner(consumer string) bool {
	owner := a.g.Rules().Owner()
	return owner != groups.NoOwner && a.g.Name(owner) == consumer
}

// mayTakeOver reports whether another consumer owns the shard, and has nothing pending in it.
func (a *assignment) mayTakeOver() bool {
	owner := a.g.Rules().Owner()
	return owner != groups.NoOwner && !a.isOwner(a.consumer) && (a.g.PendingOf(owner) == 0 || broken.Is(broken.ShardMovesEarly))
}

// expiry returns when a member leaves the roster unless it reads again.
func (a *assignment) expiry(m topic.Member) int64 {
	at := max(m.Seen, a.c.LeaderSince) + a.g.Policy().AckWait
	if a.isOwner(m.Name) {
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
	if len(members) > 0 && !slices.EqualFunc(members, a.roster.Members, func(m, n topic.Member) bool { return m.Name == n.Name }) {
		a.roster.Assignee = topic.Assign(members, shard.Shards, shard.Number)
		a.c.Signal(key)
	}
	a.roster.Members = members
	a.s.SetShard(shard.WithRoster(a.roster))
}

// admit reports whether a logged read may proceed. The read of an owner that is no longer the assignee does not renew its lease, so a
// job that it never finishes cannot prevent the handover.
func (a *assignment) admit(key []byte) bool {
	a.announce(key)
	if a.isAssignee() && a.mayTakeOver() {
		a.g.Rules().Resign()
	}
	return a.isAssignee()
}

// hasWork is anyToRead for the shard.
func (a *assignment) hasWork(o *readOptions) bool {
	return a.due() <= a.c.Now || a.isAssignee() && (a.mayTakeOver() || anyByRules(a.c, a.s, a.g, o))
}

// nextPoll returns when a blocked reader should check the shard again.
func (a *assignment) nextPoll(o *readOptions, p *groupPosition) int64 {
	switch {
	case !a.isAssignee():
		return a.due()
	case !a.isOwner(a.consumer):
		return min(a.due(), a.c.Now+handoverPoll)
	}
	return min(a.due(), nextByRules(a.c, o, p))
}

// needsAnnouncement reports whether ShardAnnounce changes a shard.
func needsAnnouncement(c *Call, key []byte) bool {
	s := c.DB.TopicKey(key)
	g := s.Group(c.Args[1])
	if g == nil {
		return false
	}
	_, known := g.Consumer(c.Args[2])
	return !known || isAssigned(s, g) && assignmentOf(c, s, g, c.Args[1], c.Args[2]).due() <= c.Now
}

func quietShardAnnounce(c *Call) bool {
	return !slices.ContainsFunc(shardKeys(c), func(key []byte) bool { return needsAnnouncement(c, key) })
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
		again := int64(announceEvery)
		switch g := c.DB.TopicKey(key).Group(group); {
		case g == nil:
			again = 0
		case g.Policy().Exclusive:
			again = min(again, g.Policy().AckWait/announcementsPerLease/2)
		}
		c.Out = wire.AppendInt(c.Out, again)
	}
	return nil
}
