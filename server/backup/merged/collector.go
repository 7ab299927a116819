package merged

import (
	"slices"
	"strings"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/state/topic"
)

// Collector gathers the parts of topics, in any order. The zero value is ready to use.
type Collector struct {
	topics []*Topic
	shards map[Identity][]shard
}

// Identity is equal for the definition of a topic and its shards.
type Identity struct {
	Database int
	Name     string
	ID       topic.ID
}

// IdentityOf returns the topic of which a key is a part, if any.
func IdentityOf(database int, k *keyspace.Key) (Identity, bool) {
	s, _ := k.Stream()
	switch {
	case s.Definition() != nil:
		return Identity{database, strings.Clone(k.Name()), s.Definition().ID}, true
	case s.Shard() != nil:
		return Identity{database, strings.Clone(topic.NameOf(k.Name())), s.Shard().ID}, true
	}
	return Identity{}, false
}

// Add keeps a key if it is a part of a topic, and reports whether it is. The key must not change afterwards. now is in Unix ms.
func (c *Collector) Add(db *keyspace.DB, k *keyspace.Key, now int64) bool {
	of, ok := IdentityOf(db.Index(), k)
	if !ok {
		return false
	}
	if s, _ := k.Stream(); s.Shard() != nil {
		c.addShard(of, s)
	} else if !s.Definition().Deleting {
		c.topics = append(c.topics, &Topic{Identity: of, Config: commands.TopicConfig(s, now)})
	}
	return true
}

func (c *Collector) addShard(of Identity, s *keyspace.StreamValue) {
	kept := shard{s.Stream, s.Shard(), map[string]*groups.Group{}, *s.Producers(), *s.Scheduled(), s}
	s.EachGroup(func(name string, g *groups.Group) bool {
		kept.groups[name] = g
		return true
	})
	if c.shards == nil {
		c.shards = map[Identity][]shard{}
	}
	c.shards[of] = append(c.shards[of], kept)
}

// Topics returns the topics, after the keys of all partitions have been added.
func (c *Collector) Topics() []*Topic {
	for _, t := range c.topics {
		t.shards = c.shards[t.Identity]
		slices.SortFunc(t.shards, func(a, b shard) int { return a.Number - b.Number })
	}
	return c.topics
}
