package keyspace

import (
	"math"
	"slices"
	"sync"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/streams"
)

// TopicIndex lists what a state has of one topic, so that a command need not visit all shards to find
// those with work. All that it returns is a function of the replicated state, which it computes again
// only for the shards that have changed. Returned slices are indexed by shard, and are valid until
// the next call after a change. Views have only a ViewedTopic.
type TopicIndex struct {
	topic.Spec
	Name string

	db         *DB
	keys       int
	definition *StreamValue
	shards     []*StreamValue // nil for those that are elsewhere

	mu        sync.Mutex // guards the fields below, because concurrent reads fill the caches
	changed   uint64     // State.topicClock at the last change
	changedAt []uint64   // the same for each shard
	bounds    []topic.Bounds
	boundsAt  uint64 // the value of changed for which bounds is valid
	active    []bool // is valid with bounds
	groups    map[string]*GroupIndex
	derived   any // see ViewedTopic.Cached
}

// GroupIndex is the part of a TopicIndex for one consumer group.
type GroupIndex struct {
	Outlooks []groups.Outlook
	Owners   []string // with EXCLUSIVE; empty if there is none

	validAt    uint64
	assignment topic.Assignment
}

type topicIdentity struct {
	name string
	id   topic.ID
}

// TopicIndex returns the index of a definition or a shard.
func (s *StreamValue) TopicIndex() *TopicIndex { return s.role.index }

// TopicIndex returns the index of a topic, or nil.
func (d *DB) TopicIndex(name string, id topic.ID) *TopicIndex {
	if d == nil {
		return nil
	}
	return d.topics.indexes[topicIdentity{name, id}]
}

// TopicClock increases whenever a part of a topic may have changed, except for its floor.
func (st *State) TopicClock() uint64 { return st.topicClock }

// TopicRemovals increases whenever the state loses its last part of a topic.
func (st *State) TopicRemovals() uint64 { return st.topicRemovals }

// EachTopic calls fn, in unspecified order, for the topics that have changed since a TopicClock.
func (d *DB) EachTopic(since uint64, fn func(*TopicIndex)) {
	for _, x := range d.topics.indexes {
		if x.changed > since {
			fn(x)
		}
	}
}

func (d *DB) addToIndex(s *StreamValue) {
	role, spec := *s.role, s.role.spec()
	of := topicIdentity{topic.NameOf(s.name), spec.ID}
	role.index = d.topics.indexes[of]
	if role.index == nil {
		role.index = &TopicIndex{Spec: spec, Name: of.name, db: d}
		role.index.shards, role.index.changedAt = make([]*StreamValue, spec.Shards), make([]uint64, spec.Shards)
		d.topics.indexes[of] = role.index
		d.topics.sorted = nil
	}
	s.role = &role
	role.index.keys++
	role.store(s)
}

func (d *DB) removeFromIndex(s *StreamValue) {
	x := s.role.index
	s.role.store(nil)
	x.keys--
	if x.keys == 0 {
		d.state.topicRemovals++
		d.topics.sorted = nil
		delete(d.topics.indexes, topicIdentity{x.Name, x.ID})
	}
}

// invalidateIndex is called before and after a command changes a stream.
func (s *StreamValue) invalidateIndex() {
	if s.role != nil && s.role.index != nil && !s.removed {
		s.role.store(s)
	}
}

// store records the current stream that has the role.
func (r *topicRole) store(s *StreamValue) {
	x := r.index
	x.mu.Lock()
	defer x.mu.Unlock()
	x.db.state.topicClock++
	x.changed, x.derived = x.db.state.topicClock, nil
	if r.shard == nil {
		x.definition = s
	} else {
		x.shards[r.shard.Number], x.changedAt[r.shard.Number] = s, x.changed
	}
}

// Definition returns nil if the definition is in another partition.
func (x *TopicIndex) Definition() *topic.Definition { return x.definition.Definition() }

// Shard returns a shard for reading, or nil. Its entries must be read through its key.
func (x *TopicIndex) Shard(shard int) *StreamValue { return x.shards[shard] }

// ShardKey returns the key of a shard that exists. It must not be modified.
func (x *TopicIndex) ShardKey(shard int) []byte { return asBytes(x.shards[shard].name) }

// Bounds returns the bounds of each shard, and whether all shards of the span are active.
func (x *TopicIndex) Bounds(span topic.Span) (all []topic.Bounds, active bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.bounds == nil {
		x.bounds, x.active = make([]topic.Bounds, x.Shards), make([]bool, x.Shards)
	}
	x.refreshLocked(&x.boundsAt, func(shard int, s *StreamValue) {
		x.active[shard] = s.Shard().Serves(x.ID)
		if s != nil {
			newest, _ := s.LastEntryID()
			watermark := s.Shard().Watermark(s.LastID())
			x.bounds[shard] = topic.Bounds{Low: watermark, High: watermark, Newest: newest, Trimmed: s.Shard().Trimmed}
		}
	})
	return x.bounds, !slices.Contains(x.active[span.First:span.Last+1], false)
}

// refreshLocked calls update for the shards that have changed since a cache was valid.
func (x *TopicIndex) refreshLocked(validAt *uint64, update func(shard int, s *StreamValue)) {
	since := *validAt
	if since == x.changed {
		return
	}
	for shard, at := range x.changedAt {
		if at > since {
			update(shard, x.shards[shard])
		}
	}
	*validAt = x.changed
}

// RaiseFloors raises the watermarks of an active span. It leaves the outlooks valid.
func (x *TopicIndex) RaiseFloors(span topic.Span, floor streams.ID) {
	bounds, _ := x.Bounds(span)
	for shard := range span.Each {
		if !bounds[shard].Low.Less(floor) {
			continue
		}
		s := x.shards[shard]
		if s.epoch != x.db.state.epoch {
			s, _ = x.db.GetForWrite(x.ShardKey(shard), 0).StreamForWrite()
		}
		raised := *s.Shard()
		raised.Floor = floor
		s.SetShard(&raised)
		bounds[shard].Low, bounds[shard].High = floor, floor
		x.db.state.changed = true
	}
}

// Group returns the index of a group that exists in some shard.
func (x *TopicIndex) Group(name []byte) *GroupIndex {
	x.mu.Lock()
	defer x.mu.Unlock()
	index := x.groups[string(name)]
	if index == nil {
		if x.groups == nil {
			x.groups = map[string]*GroupIndex{}
		}
		index = &GroupIndex{Outlooks: make([]groups.Outlook, x.Shards), Owners: make([]string, x.Shards)}
		x.groups[string(name)] = index
	}
	x.refreshLocked(&index.validAt, func(shard int, s *StreamValue) {
		index.Outlooks[shard], index.Owners[shard] = groups.Outlook{DueAt: math.MaxInt64}, ""
		if s == nil {
			return
		}
		if g := s.Group(name); g != nil {
			index.Outlooks[shard], index.Owners[shard] = groups.OutlookOf(g, s.Stream), g.Name(g.Rules().Owner())
		}
	})
	return index
}

func (x *TopicIndex) forgetGroup(name string) {
	x.mu.Lock()
	defer x.mu.Unlock()
	delete(x.groups, name)
}

// Assignees returns topic.Assign for the members of a group. The result is immutable.
func (x *TopicIndex) Assignees(g *GroupIndex, members []topic.Member, span topic.Span) []string {
	x.mu.Lock()
	defer x.mu.Unlock()
	return g.assignment.Of(members, x.Shards, span.Last)
}

// KnownIdle returns the shards in which a group is known to have no work. It needs no lock of the state.
func (x *TopicIndex) KnownIdle(group []byte, now int64) (idle [topic.MaxShards]bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if index := x.groups[string(group)]; index != nil {
		for shard, o := range index.Outlooks {
			idle[shard] = x.changedAt[shard] <= index.validAt && o.DueAt > now
		}
	}
	return idle
}
