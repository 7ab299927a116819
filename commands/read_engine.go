package commands

// An engine serves the reads for new entries of one kind of group. Its methods must agree, or a reader
// blocks beside a job, or polls without a pause. TestEnginesAgreeWithThemselves checks that.
//
// The arguments are values, because pointers would move them to the heap.
type engine interface {
	// deliver runs a logged read, and returns the extended reply. A command may name the same stream twice.
	deliver(*Call, readOptions, groupPosition, readReply) readReply
	// hasWork reports whether deliver would return an entry, or change anything else that must be logged.
	hasWork(*Call, readOptions, groupPosition) bool
	// nextWork returns when hasWork may become true by time alone, or 0 for never.
	nextWork(*Call, readOptions, groupPosition) int64
}

// atOnce is a poll time that has passed.
const atOnce = 1

// engineOf returns the engine for an XREADGROUP. A spanRead has its own choice.
func engineOf(p groupPosition) engine {
	if isAssigned(p.s, p.g) {
		return rosterEngine{}
	}
	return groupEngine(p)
}

// groupEngine returns the engine that a group's settings select, regardless of the assignment of shards.
func groupEngine(p groupPosition) engine {
	switch {
	case p.g.Rules() != nil:
		return rulesEngine{}
	case p.g.Policy().Queue():
		return queueEngine{}
	}
	return plainEngine{}
}

// waitForPending makes a blocked XREADGROUP also wake up for pending entries: with CLAIM, for entries that have been idle long enough,
// and in a work queue, for entries that are due for redelivery. The caller has checked that there are none yet.
func waitForPending(c *Call, o *readOptions, list []groupPosition, choose func(groupPosition) engine) {
	w := c.Wait
	w.Addressed = true
	for _, p := range list {
		exclusive := p.g.Policy().Exclusive
		w.Addressed = w.Addressed && p.g.Rules() != nil && exclusive == list[0].g.Policy().Exclusive
		if exclusive {
			w.Exclusive, w.Member = true, string(o.consumer)
		}
		if groupEngine(p) == (plainEngine{}) && !o.claim && p.g.Policy().LongestAway() == 0 {
			continue
		}
		// An unowned entry counts as idle since the Unix epoch.
		w.AcceptsReleased = w.AcceptsReleased || p.g.Policy().Queue() || o.claim && o.minIdle <= c.Now
		at := choose(p).nextWork(c, *o, p)
		if idleTimeout := p.g.Policy().LongestAway(); idleTimeout > 0 {
			// A blocked consumer polls within half of the idle timeout. Each poll counts as activity, so the consumer is not deleted
			// as idle.
			w.Member = string(o.consumer)
			if seen := c.Now + idleTimeout/2; at == 0 || seen < at {
				at = seen
			}
		}
		w.Claim, w.MinIdle = true, o.minIdle
		// at is negative on overflow, in which case the entry never becomes idle enough.
		if at > 0 && (w.PollAt == 0 || at < w.PollAt) {
			w.PollAt = at
		}
	}
}
