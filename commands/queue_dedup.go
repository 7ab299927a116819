package commands

import (
	"slices"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/idmp"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/streams"
)

// When a schedule with DEDUP adds its job, its name becomes an idempotent ID of scheduleProducer. So
// it has the window, the limit and the snapshot format of XADD's IDMP.

const scheduleProducer = "xq.schedule"

func pairOfName(name string) idmp.Pair {
	return idmp.NewPair([]byte(scheduleProducer), []byte(name))
}

// recentJob returns the job that a schedule with DEDUP has added within the deduplication window.
func recentJob(c *Call, s *keyspace.StreamValue, name string) (streams.ID, bool) {
	id, ok := s.Producers().Find(pairOfName(name), c.Now)
	return id, ok && !id.IsZero()
}

// freeName ends the deduplication window of a name, by replacing its record with an expired one.
func freeName(c *Call, s *keyspace.StreamValue, name string) {
	if _, ok := recentJob(c, s, name); ok {
		s.Record(pairOfName(name), streams.ID{}, 0)
	}
}

// freeNameOfJob lets DEDUP add a job again that was canceled.
func freeNameOfJob(c *Call, s *keyspace.StreamValue, id streams.ID) {
	if name, ok := s.Names().Of(id); ok && c.Level >= feature.ScheduleDedup {
		if recent, _ := recentJob(c, s, name); recent == id {
			freeName(c, s, name)
		}
	}
}

// freeNameOfDeleted is freeNameOfJob for XDEL, which cancels a job only if no group has received it.
func freeNameOfDeleted(c *Call, s *keyspace.StreamValue, id streams.ID) {
	if !s.Names().Has(id) {
		return
	}
	received := false
	s.EachGroup(func(_ string, g *groups.Group) bool {
		received = !g.LastID().Less(id) || g.Rules().Done(id)
		return !received
	})
	if !received {
		freeNameOfJob(c, s, id)
	}
}

// isDuplicate reports whether DEDUP finds an earlier job. The job of EXCEPT and a canceled one never count.
func (o *scheduleOptions) isDuplicate(c *Call, s *keyspace.StreamValue) bool {
	if id, ok := recentJob(c, s, o.Name); ok {
		return id != o.except
	}
	return o.once && slices.ContainsFunc(namedJobs(c, s, o.Name), func(j groups.Job) bool {
		return j.State != groups.JobCancelled && j.ID != o.except
	})
}
