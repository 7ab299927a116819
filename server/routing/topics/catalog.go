package topics

import (
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/routing"
	"github.com/millrace-io/millrace/server/routing/topics/plan"
)

// name identifies a key.
type name struct {
	db  int
	key string
}

// resolved is a topic as the router knows it.
type resolved struct {
	topic.Spec
	name
	keys [][]byte // of the shards
	note []byte

	added     atomic.Uint32 // counts the entries that may go to any shard
	readers   readers
	followers followers
	scans     sharedScans

	mu   sync.Mutex // guards runs
	runs plan.Runs
}

// nextUnkeyed returns the number of the next entry that may go to any shard. Runs are worth their less even
// spread only on a node that forwards requests.
func (t *resolved) nextUnkeyed(forwards bool) uint32 {
	if !forwards {
		return t.added.Add(1) - 1
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.runs.Next(time.Now().UnixMicro())
}

func newResolved(n name, spec topic.Spec) *resolved {
	t := &resolved{Spec: spec, name: n, note: topic.Note{ID: spec.ID}.Encode()}
	for shard := range spec.Shards {
		t.keys = append(t.keys, spec.ShardKey(n.key, shard))
	}
	return t
}

// catalog caches the topics whose shards have existed. It may be outdated.
type catalog struct {
	mu      sync.Mutex // serializes changes
	current atomic.Pointer[catalogVersion]
}

// catalogVersion is the immutable content of a catalog.
type catalogVersion struct {
	number uint64
	topics map[name]*resolved
}

// topicsOf appends the topic of each key of a command, or nil for another key. It returns nil if no key is a topic.
func (v *catalogVersion) topicsOf(q *replication.Request, to []*resolved) []*resolved {
	found := false
	for _, k := range routing.KeysOf(q) {
		t := v.topics[name{q.DB, string(q.Args[k.Index])}]
		to, found = append(to, t), found || t != nil
	}
	if !found {
		return nil
	}
	return to
}

// hasTopicOf reports whether any key of a command is a topic.
func (v *catalogVersion) hasTopicOf(q *replication.Request) bool {
	var few [4]*resolved
	return v.topicsOf(q, few[:0]) != nil
}

// update stores topics, and removes those whose spec is nil. It returns the result.
func (c *catalog) update(specs map[name]*topic.Spec) *catalogVersion {
	c.mu.Lock()
	defer c.mu.Unlock()
	old := c.current.Load()
	next := old
	for n, spec := range specs {
		if t := old.topics[n]; t == nil && spec == nil || t != nil && spec != nil && t.Spec == *spec {
			continue
		}
		if next == old {
			next = &catalogVersion{old.number + 1, maps.Clone(old.topics)}
		}
		if spec == nil {
			delete(next.topics, n)
		} else {
			next.topics[n] = newResolved(n, *spec)
		}
	}
	c.current.Store(next)
	return next
}
