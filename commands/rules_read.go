package commands

import (
	"math"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/streams"
)

const (
	// levelRules is the feature level of delivery rules.
	levelRules = 4
	// peekBudget limits the entries that an unlogged read examines. If there are more, the read is logged and skips them for good.
	peekBudget = 1024
	// minStepBudget lets every group make progress when many share one budget.
	minStepBudget = 128
)

// stepHost implements groups.Host. Maintenance leaves reply and options nil.
type stepHost struct {
	c       *Call
	q       *queueGroup
	reply   *readReply
	options *readOptions
}

func (h *stepHost) step(budget int) *groups.Step {
	return &groups.Step{Stream: h.q.s.Stream, Host: h, Now: h.c.Now, Began: h.c.LeaderSince, Budget: max(budget, minStepBudget)}
}

// Find implements groups.Host.
func (h *stepHost) Find(id streams.ID) *streams.Cursor { return h.q.find.find(id) }

// Send implements groups.Host.
func (h *stepHost) Send(p groups.Pending, at *streams.Cursor) bool {
	c := h.c
	switch {
	case !h.reply.budget.entry(c):
		return false
	case !h.options.claim:
		c.appendEntry(at)
	case p.Count == 0:
		appendDelivered(c, at, 0, 0)
	default:
		appendDelivered(c, at, p.Idle(c.Now), p.Count)
	}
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

// awaitsRules reports whether a group still delivers as below levelRules. Its next logged read enables its rules.
func awaitsRules(c *Call, g *groups.Group) bool {
	return g.Policy().Ordered && g.Rules() == nil && c.Level >= levelRules
}

// deliverByRules delivers entries to a consumer of a group that has delivery rules.
func deliverByRules(c *Call, r *readReply, o *readOptions, p *groupPosition, consumer groups.ConsumerID) {
	at, rules, before := len(c.Out), p.g.Rules(), *p.g.Tally()
	r.stream(c, p.key)
	h := openHeader(&c.Out, o.limit)
	n := int64(0)
	if !p.g.Policy().Queue() && !rules.Paused(c.Now) {
		n = claimIdle(c, r, p, findClaims(c, o, p, &r.budget), consumer)
	}
	// The host gets copies, so that the originals stay on the stack when no group has rules.
	host := &stepHost{c, newQueueGroup(p.s, p.g, p.key, p.name), new(*r), new(*o)}
	step := host.step(groups.StepBudget - c.Cost)
	budget, owned := step.Budget, p.g.PendingOf(consumer)-int(n)
	n += step.Read(rules, groups.Reader{Consumer: consumer, Limit: o.limit - n, NoAck: o.noAck})
	*r = *host.reply
	c.Cost += budget - step.Budget
	p.unfinished = step.Exhausted()
	if p.g.Tally().Epoch != before.Epoch {
		c.Signal(p.key)
	} else if step.Budget < budget {
		signalGroup(c, string(p.key), string(p.name), p.g) // the step may have released entries for other readers
	}
	if n == 0 {
		r.streams--
		c.Out = c.Out[:at]
		return
	}
	h.close(&c.Out, '*', n)
	if o.noAck {
		retainLater(c, p.s)
	}
	if !o.noAck || p.g.PendingOf(consumer) > owned {
		p.g.SetActive(consumer, c.Now)
	}
}

// anyByRules is anyToRead for a group that has delivery rules.
func anyByRules(c *Call, s *keyspace.StreamValue, g *groups.Group, o *readOptions) bool {
	consumer, _ := g.Consumer(o.consumer)
	step := groups.Step{Stream: s.Stream, Now: c.Now, Began: c.LeaderSince, Budget: peekBudget}
	return step.HasWork(g.Rules(), groups.Reader{Consumer: consumer, NoAck: o.noAck}) ||
		o.claim && !g.Policy().Queue() && !g.Rules().Paused(c.Now) && anyClaim(s, g, o.minIdle, c.Now)
}

// nextByRules returns when a blocked reader of a group that has delivery rules should check it again, or 0 for never.
func nextByRules(c *Call, o *readOptions, p *groupPosition) int64 {
	consumer, _ := p.g.Consumer(o.consumer)
	step := groups.Step{Stream: p.s.Stream, Now: c.Now, Began: c.LeaderSince}
	at := step.NextWork(p.g.Rules(), consumer)
	switch policy := p.g.Policy(); {
	case p.unfinished:
		return atOnce
	case policy.Queue():
		at = min(at, c.Now+policy.AckWait) // see dueAt
	case o.claim && !p.g.Rules().Paused(c.Now):
		return claimableAt(c, o, p)
	case at == math.MaxInt64:
		return 0
	}
	return max(at, atOnce)
}

// atOnce is a poll time that has passed.
const atOnce = 1
