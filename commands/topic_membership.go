package commands

import (
	"math"
	"slices"

	"github.com/zeebo/xxh3"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/broken"
	"github.com/millrace-io/millrace/internal/state/blocking"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/resp/wire"
)

// In a topic, EXCLUSIVE holds for each shard. A span has a roster of the consumers that have read
// within ACKWAIT, which determines the assignee of each shard. Only the assignee reads new entries. It
// becomes the owner once the previous owner has nothing pending, or has lost its lease.

const (
	// announcementsPerLease is how often a consumer's entry in a roster is renewed within ACKWAIT.
	announcementsPerLease = 4
	// renewalPhases is the number of batches in which the members renew. A batch shares a log entry.
	renewalPhases = 8
	// crowd is from how many joins and renewals in one millisecond the shards are assigned once for all.
	crowd = 8
	// announceEvery is the longest time, in ms, between the announcements of a consumer that keeps reading.
	announceEvery = 1000
	// handoverPoll is how often, in ms, a blocked assignee checks whether the owner has finished.
	handoverPoll = 50
)

func isAssigned(s *keyspace.StreamValue, g *groups.Group) bool {
	return s.Shard() != nil && g.Policy().Exclusive
}

func isOwner(g *groups.Group, consumer string) bool {
	owner := g.Rules().Owner()
	return owner != groups.NoOwner && g.Name(owner) == consumer
}

// mayTakeOver reports whether another consumer owns a shard, and has nothing pending in it.
func mayTakeOver(g *groups.Group, consumer string) bool {
	owner := g.Rules().Owner()
	return owner != groups.NoOwner && !isOwner(g, consumer) && (g.PendingOf(owner) == 0 || broken.Is(broken.ShardMovesEarly))
}

// assigneeEngine serves the assignee of a shard.
type assigneeEngine struct{}

func (assigneeEngine) deliver(c *Call, o readOptions, p groupPosition, r readReply) readReply {
	if mayTakeOver(p.g, string(o.consumer)) {
		p.g.Rules().Resign()
	}
	return groupEngine(p).deliver(c, o, p, r)
}

func (assigneeEngine) hasWork(c *Call, o readOptions, p groupPosition) bool {
	return mayTakeOver(p.g, string(o.consumer)) || groupEngine(p).hasWork(c, o, p)
}

func (assigneeEngine) nextWork(c *Call, o readOptions, p groupPosition) int64 {
	at := groupEngine(p).nextWork(c, o, p)
	if poll := c.Now + handoverPoll; !isOwner(p.g, string(o.consumer)) && (at == 0 || poll < at) {
		return poll
	}
	return at
}

// membership is a consumer's view of its group in a span.
type membership struct {
	span
	group, consumer []byte
	policy          *groups.Policy
	state           *keyspace.GroupIndex // as of the start of the command
}

func membershipOf(c *Call, group, consumer []byte) (membership, error) {
	s, err := spanOf(c)
	if err != nil {
		return membership{}, err
	}
	g := s.head().Group(group)
	if g == nil {
		return membership{}, noGroupToRead(c.Args[1], group)
	}
	return membership{s, group, consumer, g.Policy(), s.index.Group(group)}, nil
}

func (m *membership) roster() topic.Roster { return m.head().Shard().Roster(m.group) }

func (m *membership) assignees() []string {
	return m.index.Assignees(m.state, m.roster().Members, m.Span)
}

// expiry returns when a member that was seen at the given time leaves the roster.
func (m *membership) expiry(seen int64) int64 { return max(seen, m.c.LeaderSince) + m.policy.AckWait }

// joinDue returns from when on join must be logged, or math.MaxInt64 for never.
func (m *membership) joinDue() int64 {
	if _, known := m.head().Group(m.group).Consumer(m.consumer); !known {
		return atOnce
	}
	if !m.policy.Exclusive {
		return math.MaxInt64
	}
	roster := m.roster()
	i, listed := roster.Find(string(m.consumer))
	if !listed {
		return atOnce
	}
	seen, period := roster.Members[i].Seen, m.policy.AckWait/announcementsPerLease
	phase := int64(xxh3.Hash(m.consumer)%renewalPhases) * period / renewalPhases
	oldest := seen
	for _, other := range roster.Members {
		oldest = min(oldest, other.Seen)
	}
	return min(seen+period-(seen+phase)%period, m.expiry(oldest))
}

// join records a read by the consumer. It does not renew the lease of a shard that is assigned to
// another consumer, so a job that never finishes cannot prevent the handover. If deferred is
// true, the read must continue after the log entry.
func (m *membership) join() (deferred bool) {
	due := m.joinDue() <= m.c.Now
	g := m.forWrite(m.First).GroupForWrite(m.group)
	if id, known := g.Consumer(m.consumer); known {
		g.Touch(id, m.c.Now)
	} else {
		seeConsumer(m.c, g, m.c.Args[1], m.group, m.consumer)
	}
	if !due || !m.policy.Exclusive {
		return false
	}
	if m.joinsInCrowd() {
		m.renewRoster()
		m.c.Signal(m.c.Args[1])
		return true
	}
	before := m.assignees()
	m.renewRoster()
	after := m.assignees()
	for shard := range m.Each {
		if after[shard] == string(m.consumer) {
			m.renewLease(shard)
		} else if after[shard] != before[shard] {
			signalScope(m.c, m.index.Name, blocking.AddressedTo(blocking.Address{Group: string(m.group), Exclusive: true, Consumer: after[shard]}))
		}
	}
	return false
}

func (m *membership) joinsInCrowd() bool {
	roster, recent := m.roster(), 0
	if _, listed := roster.Find(string(m.consumer)); listed || m.c.InExec {
		return false
	}
	for i := 0; i < len(roster.Members) && recent < crowd; i++ {
		recent += Yes(roster.Members[i].Seen == m.c.Now)
	}
	return recent == crowd
}

func (m *membership) renewLease(shard int) {
	if g := m.forWrite(shard).GroupForWrite(m.group); g != nil && isOwner(g, string(m.consumer)) {
		seeConsumer(m.c, g, nil, m.group, m.consumer)
	}
}

// renewRoster lists the consumer, and removes the expired members.
func (m *membership) renewRoster() {
	old, now := m.roster(), m.c.Now
	i, listed := old.Find(string(m.consumer))
	members := slices.Concat(old.Members[:i], []topic.Member{{Name: string(m.consumer)}}, old.Members[i+Yes(listed):])
	oldest := now
	for i := range members {
		if members[i].Seen == 0 {
			members[i].Seen = now
		}
		oldest = min(oldest, members[i].Seen)
	}
	if m.expiry(oldest) <= now {
		members = slices.DeleteFunc(members, func(other topic.Member) bool { return m.expiry(other.Seen) <= now })
	}
	m.storeRoster(m.First, members)
	if listed {
		m.copyRoster(members)
	}
}

// copyRoster gives the other shards a spare copy. A split can make any of them the first of a span,
// and must not reassign the shards.
func (m *membership) copyRoster(members []topic.Member) {
	spare := m.index.Shard(m.Last).Shard().Roster(m.group).Members
	if m.Len() == 1 || topic.SameNames(spare, members) && spare[0].Seen == 0 {
		return
	}
	spare = make([]topic.Member, len(members))
	for i := range members {
		spare[i].Name = members[i].Name
	}
	for shard := m.First + 1; shard <= m.Last; shard++ {
		m.storeRoster(shard, spare)
	}
}

func (m *membership) storeRoster(shard int, members []topic.Member) {
	s := m.forWrite(shard)
	s.SetShard(s.Shard().WithRoster(topic.Roster{Group: string(m.group), Members: members}))
}

// seenInSpan returns a function that tells when a consumer has last read the span of a shard, or 0.
func seenInSpan(c *Call, s *keyspace.StreamValue, group []byte) func(consumer string) int64 {
	var head *groups.Group
	for shard := 0; head == nil && c.Level >= feature.Spans && s.Shard() != nil && shard < s.Shard().Number; shard++ {
		if first := s.TopicIndex().Shard(shard); first != nil {
			head = first.Group(group)
		}
	}
	return func(consumer string) int64 {
		if head != nil {
			if id, known := head.Consumer([]byte(consumer)); known {
				return head.SeenTime(id)
			}
		}
		return 0
	}
}

// leaveRoster removes a deleted consumer from the roster of a shard.
func leaveRoster(c *Call, key []byte, s *keyspace.StreamValue, group, consumer []byte) {
	if c.Level < feature.Spans {
		assignmentOf(c, s, s.Group(group), group, consumer).leave(key)
		return
	}
	roster := s.Shard().Roster(group)
	if i, listed := roster.Find(string(consumer)); listed {
		roster.Members = slices.Concat(roster.Members[:i], roster.Members[i+1:])
		s.SetShard(s.Shard().WithRoster(roster))
	}
}

func quietSpanJoin(c *Call) bool {
	m, err := membershipOf(c, c.Args[3], c.Args[4])
	return err != nil || m.joinDue() > c.Now
}

func runSpanJoin(c *Call) error {
	m, err := membershipOf(c, c.Args[3], c.Args[4])
	if err != nil {
		return err
	}
	if c.Applying {
		m.join()
	}
	c.Out = wire.AppendInt(c.Out, announcementInterval(m.policy))
	return nil
}

func runSpanReread(c *Call) error {
	m, err := membershipOf(c, c.Args[3], c.Args[4])
	if err != nil {
		return err
	}
	_, known := m.head().Group(m.group).Consumer(m.consumer)
	for shard := m.First; m.policy.Exclusive && shard <= m.Last; shard++ {
		if g := m.index.Shard(shard).Group(m.group); g != nil && (known || mayHaveStaleRead(g, m.consumer)) {
			m.forWrite(shard).GroupForWrite(m.group).Rules().Reconnected(c.Now)
		}
	}
	seeConsumer(c, m.forWrite(m.First).GroupForWrite(m.group), c.Args[1], m.group, m.consumer)
	c.Out = wire.AppendSimple(c.Out, "OK")
	return nil
}

func announcementInterval(p *groups.Policy) int64 {
	if p.Exclusive {
		return min(announceEvery, p.AckWait/announcementsPerLease/2)
	}
	return announceEvery
}
