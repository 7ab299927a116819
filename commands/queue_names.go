package commands

import (
	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/streams"
)

// The name of a schedule finds the job that it has added. The stream keeps the name while the job is
// unfinished, because its queue may not exist yet. A queue with HISTORY then keeps it as long as the job's record.
// The name of a step belongs to its workflow instead.

const (
	// maxEarlyNames is how many names a stream without a work queue keeps. Its jobs may never finish.
	maxEarlyNames = 100_000
	// minNamesChecked is how many names each maintenance checks, in addition to those for new ones.
	minNamesChecked = 16
)

// recordName lets XQ.JOB find the entry that a schedule has added.
func recordName(c *Call, s *keyspace.StreamValue, name string, id streams.ID) {
	if s.Workflows().Step(name) != nil {
		return
	}
	if c.Level >= feature.JobNames {
		s.NamesForWrite().Set(name, id)
	}
	if c.Level >= feature.TextsFirst {
		forgetInHistories(s, name)
		return
	}
	s.EachGroup(func(group string, g *groups.Group) bool {
		if g.Policy().History > 0 {
			s.GroupForWrite([]byte(group)).NameJob(s.Stream, name, id)
		}
		return true
	})
}

// forgetName keeps an earlier job from being taken for that of a new schedule with the same name.
func forgetName(s *keyspace.StreamValue, name string) {
	if s.Workflows() != nil {
		s.WorkflowsForWrite().Forget(name)
	}
	if id, ok := s.Names().Get(name); ok {
		s.NamesForWrite().Forget(name)
		s.JobsChanged(id, id) // for those who wait for it by name
	}
	forgetInHistories(s, name)
}

func forgetInHistories(s *keyspace.StreamValue, name string) {
	s.EachGroup(func(group string, g *groups.Group) bool {
		if _, ok := g.NamedJob(name); ok {
			s.GroupForWrite([]byte(group)).ForgetName(name)
		}
		return true
	})
}

// knowsName reports whether forgetName would change anything.
func knowsName(s *keyspace.StreamValue, name string) bool {
	_, known := s.Names().Get(name)
	s.EachGroup(func(_ string, g *groups.Group) bool {
		_, ok := g.NamedJob(name)
		known = known || ok
		return !known
	})
	return known
}

// namedJobs returns what XQ.JOB finds by a name, in each group that may run the job. The name itself is pruned later.
func namedJobs(c *Call, s *keyspace.StreamValue, name string) (found []groups.Job) {
	query := jobQuery{byName: true, name: []byte(name)}
	runners, _ := runnersOf(s)
	for _, g := range runners {
		if j := query.find(c, s, g); j.State != groups.JobUnknown {
			found = append(found, j)
		}
	}
	return found
}

// runnersOf returns the groups that may run a stream's jobs, and whether they are work queues already.
func runnersOf(s *keyspace.StreamValue) (runners []*groups.Group, areQueues bool) {
	var queues, all []*groups.Group
	s.EachGroup(func(_ string, g *groups.Group) bool {
		all = append(all, g)
		if g.Policy().Queue() {
			queues = append(queues, g)
		}
		return true
	})
	switch {
	case all == nil:
		return []*groups.Group{newQueue()}, false
	case queues == nil: // a worker may be about to set ACKWAIT
		return all, false
	}
	return queues, true
}

// pruneNamesLater schedules pruneNames, because jobs have finished.
func pruneNamesLater(c *Call, s *keyspace.StreamValue) {
	if s.Names().Len() > 0 {
		s.RequestMaintenance(c.Now + retainEvery)
	}
}

// pruneNames drops the stream's names of finished jobs. added is the number of names that are new.
func pruneNames(c *Call, s *keyspace.StreamValue, added int, t *streamMaintenance) {
	if s.Names().Len() == 0 {
		return
	}
	runners, areQueues := runnersOf(s)
	names := s.NamesForWrite()
	t.records -= names.Prune(t.records, minNamesChecked+groups.NamesChecked*added, func(name string, id streams.ID) bool {
		if !areQueues && names.Len() > maxEarlyNames {
			return true
		}
		for _, g := range runners {
			if groups.MayRun(g, s.Stream, id) {
				return false
			}
		}
		keepNameInHistory(s, name, id)
		return true
	})
	if t.records == 0 {
		s.RequestMaintenance(c.Now)
	}
}

// keepNameInHistory passes the name of a finished job to the queues that have its record.
func keepNameInHistory(s *keyspace.StreamValue, name string, id streams.ID) {
	s.EachGroup(func(group string, g *groups.Group) bool {
		if _, named := g.NamedJob(name); !named && groups.HasFinished(g, id) {
			s.GroupForWrite([]byte(group)).NameJob(s.Stream, name, id)
		}
		return true
	})
}

// newQueue returns a group that has yet to deliver every entry, as a worker creates it.
func newQueue() *groups.Group { return groups.New(streams.MinID, 0) }
