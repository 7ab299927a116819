package keyspace

import (
	"slices"
	"strings"

	"github.com/millrace-io/millrace/internal/state/topic"
)

// ViewedTopic is a topic of which a view has the definition or a shard.
type ViewedTopic struct {
	index *TopicIndex
	clock uint64 // the TopicClock of the view
}

func (t *topicKeys) forView() topicKeys {
	if t.sorted == nil {
		for _, x := range t.indexes {
			t.sorted = append(t.sorted, x)
		}
		slices.SortFunc(t.sorted, func(a, b *TopicIndex) int { return strings.Compare(a.Name, b.Name) })
	}
	return topicKeys{all: t.all, shards: t.shards, sorted: t.sorted}
}

// EachTopic calls fn for the topics of a database in order of name, until it returns false.
func (v *View) EachTopic(db int, fn func(ViewedTopic) bool) {
	for _, x := range v.dbs[db].topics.sorted {
		if !fn(ViewedTopic{x, v.topicClock}) {
			return
		}
	}
}

// Name returns the topic's name.
func (t ViewedTopic) Name() string { return t.index.Name }

// Spec returns the topic's layout, which must not be modified.
func (t ViewedTopic) Spec() *topic.Spec { return &t.index.Spec }

// Cached returns what Cache has stored for the same state of the topic, or nil.
func (t ViewedTopic) Cached() any {
	t.index.mu.Lock()
	defer t.index.mu.Unlock()
	if t.index.changed > t.clock {
		return nil
	}
	return t.index.derived
}

// Cache keeps data derived from the view until the topic changes.
func (t ViewedTopic) Cache(derived any) {
	t.index.mu.Lock()
	defer t.index.mu.Unlock()
	if t.index.changed <= t.clock {
		t.index.derived = derived
	}
}
