package commands

import (
	"cmp"
	"strings"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/clip"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/streams"
)

// The errors of attempts for which no worker has sent one. They are part of the replicated state.
const (
	errorWithoutText = "failed without an error message"
	errorAbandoned   = "abandoned: the consumer was deleted or restarted, or the job was claimed"
	errorExpired     = "expired: not finished within EXPIRE"
)

// maxExpiredRecords is how many records of jobs one log entry drops, across all maintained streams.
const maxExpiredRecords = 8192

// recordFailure records the error of a job that a consumer releases.
func recordFailure(c *Call, g *groups.Group, p groups.Pending, r release) {
	if c.Level < feature.JobRecords || (r.mode == nackSilent && r.text == "") {
		return
	}
	text := cmp.Or(strings.Clone(clip.Text(r.text, maxDeadError)), errorWithoutText)
	g.RecordError(p.ID, text)
	if c.Level >= feature.Attempts && r.mode != nackSilent {
		groups.RecordAttempt(g, p, c.Now, text)
	}
}

// recordUnanswered records the error of a job in flight whose attempt ends without a report from its consumer.
func recordUnanswered(c *Call, g *groups.Group, p groups.Pending) {
	if p.Owner == groups.NoOwner || c.Level < feature.JobRecords || !g.Policy().Queue() {
		return
	}
	if !g.RecordTimeout(p, c.Now) {
		g.RecordError(p.ID, errorAbandoned)
	}
	if c.Level >= feature.Attempts {
		groups.RecordUnansweredAttempt(g, p, c.Now)
	}
}

// releaseDeletedConsumer releases the jobs of a consumer, and calls recordUnanswered for those whose attempts count.
func releaseDeletedConsumer(c *Call, s *keyspace.StreamValue, g *groups.Group, consumer groups.ConsumerID) (released int) {
	released = g.PendingOf(consumer)
	follows := g.Rules().Followers(consumer)
	if first, exclusive := g.Rules().FirstInFlight(consumer); exclusive && c.Level >= feature.EndedAttempts {
		g.Rules().AbandonRead(first) // this leaves the jobs that were delivered before ORDERBY was set
		follows = func(streams.ID) bool { return false }
	}
	each := func(fn func(groups.Pending)) {
		g.AscendOwner(consumer, streams.MinID, func(p groups.Pending) bool {
			if !follows(p.ID) && !g.Aborted(p.ID) {
				fn(p)
			}
			return true
		})
	}
	// The records of the first jobs may not fit beside those of the last. They are then not built at all.
	surplus := 0
	if kept := groups.MaxErrorsKept(g, s.Shards()); released > kept && c.Level >= feature.JobRecords {
		surplus = -kept
		each(func(groups.Pending) { surplus++ })
	}
	each(func(p groups.Pending) {
		if surplus > 0 {
			groups.DropDetail(g, p.ID)
			surplus--
		} else {
			recordUnanswered(c, g, p)
		}
	})
	g.ReleaseConsumer(consumer)
	return released
}

// expireRecords enforces HISTORY and HISTORYBYTES for the groups of a stream, and schedules the next pass.
func expireRecords(c *Call, s *keyspace.StreamValue, t *streamMaintenance) {
	s.EachGroup(func(name string, g *groups.Group) bool {
		at := g.NextRecordExpiry(s.RecordLimits())
		if at != 0 && at <= c.Now {
			g = s.GroupForWrite([]byte(name))
			t.records -= g.ExpireRecords(c.Now, s.RecordLimits(), t.records)
			at = g.NextRecordExpiry(s.RecordLimits())
		}
		switch {
		case at > c.Now:
			s.RequestMaintenance(max(at, c.Now+retainEvery))
		case at != 0:
			s.RequestMaintenance(c.Now)
		}
		return true
	})
}
