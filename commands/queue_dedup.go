package commands

import (
	"encoding/binary"
	"slices"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/idmp"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/state/scheduled"
	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/resp/wire"
	"github.com/millrace-io/millrace/streams"
	"github.com/zeebo/xxh3"
)

// When a schedule with DEDUP adds its job, its name becomes an idempotent ID of scheduleProducer. So
// it has the window, the limit and the snapshot format of XADD's IDMP.

const (
	scheduleProducer = "xq.schedule"
	// fieldsProducer has a second ID for the same job, which includes a hash of its fields. The entry itself
	// may be deleted long before the window ends.
	fieldsProducer = "xq.schedule.fields"
)

func pairOfName(name string) idmp.Pair {
	return idmp.NewPair([]byte(scheduleProducer), []byte(name))
}

// pairOfFields depends neither on the order of the fields, nor on the trace context of the caller.
func pairOfFields(e *scheduled.Entry) idmp.Pair {
	var sum uint64
	for field := range slices.Chunk(e.Fields, 2) {
		if name := string(field[0]); name != "traceparent" && name != "tracestate" {
			sum += xxh3.HashSeed(field[1], xxh3.Hash(field[0]))
		}
	}
	return idmp.NewPair([]byte(fieldsProducer), binary.BigEndian.AppendUint64([]byte(e.Name), sum))
}

// recordDedup begins the deduplication window of a schedule that has added its job.
func recordDedup(c *Call, s *keyspace.StreamValue, e *scheduled.Entry, id streams.ID) {
	recordProducer(c, s, pairOfName(e.Name), id)
	if c.Level >= feature.DistinctJobs {
		recordProducer(c, s, pairOfFields(e), id)
	}
}

// repeats reports whether an add is the same as the one that has added a recent job. If it has other fields,
// it is probably the job's next round.
func (o *scheduleOptions) repeats(c *Call, s *keyspace.StreamValue, recent streams.ID) bool {
	if o.once || c.Level < feature.DistinctJobs {
		return true
	}
	id, ok := s.Producers().Find(pairOfFields(&o.Entry), c.Now)
	return ok && id == recent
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
		return id != o.except && o.repeats(c, s, id)
	}
	return o.once && slices.ContainsFunc(namedJobs(c, s, o.Name), func(j groups.Job) bool {
		return j.State != groups.JobCancelled && j.ID != o.except
	})
}

// On a topic, a successor can have another KEY value. The router then sends XQ.SCHEDULE to the shard
// of EXCEPT first, which frees the name. Otherwise that shard would drop a later job of the chain.

// ParsePredecessor returns the ID of EXCEPT, if XQ.SCHEDULE is valid and has one.
func ParsePredecessor(args [][]byte) (streams.ID, bool) {
	if FindWord(args[:max(FindWord(args, 3, "*"), 0)], 3, "except") < 0 {
		return streams.ID{}, false // without copying the fields
	}
	o, err := parseSchedule(args, 0)
	return o.except, err == nil && !o.except.IsZero()
}

func forgetsPredecessor(c *Call) bool { return topic.ParseNote(c.Note).Cancel == topic.ForgetNames }

// namesPredecessor reports whether the job of EXCEPT holds the name. s may be nil.
func (o *scheduleOptions) namesPredecessor(c *Call, s *keyspace.StreamValue) bool {
	if s == nil {
		return false
	}
	if id, ok := recentJob(c, s, o.Name); ok {
		return id == o.except
	}
	return o.once && slices.ContainsFunc(namedJobs(c, s, o.Name), func(j groups.Job) bool { return j.ID == o.except })
}

func (o *scheduleOptions) forgetPredecessor(c *Call, k *keyspace.Key, s *keyspace.StreamValue) {
	if c.Applying && o.namesPredecessor(c, s) {
		freeName(c, s, o.Name)
		forgetName(s, o.Name)
		c.DB.Touch(k)
	}
	c.Out = wire.AppendInt(c.Out, 0)
}
