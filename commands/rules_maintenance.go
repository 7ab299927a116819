package commands

import (
	"math"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/streams"
)

const (
	// rulesEvery is the interval, in ms, at which the groups of a stream that changes skip, sort and expire entries without a reader.
	rulesEvery = 500
	// rulesAfterError replaces rulesEvery for an idle stream whose cold entries or dead-letter stream are unusable.
	rulesAfterError = 10_000
	// keepUpEvery is after how many new entries XADD itself sorts them into sub-queues.
	keepUpEvery = 256
	// longestCold is the longest step whose cold entries the leader can load before it logs the step.
	longestCold = 2 * NormalSteps
)

// nextRulesTick rounds a time up, so that one log entry serves many streams.
func nextRulesTick(after int64) int64 {
	return min(after, math.MaxInt64-rulesEvery)/rulesEvery*rulesEvery + rulesEvery
}

// rulesChanged is called after a group has gained, changed or lost delivery rules.
func rulesChanged(c *Call, key []byte, s *keyspace.StreamValue) {
	s.RulesChanged()
	s.RequestMaintenance(c.Now)
	c.Signal(key)
}

// groupRulesChanged is like rulesChanged for one group. Maintenance visits all groups, so the many
// shards of a topic defer it unless jobs depend on it.
func groupRulesChanged(c *Call, key []byte, s *keyspace.StreamValue, g *groups.Group) {
	s.RulesChangedIn(g)
	switch {
	case !s.InTopic() || g.Len() > 0:
		s.RequestMaintenance(c.Now)
	case s.Len() > 0:
		s.RequestMaintenance(nextRulesTick(c.Now))
	}
	c.Signal(key)
}

// rulesBudget returns the budget for the delivery rules of one among several streams.
func rulesBudget(s *keyspace.StreamValue, level uint32, length StepLength, among int) int {
	if level < feature.BoundedSteps {
		return 2 * groups.StepBudget / among
	}
	switch {
	case length == markedShort:
		length = ShortSteps
	case length == unmarked:
		length = NormalSteps
	case length == markedLong:
		length = longestCold
	case length > longestCold && s.Packed().Blocks > 0:
		length, among = longestCold, min(among, maxMaintained)
	}
	return max(length, ShortSteps).limit(groups.StepBudget/2) / among
}

// groupBudget divides the budget of a stream among its groups.
func groupBudget(s *keyspace.StreamValue, budget int) int {
	return max(budget/len(s.RuleIndex().All), minStepBudget)
}

// maintainRules runs a step for each group that has delivery rules. It returns when to run again, or 0 for never.
func maintainRules(c *Call, key []byte, s *keyspace.StreamValue, t *streamMaintenance) (next int64) {
	budget := rulesBudget(s, c.Level, t.length, t.streams)
	switch {
	case upgradeGroups(c, key, s):
		return c.Now // the leader loads cold entries for the next step
	case !s.HasRules():
		return 0
	case t.unreadable, rulesMeetLoss(c, s, budget):
		return c.Now + rulesAfterError
	}
	next = math.MaxInt64
	budget = groupBudget(s, budget)
	dropped, expiring := false, false
	exhausted := skipTogether(s, c.Now, budget)
	for _, name := range s.RuleIndex().All {
		if exhausted[name] != nil {
			next = c.Now
			continue
		}
		g := s.GroupForWrite([]byte(name))
		host := stepHost{c: c, q: newQueueGroup(s, g, key, []byte(name))}
		step := host.step(budget)
		step.KeepExpired = cannotDeadLetter(c, key, s, g)
		if step.KeepExpired {
			next = min(next, c.Now+rulesAfterError)
		}
		if step.KeepExpired && g.AwaitsDeadLetters() && s.Shard() != nil {
			next = min(next, c.Now+deadLetterTopicLater) // the cluster creates a missing dead-letter topic
		}
		expired := g.Tally().Expired
		next = min(next, step.Maintain(g.Rules()))
		expiring = expiring || g.Tally().Expired > expired
		if g.Rules().AwaitsMemory(s.Stream, step.MaxBacklog) {
			next = min(next, c.Now+scarceRetry)
		}
		if step.Budget < budget && g.Policy().Queue() {
			signalGroup(c, string(key), name, g)
		}
		g.See(min(g.Rules().PausedUntil(), c.Now)) // a pause does not count toward GROUPIDLE
		dropped = g.Rules().DropIfUnused(c.Now) || dropped
	}
	if dropped {
		rulesChanged(c, key, s)
	}
	switch {
	case next == math.MaxInt64:
		return 0
	case next <= c.Now && expiring:
		return c.Now
	case next <= c.Now:
		return t.afterPause(c)
	}
	return nextRulesTick(next - 1)
}

// cannotDeadLetter reports whether the dead-letter key for expired or parked entries is unusable. Each
// attempt would then leave a delayed entry, which only a read moves.
func cannotDeadLetter(c *Call, key []byte, s *keyspace.StreamValue, g *groups.Group) bool {
	p := g.Policy()
	if p.Expire == 0 && !g.AwaitsDeadLetters() || s.Len() == 0 {
		return false
	}
	err := keyspace.ErrWrongType
	if k, _ := c.DB.Get(DeadLetterKey(s, p), c.Now); k == nil || k.Kind() == keyspace.StreamKind {
		err = matchDeadLetters(s, streamOf(k), p)
	}
	if err != nil {
		c.deadLetterFailure = &deadLetterFailure{stream: string(key), deadKey: p.DeadLetters, why: err}
	}
	return err != nil
}

// keepUp sorts the latest entries into sub-queues. The lookahead thus keeps up with any rate of XADD.
func keepUp(c *Call, s *keyspace.StreamValue) {
	if s.EntriesAdded()%keepUpEvery != 0 {
		return
	}
	for _, name := range s.RuleIndex().Sorting {
		step := groups.Step{
			Stream: s.Stream, Now: c.Now, Budget: groups.StepBudget / 8, MaxValues: maxValuesOf(c, s), MaxBacklog: maxBacklogOf(c),
			StrictPriorities: c.Level < feature.ClampedPriorities,
		}
		step.KeepUp(s.GroupForWrite([]byte(name)).Rules())
	}
}

// deleteFromStream deletes an entry from a stream and from the sub-queues of its groups, so that their lag stays exact.
func deleteFromStream(c *Call, s *keyspace.StreamValue, id streams.ID) bool {
	deleted := s.Delete(id)
	s.JobsChanged(id, id)
	if deleted {
		forgetDeleted(c, s, id, id)
		dropParked(c, s, id, id)
	}
	return deleted
}

// forgetDeleted removes a range of deleted entries from the lookahead of each group. A group can have
// one without sub-queues, after its rules have changed.
func forgetDeleted(c *Call, s *keyspace.StreamValue, from, to streams.ID) {
	if !s.HasRules() {
		return
	}
	names := s.RuleIndex().All
	if c.Level < feature.DeletedLag {
		names = s.RuleIndex().Sorting
	}
	for _, name := range names {
		g := s.Group([]byte(name))
		queued, typed := g.Rules().Queued(from, to), g.Rules().Typed(from, to)
		if len(queued)+len(typed) == 0 {
			continue
		}

		g = s.GroupForWrite([]byte(name))
		for _, id := range queued {
			g.Rules().Forget(id)
		}
		for _, id := range typed {
			g.Rules().ForgetType(id)
		}
		if groups.SortsByType(g) { // the next job of a value may be for other readers
			signalGroup(c, s.KeyName(), name, g)
		}
	}
}
