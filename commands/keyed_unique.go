package commands

import (
	"math"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/keyed"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/streams"
)

// With UNIQUEBY, an open job absorbs later entries of its key. Deliveries do not change the index: a
// job counts as open only if no group has reached it, and maintenance frees the others. So whatever
// can move a group back, or raise a limit of age, must close jobs first.

// newJob is an entry that is about to be added. The zero value never becomes an open job.
type newJob struct {
	key   keyed.Key
	opens bool
}

// checkUnique returns the open job that absorbs an entry, and counts the duplicate. Otherwise the ID
// is 0-0, and the entry is added as job. s may be nil.
func checkUnique(c *Call, name []byte, s *keyspace.StreamValue, fields [][]byte) (open streams.ID, job newJob) {
	if s == nil || s.Index() == nil || !s.Index().Unique {
		return open, job
	}
	x := s.Index()
	if _, foreign := s.FiltersBesides(x.UniqueBy); foreign {
		return open, job // the group may accept this entry, and reject the open job
	}
	if isClientDeadLetter(fields) {
		return open, job
	}
	job.key, job.opens = x.KeyOf(fields, c.Level)
	if !job.opens {
		return open, job
	}
	id, _ := x.Latest(job.key)
	if id.IsZero() || !isOpen(c, s, id, fields) || c.gaps().overfills(c, name) {
		return open, job
	}
	x.CountDuplicate()
	return id, job
}

// isClientDeadLetter reports whether an entry is a dead letter that a client adds itself, as the Go
// library does. The client then acknowledges the job, so an absorbed dead letter would be lost.
func isClientDeadLetter(fields [][]byte) bool {
	for i := 0; i < len(fields); i += 2 {
		if string(fields[i]) == "dead-id" {
			return true
		}
	}
	return false
}

// isOpen reports whether an indexed job is still to be delivered to each group that accepts an entry
// with its key.
func isOpen(c *Call, s *keyspace.StreamValue, id streams.ID, fields [][]byte) bool {
	open := tooOldUpTo(s, c.Now).Less(id) && !s.Lost(id, streams.PackEntries)
	s.EachGroup(func(name string, g *groups.Group) bool {
		open = open && (!g.Reached(id) || !s.FilterOf(name).Matches(fields))
		return open
	})
	return open
}

// tooOldUpTo returns the ID up to which jobs have used half of their time to live, or 0-0.
func tooOldUpTo(s *keyspace.StreamValue, now int64) streams.ID {
	limit := int64(math.MaxInt64)
	if r := s.Retention(); r.MaxAge >= 0 && !r.Acked {
		limit = r.MaxAge
	}
	s.EachGroup(func(_ string, g *groups.Group) bool {
		if expire := g.Policy().Expire; expire > 0 {
			limit = min(limit, expire)
		}
		return true
	})
	if now < limit/2 {
		return streams.ID{}
	}
	return streams.ID{Ms: uint64(now - limit/2), Seq: math.MaxUint64}
}

// closeOldJobs must be called before MAXAGE, ACKED or EXPIRE changes.
func closeOldJobs(c *Call, s *keyspace.StreamValue) {
	if x := s.Index(); x != nil && x.Unique {
		s.CloseJobs(tooOldUpTo(s, c.Now))
	}
}

// closeJobsForPolicy must be called before the policy of a group changes.
func closeJobsForPolicy(c *Call, s *keyspace.StreamValue, g *groups.Group, next *groups.Policy) {
	closeOldJobs(c, s)
	if was := g.Policy(); was.Filter != next.Filter {
		s.CloseJobs(streams.MaxID)
	} else if last, pending := g.MaxPending(); pending && was.Queue() && !next.Queue() {
		s.CloseJobs(last) // released jobs become new ones again
	}
}

// closeJob closes a job that a group receives out of order: by a redrive, or with FORCE.
func closeJob(s *keyspace.StreamValue, id streams.ID) {
	if x := s.Index(); x != nil && x.Unique {
		x.Remove(id)
	}
}

// freeClosedJobs removes the jobs that are no longer open from the index. It returns when to run
// again, or 0.
func freeClosedJobs(c *Call, s *keyspace.StreamValue, step *keyed.Step) (next int64) {
	closeOldJobs(c, s)
	s.EachGroup(func(_ string, g *groups.Group) bool {
		if g.Policy().Filter == "" {
			s.CloseJobs(g.LastID())
		}
		return true
	})
	step.Need = func(id streams.ID) (keyed.Need, string) { return needOfJob(s, id), "" }
	return s.Index().CloseJobs(step)
}

// needOfJob is like isOpen, without the job's fields. A group with a filter may have skipped a job
// that is open for the others.
func needOfJob(s *keyspace.StreamValue, id streams.ID) keyed.Need {
	given, ahead, passed := false, false, 0
	s.EachGroup(func(_ string, g *groups.Group) bool {
		if g.Reached(id) {
			_, pending := g.Get(id)
			given = pending || g.Policy().Filter == ""
			passed++
		}
		ahead = ahead || g.Rules().Examined(id)
		return !given
	})
	switch {
	case given, passed > 0 && passed == s.NumGroups():
		return keyed.Unneeded
	case ahead, passed > 0:
		return keyed.Needed
	}
	return keyed.NeededFromHere
}
