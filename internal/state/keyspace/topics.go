package keyspace

import (
	"errors"
	"slices"

	"github.com/millrace-io/millrace/internal/state/topic"
)

// topicKeys indexes the keys of a database that hold the definition or a shard of a topic.
type topicKeys struct {
	all, shards int
	names       map[string]struct{} // nil in a view
	indexes     map[topicIdentity]*TopicIndex
	sorted      []*TopicIndex // indexes by name, shared with views; nil after a change
}

// topicRole is the part that a stream has in a topic. It has a definition or a shard, and is immutable.
type topicRole struct {
	definition *topic.Definition
	shard      *topic.Shard
	index      *TopicIndex
}

func (r *topicRole) spec() topic.Spec {
	if r.shard != nil {
		return r.shard.Spec
	}
	return r.definition.Spec
}

// Definition returns the definition if the stream has the name of a topic, and otherwise nil. s may be nil.
func (s *StreamValue) Definition() *topic.Definition {
	if s == nil || s.role == nil {
		return nil
	}
	return s.role.definition
}

// Shard returns the state of a topic's shard, or nil for any other stream. s may be nil.
func (s *StreamValue) Shard() *topic.Shard {
	if s == nil || s.role == nil {
		return nil
	}
	return s.role.shard
}

// IsShard reports whether the key holds a shard of a topic, and is therefore hidden from clients.
func (k *Key) IsShard() bool { return k.active().Shard() != nil }

// SetDefinition stores the definition of a topic. The stream must have come from StreamForWrite or PutStream.
func (s *StreamValue) SetDefinition(d *topic.Definition) { s.setRole(&topicRole{definition: d}) }

// SetShard is like SetDefinition for a shard.
func (s *StreamValue) SetShard(shard *topic.Shard) { s.setRole(&topicRole{shard: shard}) }

func (s *StreamValue) setRole(role *topicRole) {
	s.assertWritable()
	old := s.role
	s.role = role
	if old == nil {
		s.indexRole(s.db, 1)
	} else {
		role.index = old.index
	}
}

// indexRole updates the index of d for a stream that is added (delta 1) or removed (-1). s may be nil.
func (s *StreamValue) indexRole(d *DB, delta int) {
	if s == nil || s.role == nil {
		return
	}
	d.topics.all += delta
	if s.role.shard != nil {
		d.topics.shards += delta
	}
	if d.state == nil {
		return
	}
	d.state.topicKeys += delta
	if delta < 0 {
		delete(d.topics.names, s.name)
		d.removeFromIndex(s)
		return
	}
	if d.topics.names == nil {
		d.topics.names, d.topics.indexes = map[string]struct{}{}, map[topicIdentity]*TopicIndex{}
	}
	d.topics.names[s.name] = struct{}{}
	d.addToIndex(s)
}

// HasTopics reports whether the state has a definition or a shard.
func (st *State) HasTopics() bool { return st.topicKeys > 0 }

// HasTopics reports whether the database has a definition or a shard.
func (d *DB) HasTopics() bool { return d != nil && d.topics.all > 0 }

// Visible returns the number of keys that are not shards.
func (d *DB) Visible() int {
	if d == nil {
		return 0
	}
	return d.keys.len - d.topics.shards
}

// TopicKey returns the stream at a key for reading if it is a definition or a shard, and otherwise nil.
func (d *DB) TopicKey(name []byte) *StreamValue {
	if !d.HasTopics() {
		return nil
	}
	if _, listed := d.topics.names[string(name)]; !listed && d.state != nil {
		return nil
	}
	if k := d.find(name); k != nil && k.active() != nil && k.active().role != nil {
		return k.active()
	}
	return nil
}

// memory estimates the size of the role, including its item in the index.
func (r *topicRole) memory() int64 {
	const overhead, perItem = 192, 48
	if r == nil {
		return 0
	}
	if r.definition != nil {
		return overhead + perItem*int64(len(r.definition.Groups))
	}
	n := overhead + perItem*int64(len(r.shard.Turns))
	for _, roster := range r.shard.Rosters {
		n += perItem * int64(1+len(roster.Members))
	}
	return n
}

// role writes the section that follows the groups of a definition or a shard.
func (s *snapshotter) role(r *topicRole) error {
	switch {
	case r == nil:
		return nil
	case r.shard != nil:
		return s.section(sectionShard, r.shard.AppendTo(nil))
	}
	return s.section(sectionTopic, r.definition.AppendTo(nil))
}

func (rs *restorer) role(kind uint8, body []byte) (err error) {
	if !rs.topics || !rs.inStream() {
		return errOrder
	}
	role := new(topicRole)
	rs.stream.role = role
	if kind == sectionShard {
		role.shard, err = topic.ParseShard(body)
		return err
	}
	role.definition, err = topic.ParseDefinition(body)
	if err == nil && !slices.EqualFunc(role.definition.Groups, rs.stream.groups, func(v topic.GroupVersions, g *heldGroup) bool { return v.Name == g.name }) {
		err = errors.New("the definition does not match the groups")
	}
	return err
}

// InTopic reports whether the stream is the definition or a shard of a topic. s may be nil.
func (s *StreamValue) InTopic() bool { return s.Shard() != nil || s.Definition() != nil }

// Shards returns the number of shards in the topic of a shard, and 1 for any other stream.
func (s *StreamValue) Shards() int {
	if shard := s.Shard(); shard != nil {
		return shard.Shards
	}
	return 1
}
