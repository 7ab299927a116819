package topics

import (
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/streams"
)

// tracked is the progress of a topic's maintenance. While busy is set, the fields after it belong to the task.
type tracked struct {
	incarnation
	surveys  int
	replicas int // findings.replicas at the last survey

	busy       atomic.Bool
	floor      streams.ID
	verified   time.Time
	unverified bool
	version    uint64 // of the definition, at the last survey
}

func (t *tracked) cached(r *Router) *resolved {
	if cached := r.catalog.current.Load().topics[t.name]; cached != nil && cached.Spec == t.Spec {
		return cached
	}
	return nil
}

func (t *tracked) resolve(c *call) *resolved {
	if cached := t.cached(c.router); cached != nil {
		return cached
	}
	return newResolved(t.name, t.Spec)
}

func (t *tracked) tasks(f findings) (tasks []func(*call) error) {
	if t.floor.Less(f.last) {
		tasks = append(tasks, func(c *call) error { return t.raiseFloors(c, f.last) })
	}
	if f.definition != nil && f.definition.Unfinished() {
		tasks = append(tasks, func(c *call) error { return t.finish(c, f.definition) })
	}
	if f.deadLetters != "" {
		tasks = append(tasks, func(c *call) error { return createLike(c, t.resolve(c), f.deadLetters) })
	}
	if t.unverified {
		tasks = append(tasks, func(c *call) error {
			err := t.verify(c, f)
			t.verified, t.unverified = time.Now(), err != nil
			return err
		})
	}
	return tasks
}

// finish completes a change that an earlier survey has seen too. Its own command needs less work for that.
func (t *tracked) finish(c *call, d *topic.Definition) error {
	overdue := d.Settled < t.version || !d.Usable()
	t.version = d.Version
	if !overdue {
		return nil
	}
	return settle(c, t.name)
}

func (t *tracked) raiseFloors(c *call, to streams.ID) error {
	err := raiseFloors(c, t.resolve(c), to)
	if err == nil {
		t.floor = to
	}
	t.unverified = t.unverified || causeOf(err) == shardMissing
	return err
}

// verify drops what is left of a deleted topic, and recreates the shards that a topic has lost.
func (t *tracked) verify(c *call, f findings) error {
	n := t.name
	exists := func(config *topic.Config) bool { return config != nil && config.ID == t.ID }
	configs, err := lookUp(c, n)
	switch {
	case err != nil:
		return err
	case exists(configs[0]) && f.definition == nil:
		return nil
	case exists(configs[0]):
		_, err = extentOf(c, t.resolve(c))
		if causeOf(err) == shardMissing {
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
	return dropShards(c, t.resolve(c))
}
