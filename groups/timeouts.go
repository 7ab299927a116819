package groups

import "github.com/millrace-io/millrace/streams"

// timeouts tracks the deliveries that have outlasted AckWait. It is immutable, and only for
// monitoring: it is not part of the replicated state, and snapshots omit it.
//
// All entries that are in flight together count as one round, so that a single crashed consumer is
// not mistaken for an AckWait that is too short.
type timeouts struct {
	rounds    int
	at        int64 // when the last round began, in Unix ms
	ackWait   int64
	recurring bool
}

const (
	// recurringRounds is the number of rounds from which timeouts are reported. One fewer is enough
	// if a redelivery times out.
	recurringRounds = 3
	// How long a round is counted and reported, in ms beyond twice AckWait.
	timeoutCounted  = 3_600_000
	timeoutReported = 60_000
)

func (g *Group) outlasts(p Pending, now int64) bool {
	return p.Owner != NoOwner && g.policy.Queue() && p.Idle(now) >= g.policy.AckWait && !g.Aborted(p.ID)
}

func (st *Step) noteTimeout(p Pending) {
	st.g.NoteTimeout(p, st.Now)
	if st.Records {
		st.recordTimeout(p)
	}
}

func (st *Step) recordTimeout(p Pending) {
	if st.g.RecordTimeout(p, st.Now) && st.Attempts {
		RecordUnansweredAttempt(st.g, p, st.Now)
	}
}

// recordTimeouts calls RecordTimeout for all entries of a consumer.
func (st *Step) recordTimeouts(consumer ConsumerID) {
	if st.Records {
		st.g.AscendOwner(consumer, streams.MinID, func(p Pending) bool {
			st.recordTimeout(p)
			return true
		})
	}
}

// NoteTimeout records a timeout if an entry has been in flight for AckWait. It is called before the
// entry is taken from its consumer.
func (g *Group) NoteTimeout(p Pending, now int64) {
	if !g.outlasts(p, now) {
		return
	}
	rounds := 1
	if now < g.afterTimeout(timeoutCounted) {
		if p.Time < g.timeouts.at {
			return
		}
		rounds += g.timeouts.rounds
	}
	recurring := rounds >= recurringRounds || rounds > 1 && p.Count > 1
	g.timeouts = &timeouts{rounds: rounds, at: now, ackWait: g.policy.AckWait, recurring: recurring}
}

// TimesOutUntil returns the time, in Unix ms, before which the group counts as one whose entries keep
// outlasting AckWait. It may differ between replicas.
func (g *Group) TimesOutUntil() int64 {
	if g.timeouts == nil || !g.timeouts.recurring {
		return 0
	}
	return g.afterTimeout(timeoutReported)
}

// afterTimeout returns when the last round lapses, or 0 if there was none with the current AckWait.
func (g *Group) afterTimeout(ms int64) int64 {
	t := g.timeouts
	if t == nil || t.ackWait != g.Policy().AckWait {
		return 0
	}
	return t.at + 2*t.ackWait + ms
}
