package commands

import (
	"slices"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/resp/wire"
	"github.com/millrace-io/millrace/streams"
)

// XQ.ABORT key id [id ...]: cancels jobs in all work queues of a stream.
var xqAbort = Parsed(Command{
	Name: "xq.abort", Syntax: "XQ.ABORT key id [id ...]",
	Summary: "Cancels jobs and deletes their entries, for all consumer groups.",
	Differences: "Returns a number per ID: 1 if a work queue had not finished the job, or 0 (the entry is unchanged). See " +
		"[cancellation](../build/jobs.md#cancellation) for its effects and permissions.",
	Since: "0.6.0", Group: "queue", Complexity: "O(log N) for each ID and group, with N being the number of entries and records.",
	Level:     feature.JobRecords,
	Arguments: []Argument{KeyArgument, {Name: "id", Type: "string", Multiple: true}},
	Arity:     -3, Flags: Write | Fast, Categories: CatWrite | CatStream | CatFast,
	Keys:     OneKey(1, "RW", "delete"),
	implies:  "xdel",
	Class:    Log,
	Prefetch: prefetchXQAbort,
}, parseXQAbort, runXQAbort, quietXQAbort)

func parseXQAbort(args [][]byte) ([]streams.ID, error) {
	ids := make([]streams.ID, len(args)-2)
	for i, a := range args[2:] {
		ids[i], _ = streams.ParseID(a, 0)
	}
	return ids, checkIDs(args[2:])
}

func prefetchXQAbort(t *Prefetcher, args [][]byte) {
	s := t.stream(args[1])
	eachID(s, args[2:], func(id streams.ID) { prefetchAborted(t, s, id) })
}

func prefetchAborted(t *Prefetcher, s *keyspace.StreamValue, id streams.ID) {
	if !t.isLost(s, id, streams.PackEntries) || !abortsUnread(s, id, t.isLost(s, id, streams.PackIDs)) {
		t.one(s, id, streams.PackEntries)
	}
	if t.checks == nil { // the command works around lost IDs
		t.job(s, id, streams.PackIDs)
	}
}

// abortsUnread reports whether a job can be canceled without its fields. Without the IDs of its block
// it cannot be deleted either, so no group must be left to deliver it.
func abortsUnread(s *keyspace.StreamValue, id streams.ID, idsLost bool) bool {
	ok := true
	s.EachGroup(func(_ string, g *groups.Group) bool {
		ok = g.Reached(id) || !idsLost && g.Policy().Filter == ""
		return ok
	})
	return ok
}

func runXQAbort(c *Call, ids []streams.ID) error {
	k, s, err := c.streamToChange(c.Args[1])
	if err != nil {
		return err
	}
	c.Out = wire.AppendArray(c.Out, len(ids))
	deleted := false
	for _, id := range ids {
		aborts, gone := abortJob(c, c.Args[1], k, s, id)
		deleted = deleted || gone
		c.Out = wire.AppendInt(c.Out, int64(Yes(aborts)))
	}
	if deleted {
		c.DB.Touch(k)
		c.Notify(EventStream, "xdel", c.Args[1])
	}
	return nil
}

// abortJob cancels a job in all groups, and deletes its entry. If it has ended, only its dependents and its
// step are cancelled. s may be nil.
func abortJob(c *Call, key []byte, k *keyspace.Key, s *keyspace.StreamValue, id streams.ID) (aborted, deleted bool) {
	queues := unfinishedIn(c, s, id)
	for _, name := range queues {
		abortIn(c, s, s.GroupForWrite([]byte(name)), id)
	}
	if len(queues) == 0 && !awaitsFirstWorker(s, id) {
		return s != nil && giveUp(c, s, s.Workflows().Of(id)), false
	}

	freeNameOfJob(c, s, id)
	noteAborted(c, s, id, len(queues) > 0)
	deleted = !s.Lost(id, streams.PackIDs) && deleteFromStream(c, s, id)
	c.SignalKey(k, key) // the job may have held back others
	return true, deleted
}

// abortIn cancels a job in one group.
func abortIn(c *Call, s *keyspace.StreamValue, g *groups.Group, id streams.ID) {
	g.Abort(id, c.Now)
	if !recordsStarts(c, g) || s.Lost(id, streams.PackEntries) {
		return
	}
	if at := s.Range(id, id); at.Next() {
		groups.RecordType(g, id, at.AppendFields(c.scratch[:0]))
	}
}

// unfinishedIn returns the names of the work queues that have not finished a job. s may be nil.
func unfinishedIn(c *Call, s *keyspace.StreamValue, id streams.ID) (names []string) {
	if s == nil {
		return nil
	}
	c.Cost += s.NumGroups()
	s.EachGroup(func(name string, g *groups.Group) bool {
		if !g.Policy().Queue() {
			return true
		}
		if state := jobsOf(c, s, g, c.LeaderSince).Job(id).State; state.Active() || state == groups.JobParked {
			names = append(names, name)
		}
		return true
	})
	return names
}

func quietXQAbort(c *Call, ids []streams.ID) bool {
	s, known := c.quietStream(c.Args[1])
	return known && !slices.ContainsFunc(ids, func(id streams.ID) bool {
		return unfinishedIn(c, s, id) != nil || s != nil && s.Workflows().Of(id) != nil
	})
}

// wasCancelled reports whether any group knows that a job was canceled.
func wasCancelled(c *Call, s *keyspace.StreamValue, id streams.ID) (found bool) {
	s.EachGroup(func(_ string, g *groups.Group) bool {
		found = g.Cancelled(id, c.Now)
		return !found
	})
	return found
}

// mayStillRun reports whether a job was canceled in flight, and its ACKWAIT has not ended. A claim must not drop it as a deleted entry.
func mayStillRun(c *Call, g *groups.Group, id streams.ID) bool {
	if !g.Aborted(id) {
		return false
	}
	p, _ := g.Get(id)
	return c.Now-max(p.Time, c.LeaderSince) < g.Policy().AckWait
}
