package commands

import (
	"cmp"
	"math"
	"slices"

	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/resp/wire"
)

// spanRead is an XREADGROUP for the new entries of a span.
type spanRead struct {
	membership
	o *readOptions

	candidates []uint8 // the shards that may have work, in ascending order
	flows      int
	dueAt      int64 // before this time, the other shards have no work
	unfinished bool
}

func openSpanRead(c *Call) (r spanRead, err error) {
	r.o = new(readOptions)
	if err := r.o.parse(c.Args[2:], true); err != nil {
		return r, err
	}
	r.membership, err = membershipOf(c, r.o.group, r.o.consumer)
	if err != nil {
		return r, err
	}
	return r, r.o.checkTypes(c, r.policy)
}

func quietSpanRead(c *Call) bool {
	r, err := openSpanRead(c)
	if err != nil {
		return true
	}
	if r.joinDue() <= c.Now {
		return false
	}
	r.selectShards()
	return !slices.ContainsFunc(r.candidates, func(shard uint8) bool { return r.hasWork(int(shard)) })
}

func runSpanRead(c *Call) error {
	r, err := openSpanRead(c)
	if err != nil {
		return err
	}
	if c.Applying {
		r.unfinished = r.join()
	} else {
		seeConsumer(c, r.head().Group(r.group), c.Args[1], r.group, r.consumer)
	}
	if !r.unfinished {
		r.selectShards()
	}
	if c.Applying && !c.gaps().stopsSpan(&r) && r.deliver() {
		return nil
	}
	if blockOrReplyNull(c, r.o, r.unfinished) {
		r.schedulePoll()
	}
	return nil
}

// selectShards finds the candidates without visiting any shard.
func (r *spanRead) selectShards() {
	var assignees []string
	if r.policy.Exclusive {
		assignees = r.assignees()
	}
	r.dueAt = math.MaxInt64
	for shard := range r.Each {
		if assignees != nil && assignees[shard] != string(r.consumer) {
			continue
		}
		switch o := &r.state.Outlooks[shard]; {
		case o.DueAt <= r.c.Now || o.Pending && r.o.claim && !r.policy.Queue():
			r.flows += int(o.Flows)
		case o.Unsorted && r.o.types != nil: // even if it is empty, so that it counts its jobs by type without a reader
		case assignees != nil && (r.state.Owners[shard] != assignees[shard] || len(r.consumer) == 0):
		case assignees == nil && shard == r.First: // it has the timers that all shards have
		default:
			r.dueAt = min(r.dueAt, o.DueAt)
			continue
		}
		r.candidates = append(r.candidates, uint8(shard))
	}
}

// peek returns a shard for reading. Its group is nil if the shard has just migrated, and lacks a change.
func (r *spanRead) peek(shard int) groupPosition {
	p := groupPosition{key: r.index.ShardKey(shard), name: r.group, s: r.index.Shard(shard)}
	if p.s.Packed().Packs > 0 {
		p.s, _ = r.c.quietStream(p.key)
	}
	p.g = p.s.Group(r.group)
	return p
}

func (r *spanRead) engineOf(p groupPosition) engine {
	if r.policy.Exclusive {
		return assigneeEngine{}
	}
	return groupEngine(p)
}

func (r *spanRead) hasWork(shard int) bool {
	p := r.peek(shard)
	return p.g != nil && r.engineOf(p).hasWork(r.c, *r.o, p)
}

// deliver appends the reply, unless no shard delivers an entry.
func (r *spanRead) deliver() bool {
	c, start := r.c, len(r.c.Out)
	backlog := topic.Backlog{
		Flows: r.flows, Fair: r.policy.Fair, Exclusive: r.policy.Exclusive,
		Prioritized: r.policy.Prioritized, PriorityBy: r.policy.PriorityBy,
	}
	c.Out = wire.AppendBulk(wire.AppendArray(c.Out, 2), backlog.AppendTo(nil))
	reply := openReadReply(c, r.o)
	old := r.head().Shard().Turn(r.group)
	if turn := r.takeTurns(&reply, old); turn != old && r.flows > 1 {
		s := r.forWrite(r.First)
		s.SetShard(s.Shard().WithTurn(turn))
	}
	if reply.close(c) {
		return true
	}
	c.Out = c.Out[:start]
	return false
}

// takeTurns lets the shards deliver in turn until the reply is full, and returns the next turn. With
// FAIRBY, a turn has the same number of entries for each value. Otherwise it lasts for one read.
func (r *spanRead) takeTurns(reply *readReply, turn topic.Turn) topic.Turn {
	const longestTurn = 1 << 20
	perFlow := min(max(r.o.maxCount/int64(max(r.flows, 1)), 1), longestTurn)
	for queue := r.inOrder(turn); len(queue) > 0; queue = queue[1:] {
		shard, o, room := int(queue[0]), *r.o, reply.budget.count
		if !reply.budget.stream(r.c, r.index.ShardKey(shard), o.limit) {
			break
		}
		if !r.hasWork(shard) {
			continue
		}
		limited := r.policy.Fair && room != unlimited
		if limited {
			o.limit = min(perFlow*int64(r.state.Outlooks[shard].Flows), longestTurn)
		}
		if limited && shard == turn.Shard && turn.Left > 0 {
			o.limit = int64(turn.Left)
		}
		r.deliverFrom(shard, reply, &o)
		turn.Shard, turn.Left = shard+1, 0
		switch left := o.limit - (room - reply.budget.count); {
		case !limited:
		case left == 0:
			queue = append(queue, uint8(shard))
		case reply.budget.count == 0:
			turn.Shard, turn.Left = shard, int(left)
		}
	}
	return turn
}

// hasOwnJobs reports whether other consumers of the group may be unable to take the reader's jobs.
func (r *spanRead) hasOwnJobs() bool { return r.policy.Exclusive || r.o.types != nil }

// inOrder returns the candidates, beginning with the one whose turn it is. With hasOwnJobs, the
// consumers of other jobs move the turn, so a consumer begins where it has not read for longest.
func (r *spanRead) inOrder(turn topic.Turn) []uint8 {
	at, _ := slices.BinarySearch(r.candidates, uint8(turn.Shard))
	queue := slices.Concat(r.candidates[at:], r.candidates[:at])
	if !r.hasOwnJobs() || len(queue) < 2 {
		return queue
	}
	at = 0
	oldest := int64(math.MaxInt64)
	for i, shard := range queue {
		if active := r.activeTime(int(shard)); active < oldest && r.hasWork(int(shard)) {
			at, oldest = i, active
		}
	}
	return slices.Concat(queue[at:], queue[:at])
}

func (r *spanRead) activeTime(shard int) int64 {
	if g := r.index.Shard(shard).Group(r.group); g != nil {
		if id, known := g.Consumer(r.consumer); known {
			return g.ActiveTime(id)
		}
	}
	return -1
}

func (r *spanRead) deliverFrom(shard int, reply *readReply, o *readOptions) {
	c := r.c
	p, _ := positionOf(c, o, r.index.ShardKey(shard), o.ids[0]) // hasWork has found the group
	consumer := p.g.CreateConsumer(r.consumer, c.Now)           // join has published the event
	before := p.g.Tally().Deliveries
	*reply = r.engineOf(p).deliver(c, *o, p, *reply)
	if r.hasOwnJobs() && p.g.Tally().Deliveries > before {
		p.g.SetActive(consumer, c.Now) // also with NOACK, for inOrder
	}
	r.unfinished = r.unfinished || reply.unfinished
}

// schedulePoll makes the blocked read check the span when it may have work by time alone.
func (r *spanRead) schedulePoll() {
	c := r.c
	var list []groupPosition
	for _, shard := range r.candidates {
		if p := r.peek(int(shard)); p.g != nil {
			list = append(list, p)
		}
	}
	waitForPending(c, r.o, list, r.engineOf)
	w, at := c.Wait, min(r.dueAt, r.joinDue())
	w.Addressed = r.policy.NeedsRules() // after a pause, only some shards may have rules
	if r.policy.Exclusive {
		w.Exclusive, w.Member, w.AcceptsReleased = true, string(r.consumer), true
	}
	if away := r.policy.LongestAway(); away > 0 {
		at = min(at, c.Now+away/2)
	}
	if at != math.MaxInt64 {
		w.Claim, w.PollAt = true, min(at, cmp.Or(w.PollAt, at))
	}
}

// prefetchSpanRead prefetches from each shard that may have work, as other reads may move the turn.
func prefetchSpanRead(t *Prefetcher, args [][]byte) {
	o, _ := parseXReadGroup(args[2:])
	first, shards := topic.ParseShardKey(args[1])
	last, _ := topic.ParseShardKey(args[2])
	name := string(o.keys[0])
	var idle *[topic.MaxShards]bool
	var key []byte
	for shard := first; shard <= last; shard++ {
		if idle != nil && idle[shard] {
			continue
		}
		key = topic.Spec{Shards: shards}.AppendShardKey(key[:0], name, shard)
		s := t.stream(key)
		if s.Shard() != nil && idle == nil && t.checks == nil { // replicas may know of different idle shards
			idle = new(s.TopicIndex().KnownIdle(o.group, t.now))
		}
		prefetchForGroup(t, s, &o, o.ids[0])
	}
}
