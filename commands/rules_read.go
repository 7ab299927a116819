package commands

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/blocking"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/streams"
)

const (
	// peekBudget limits the entries that an unlogged read examines. If there are more, the read is logged and skips them for good.
	peekBudget = 1024
	// minStepBudget lets every group make progress when many share one budget.
	minStepBudget = 128
)

// Stepwise reports whether the read of a group on a key may take several log entries. It has the same
// concurrency rules as Read.
func (m *Machine) Stepwise(db int, name []byte) bool {
	key, _ := m.state.DB(db).Get(name, m.time)
	s := streamOf(key)
	return s != nil && s.HasRules()
}

// AnyStepwise reports whether Stepwise is true for any key. It is safe for concurrent use.
func (m *Machine) AnyStepwise() bool { return m.hasRules.Load() }

// stepHost implements groups.Host. Maintenance leaves reply and options nil.
type stepHost struct {
	c       *Call
	q       *queueGroup
	reply   *readReply
	options *readOptions
	shard   *shardRead // nil unless sharesFailures
}

func (h *stepHost) step(budget int) *groups.Step {
	return &groups.Step{
		Stream: h.q.s.Stream, Host: h, Now: h.c.Now, Began: h.c.LeaderSince, Budget: max(budget, minStepBudget),
		Parks: h.c.Level >= feature.ParkedJobs, Records: h.c.Level >= feature.JobRecords, Attempts: h.c.Level >= feature.Attempts,
		MaxValues: maxValuesOf(h.c, h.q.s), Starts: h.c.Level >= feature.JobTypes,
		DropsAborted: h.c.Level >= feature.LostJobs, DropsDeleted: h.c.Level >= feature.DeletedLag,
		MaxBacklog: maxBacklogOf(h.c), StrictPriorities: h.c.Level < feature.ClampedPriorities,
	}
}

// Find implements groups.Host.
func (h *stepHost) Find(id streams.ID) *streams.Cursor { return h.q.find.find(id) }

// Send implements groups.Host.
func (h *stepHost) Send(p groups.Pending, at *streams.Cursor) bool {
	c := h.c
	switch {
	case !h.shard.admits(p), !h.reply.budget.entry(c):
		return false
	case !h.options.claim:
		c.appendEntry(at)
	case p.Count == 0:
		appendDelivered(c, at, 0, 0)
	default:
		appendDelivered(c, at, p.Idle(c.Now), p.Count)
	}
	h.shard.add(p)
	countDeliveries(c, h.q.Group, p.Count, 1)
	if p.Count > 0 {
		c.redelivered++
	}
	return true
}

// DeadLetter implements groups.Host.
func (h *stepHost) DeadLetter(p groups.Pending, expired bool) (kib int) {
	before := h.q.skipped
	deadLetterEntry(h.c, h.q, p, release{count: p.Count, expired: expired})
	return h.q.skipped - before - 1
}

// rulesEngine serves a group that has delivery rules.
type rulesEngine struct{}

func (rulesEngine) deliver(c *Call, o readOptions, p groupPosition, r readReply) readReply {
	consumer := seeConsumer(c, p.g, p.key, o.group, o.consumer)
	if awaitsUpgrade(c, p.g) {
		enableRules(c, p.g)
		rulesChanged(c, p.key, p.s)
	}
	if o.awaitsSorting(p.g) {
		enableRules(c, p.g).SortByType()
		rulesChanged(c, p.key, p.s)
		if p.s.Packed().Packs > 0 { // the leader loads cold entries for the next step
			r.unfinished = true
			return r
		}
	}

	at, rules, before := len(c.Out), p.g.Rules(), *p.g.Tally()
	r.stream(c, p.key)
	h := openHeader(&c.Out, o.limit)
	n := int64(0)
	if !p.g.Policy().Queue() && !rules.Paused(c.Now) {
		n = claimIdle(c, &r, &p, findClaims(c, &o, &p, &r.budget), consumer)
	}
	host := &stepHost{c: c, q: newQueueGroup(p.s, p.g, p.key, p.name), reply: &r, options: &o, shard: newShardRead(c, &p, &r)}
	step := host.step(groups.StepBudget - c.Cost)
	step.Types = o.types
	budget, owned := step.Budget, p.g.PendingOf(consumer)-int(n)
	n += step.Read(rules, groups.Reader{Consumer: consumer, Limit: o.limit - n, NoAck: o.noAck})
	c.Cost += budget - step.Budget
	r.unfinished = r.unfinished || step.Exhausted()
	if p.g.Tally().Epoch != before.Epoch && p.s.Shard() == nil { // no other reader waits for an assigned shard
		c.Signal(p.key)
	} else if step.Budget < budget || (o.noAck && n > 0 && groups.SortsByType(p.g)) {
		signalGroup(c, string(p.key), string(p.name), p.g) // the step may have released entries for other readers
	}
	if n == 0 {
		r.streams--
		c.Out = c.Out[:at]
	} else {
		h.close(&c.Out, '*', n)
	}
	if n > 0 && o.noAck {
		retainLater(c, p.s)
	}
	if n > 0 && (!o.noAck || p.g.PendingOf(consumer) > owned) {
		p.g.SetActive(consumer, c.Now)
	}
	host.shard.finish(c, &r)
	return r
}

func (rulesEngine) hasWork(c *Call, o readOptions, p groupPosition) bool {
	consumer, _ := p.g.Consumer(o.consumer)
	step := groups.Step{Stream: p.s.Stream, Now: c.Now, Began: c.LeaderSince, Budget: peekBudget, MaxBacklog: maxBacklogOf(c), Types: o.types}
	return o.awaitsSorting(p.g) || step.HasWork(p.g.Rules(), groups.Reader{Consumer: consumer, NoAck: o.noAck}) ||
		o.claim && !p.g.Policy().Queue() && !p.g.Rules().Paused(c.Now) && anyClaim(p.s, p.g, o.minIdle, c.Now)
}

func (rulesEngine) nextWork(c *Call, o readOptions, p groupPosition) int64 {
	consumer, _ := p.g.Consumer(o.consumer)
	step := groups.Step{Stream: p.s.Stream, Now: c.Now, Began: c.LeaderSince}
	at := step.NextWork(p.g.Rules(), consumer)
	switch policy := p.g.Policy(); {
	case policy.Queue():
		at = min(at, c.Now+policy.AckWait) // as in queueEngine
	case o.claim && !p.g.Rules().Paused(c.Now):
		return plainEngine{}.nextWork(c, o, p)
	case at == math.MaxInt64:
		return 0
	}
	return max(at, atOnce)
}

// skipTogether lets the filtered groups that have the same position share one scan, so that its cost does not grow with their number.
// budget is that of one group. It returns the groups whose budget it has used up. Sets of groups are independent of each other, so the
// order of the maps does not matter.
func skipTogether(s *keyspace.StreamValue, now int64, budget int) (exhausted map[string]*groups.Rules) {
	if len(s.RuleIndex().All) < 2 {
		return nil
	}
	sets := map[streams.ID]map[string]*groups.Rules{}
	for _, name := range s.RuleIndex().All {
		g := s.GroupForWrite([]byte(name))
		if !g.Rules().MaySkip(now) || g.LastID().Less(s.LastPacked()) {
			continue
		}
		if sets[g.LastID()] == nil {
			sets[g.LastID()] = map[string]*groups.Rules{}
		}
		sets[g.LastID()][name] = g.Rules()
	}
	exhausted = map[string]*groups.Rules{}
	for position, set := range sets {
		if from, more := position.Next(); more && len(set) > 1 && !skipSet(s, from, set, budget*len(set)) {
			maps.Copy(exhausted, set)
		}
	}
	return exhausted
}

// skipSet advances each group to its next match, and removes it from the set. It returns false if the budget ends before the stream.
func skipSet(s *keyspace.StreamValue, from streams.ID, set map[string]*groups.Rules, budget int) (finished bool) {
	const costPerEntry, bytesPerCost = 4, 32
	var fields [][]byte
	var first, last streams.ID
	n := 0
	for cur := s.Range(from, streams.MaxID); budget > 0 && len(set) > 0 && cur.Next(); n++ {
		fields = cur.AppendFields(fields[:0])
		compared := s.RuleIndex().Filters.EachMatch(fields, func(name string) {
			if rules := set[name]; rules != nil {
				rules.Skip(s.Stream, first, last, n)
				delete(set, name)
			}
		})
		budget -= costPerEntry + compared/bytesPerCost
		first, last = cmp.Or(first, cur.ID()), cur.ID()
	}
	for _, rules := range set {
		rules.Skip(s.Stream, first, last, n)
	}
	return budget > 0
}

// A new entry does not wake the blocked readers of all groups. Those of a group with delivery rules are addressed separately, and only if
// the entry passes the group's filter. Readers with TYPES wake only for those.

// readersOf selects the blocked readers that a group with delivery rules can serve.
func readersOf(name string, g *groups.Group) blocking.Scope {
	return blocking.AddressedTo(blocking.Address{Group: name, Exclusive: g.Policy().Exclusive, Consumer: g.Name(g.Rules().Owner())})
}

// signalScope is like Call.Signal for some of the waiters.
func signalScope(c *Call, key string, scope blocking.Scope) {
	if c.effects == nil {
		return
	}
	const recent = 8 // a pipeline repeats the same few signals
	signal, ready := blocking.Signal{Key: blocking.Key{DB: c.DBIndex, Name: key}, Scope: scope}, c.effects.Ready
	if !slices.Contains(ready[max(len(ready)-recent, 0):], signal) {
		c.effects.Ready = append(ready, signal)
	}
}

// signalGroup wakes the blocked readers of one group with delivery rules.
func signalGroup(c *Call, key, name string, g *groups.Group) {
	signalScope(c, key, blocking.Unaddressed()) // readers of several streams may have no address
	signalScope(c, key, readersOf(name, g))
}

// signalEntry wakes the blocked readers for a new entry of a stream that has delivery rules.
func signalEntry(c *Call, k *keyspace.Key, s *keyspace.StreamValue, fields [][]byte) {
	jobType := typeToSignal(s, fields)
	signalScope(c, k.Name(), blocking.Unaddressed().ForType(jobType))
	s.RuleIndex().Filters.EachMatch(fields, func(name string) {
		signalScope(c, k.Name(), readersOf(name, s.Group([]byte(name))).ForType(jobType))
	})
}

// typeToSignal returns the type of a new entry, if a group of the stream may have readers with TYPES.
func typeToSignal(s *keyspace.StreamValue, fields [][]byte) string {
	if !s.RuleIndex().ByType {
		return ""
	}
	return string(groups.TypeOf(fields))
}

// appendRuleWakes appends a copy of wake for each group with delivery rules that can probably deliver a new entry at
// once, and one for the other waiters.
func appendRuleWakes(to []blocking.Wake, wake blocking.Wake, s *keyspace.StreamValue, fields [][]byte, now int64) []blocking.Wake {
	jobType := typeToSignal(s, fields)
	s.RuleIndex().Filters.EachMatch(fields, func(name string) {
		if g := s.Group([]byte(name)); g.Rules().Allowance(now) > 0 {
			wake.Scope = readersOf(name, g).ForType(jobType)
			to = append(to, wake)
		}
	})

	wake.Scope = blocking.Unaddressed().ForType(jobType)
	return append(to, wake)
}
