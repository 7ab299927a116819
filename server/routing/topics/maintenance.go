package topics

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/resp/wire"
	"github.com/millrace-io/millrace/streams"
)

const (
	// surveyEvery is how often the topics that have changed are examined. It bounds how long floors stay below a new entry.
	surveyEvery = 500 * time.Millisecond
	// Each survey also compares one topic with its definition, but each at most once in verifyEvery.
	verifyEvery = 10 * time.Second
)

// maintenance does the work that no client asks for. A task that fails is repeated after a later survey.
// Its cost does not depend on the number of idle topics.
type maintenance struct {
	router  *Router
	tracked map[incarnation]*tracked // the topics that are cached or have a part on this node
	due     map[*tracked]bool        // those that the next survey examines
	queue   []*tracked               // all, in the order in which they are verified

	catalog  uint64 // the version of the last survey
	replicas map[*keyspace.State]surveyed
}

type surveyed struct {
	clock, removals uint64
	maintains       bool
}

type incarnation struct {
	name
	topic.Spec
}

// findings is what a survey has seen of a topic.
type findings struct {
	replicas int // the local replicas that have a part of it
	usable   bool

	// The rest is from the replicas that the node leads.
	definition  *topic.Definition
	shards      bool
	last        streams.ID
	deadLetters string // a dead-letter topic that is missing
}

func newMaintenance(r *Router) *maintenance {
	return &maintenance{router: r, tracked: map[incarnation]*tracked{}, due: map[*tracked]bool{}}
}

func (m *maintenance) run(ctx context.Context) {
	for {
		var tick <-chan time.Time
		wake := m.router.wake
		if len(m.tracked) > 0 {
			tick, wake = syncx.NextTick(surveyEvery), nil
		} else {
			m.replicas, m.queue = nil, nil
		}
		select {
		case <-ctx.Done():
			return
		case <-tick:
		case <-wake:
		}
		m.markChanged()
		m.markUnverified()
		if len(m.due) > 0 {
			m.schedule(m.survey())
		}
	}
}

func (m *maintenance) mark(of incarnation) {
	if m.tracked[of] == nil {
		m.tracked[of] = &tracked{incarnation: of, unverified: true}
		m.queue = append(m.queue, m.tracked[of])
	}
	m.due[m.tracked[of]] = true
}

func (m *maintenance) markChanged() {
	if known := m.router.catalog.current.Load(); known.number != m.catalog {
		m.catalog = known.number
		for n, t := range known.topics {
			if of := (incarnation{n, t.Spec}); m.tracked[of] == nil {
				m.mark(of)
			}
		}
	}
	before, removed := m.replicas, false
	m.replicas = map[*keyspace.State]surveyed{}
	m.router.node.EachState(func(state *keyspace.State, maintains bool) {
		last := before[state]
		m.replicas[state] = surveyed{state.TopicClock(), state.TopicRemovals(), maintains}
		removed = removed || state.TopicRemovals() != last.removals
		if maintains && !last.maintains {
			last.clock = 0
		}
		for db := 0; last.clock < state.TopicClock() && db < state.Databases(); db++ {
			state.DB(db).EachTopic(last.clock, func(x *keyspace.TopicIndex) { m.mark(incarnation{name{db, x.Name}, x.Spec}) })
		}
	})
	if removed {
		m.markRemoved()
	}
}

// markRemoved marks the topics that a local replica has lost, as by DEL or by a FLUSHALL that may not
// have reached all partitions.
func (m *maintenance) markRemoved() {
	replicas := map[*tracked]int{}
	m.router.node.EachState(func(state *keyspace.State, _ bool) {
		for _, t := range m.tracked {
			if state.DB(t.db).TopicIndex(t.key, t.ID) != nil {
				replicas[t]++
			}
		}
	})
	for _, t := range m.tracked {
		if replicas[t] < t.replicas {
			m.due[t] = true
		}
	}
}

// markUnverified takes the next topic from the queue.
func (m *maintenance) markUnverified() {
	if len(m.queue) > len(m.tracked) {
		m.queue = slices.DeleteFunc(m.queue, func(t *tracked) bool { return m.tracked[t.incarnation] != t })
	}
	if len(m.queue) == 0 {
		return
	}
	t := m.queue[0]
	m.queue = append(m.queue[1:], t)
	if !t.busy.Load() && time.Since(t.verified) >= verifyEvery {
		t.unverified, m.due[t] = true, true
	}
}

// survey examines the topics that are due. It caches the local definitions, because a read in a
// transaction cannot return to the router.
func (m *maintenance) survey() map[*tracked]findings {
	all := map[*tracked]findings{}
	m.router.node.EachState(func(state *keyspace.State, maintains bool) {
		for t := range m.due {
			if x := state.DB(t.db).TopicIndex(t.key, t.ID); x != nil {
				all[t] = all[t].with(state.DB(t.db), x, maintains)
			}
		}
	})
	cached, uncached := m.router.catalog.current.Load().topics, map[name]*topic.Spec{}
	for t, f := range all {
		if f.usable && cached[t.name] == nil {
			uncached[t.name] = &t.Spec
		}
	}
	m.router.catalog.update(uncached)
	return all
}

func (f findings) with(db *keyspace.DB, x *keyspace.TopicIndex, maintains bool) findings {
	d := x.Definition()
	f.replicas++
	f.usable = f.usable || d != nil && d.Usable()
	if !maintains {
		return f
	}
	f.definition = cmp.Or(d, f.definition)
	for shard := range x.Shards {
		s := x.Shard(shard)
		if s == nil {
			continue
		}
		f.shards, f.last = true, topic.Higher(f.last, s.LastID())
		if dead := s.Shard().MissingDeadLetters; dead != "" && db.TopicKey(x.Spec.ShardKey(dead, shard)) == nil {
			f.deadLetters = dead
		}
	}
	return f
}

func (m *maintenance) schedule(all map[*tracked]findings) {
	due := m.due
	m.due = map[*tracked]bool{}
	for t := range due {
		t.surveys++
		switch {
		case all[t].replicas == 0 && t.cached(m.router) == nil:
			delete(m.tracked, t.incarnation)
		case t.surveys == 1, t.busy.Load(): // at first, the command that creates the topic may still be running
			m.due[t] = true
		default:
			t.unverified = t.unverified || all[t].replicas < t.replicas
			t.replicas = all[t].replicas
			m.start(t, t.tasks(all[t]))
		}
	}
}

func (m *maintenance) start(t *tracked, tasks []func(*call) error) {
	if len(tasks) == 0 {
		return
	}
	m.due[t] = true
	t.busy.Store(true)
	m.router.spawn(func() {
		defer t.busy.Store(false)
		for _, task := range tasks {
			_ = task(m.router.newCall(&replication.Request{Proto: wire.RESP2})) // clients and the partitions report the cause
		}
	})
}
