package topics

import (
	"context"
	"maps"
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/resp/wire"
	"github.com/millrace-io/millrace/streams"
)

const (
	// surveyEvery is how often the local topics are examined. It bounds how long floors stay below a new entry.
	surveyEvery = 500 * time.Millisecond
	// verifyEvery is how often each topic is compared with its definition.
	verifyEvery = 10 * time.Second
)

// maintenance does the work that no client asks for. A task that fails is repeated after a later survey.
type maintenance struct {
	router  *Router
	tracked map[incarnation]*tracked
}

type incarnation struct {
	name
	topic.Spec
}

// findings is what a survey has seen of a topic in the partitions that the node leads.
type findings struct {
	definition  *topic.Definition
	shards      bool
	last        streams.ID
	deadLetters string // a dead-letter topic that is missing
}

// tracked is the progress of a topic's maintenance. While busy is set, its other fields belong to the task.
type tracked struct {
	busy     atomic.Bool
	topic    *resolved
	floor    streams.ID
	verified time.Time
}

func newMaintenance(r *Router) *maintenance { return &maintenance{r, map[incarnation]*tracked{}} }

func (m *maintenance) run(ctx context.Context) {
	for {
		var tick <-chan time.Time
		wake := m.router.wake
		if len(m.tracked) > 0 {
			tick, wake = syncx.NextTick(surveyEvery), nil
		}
		select {
		case <-ctx.Done():
			return
		case <-tick:
		case <-wake:
		}
		m.schedule(m.survey())
	}
}

// survey returns the topics that are cached or have a part on this node. It caches the local definitions, because a read in a
// transaction cannot return to the router.
func (m *maintenance) survey() map[incarnation]findings {
	all, uncached := map[incarnation]findings{}, map[name]*topic.Spec{}
	cached := m.router.catalog.current.Load().topics
	for n, t := range cached {
		all[incarnation{n, t.Spec}] = findings{}
	}
	m.router.node.EachState(func(state *keyspace.State, maintains bool) {
		state.EachTopicKey(func(db *keyspace.DB, key string, s *keyspace.StreamValue) {
			of := incarnation{name: name{db.Index(), topic.NameOf(key)}}
			if d := s.Definition(); d == nil {
				of.Spec = s.Shard().Spec
			} else {
				of.Spec = d.Spec
				if d.Usable() && cached[of.name] == nil {
					uncached[of.name] = &d.Spec
				}
			}
			f := all[of]
			if maintains {
				f.add(db, s)
			}
			all[of] = f
		})
	})
	m.router.catalog.update(uncached)
	return all
}

func (f *findings) add(db *keyspace.DB, s *keyspace.StreamValue) {
	shard := s.Shard()
	if shard == nil {
		f.definition = s.Definition()
		return
	}
	f.shards, f.last = true, higherID(f.last, s.LastID())
	if dead := shard.MissingDeadLetters; dead != "" && db.TopicKey(shard.ShardKey(dead, shard.Number)) == nil {
		f.deadLetters = dead
	}
}

func (m *maintenance) schedule(all map[incarnation]findings) {
	maps.DeleteFunc(m.tracked, func(of incarnation, _ *tracked) bool {
		_, exists := all[of]
		return !exists
	})
	for of, f := range all {
		t := m.tracked[of]
		if t == nil { // skip one round, as the command that creates the topic may still be running
			m.tracked[of] = &tracked{topic: newResolved(of.name, of.Spec)}
			continue
		}
		if t.busy.Load() {
			continue
		}
		if tasks := t.tasks(f); len(tasks) > 0 {
			t.busy.Store(true)
			m.router.spawn(func() {
				defer t.busy.Store(false)
				for _, task := range tasks {
					_ = task(m.router.newCall(&replication.Request{Proto: wire.RESP2})) // clients and the partitions report the cause
				}
			})
		}
	}
}

func (t *tracked) tasks(f findings) (tasks []func(*call) error) {
	if t.floor.Less(f.last) {
		tasks = append(tasks, func(c *call) error { return t.raiseFloors(c, f.last) })
	}
	if f.definition != nil && f.definition.Unfinished() {
		tasks = append(tasks, func(c *call) error { return settle(c, t.topic.name) })
	}
	if f.deadLetters != "" {
		tasks = append(tasks, func(c *call) error { return createLike(c, t.topic, f.deadLetters) })
	}
	if time.Since(t.verified) >= verifyEvery {
		tasks = append(tasks, func(c *call) error { return t.verify(c, f) })
	}
	return tasks
}

func (t *tracked) raiseFloors(c *call, to streams.ID) error {
	_, err := c.one(raiseFloors(c, t.topic, to))
	switch {
	case err == nil:
		t.floor = to
	case failureOf(err).is(commands.ErrShardMissing):
		t.verified = time.Time{}
	}
	return err
}

// verify drops what is left of a deleted topic, and recreates the shards that a topic has lost.
func (t *tracked) verify(c *call, f findings) error {
	t.verified = time.Now()
	n := t.topic.name
	exists := func(config *topic.Config) bool { return config != nil && config.ID == t.topic.ID }
	configs, err := lookUp(c, n)
	switch {
	case err != nil:
		return err
	case exists(configs[0]) && f.definition == nil:
		return nil
	case exists(configs[0]):
		_, err = c.one(c.command(t.topic, commands.ShardStatus, t.topic.keys))
		if err != nil && failureOf(err).is(commands.ErrShardMissing) {
			_, err = reconcile(c, n, true)
		}
		return err
	}
	c.router.remember(n, nil)
	if !f.shards {
		return nil
	}
	current, err := confirm(c, n)
	if err != nil || exists(current) {
		return err
	}
	return dropShards(c, t.topic)
}
