package keyspace

import (
	"slices"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/idmp"
	"github.com/millrace-io/millrace/internal/state/keyed"
	"github.com/millrace-io/millrace/internal/state/scheduled"
	"github.com/millrace-io/millrace/internal/state/workflow"
	"github.com/millrace-io/millrace/streams"
)

// StreamValue is a stream with its consumer groups and idempotent producers. It is immutable once a point-in-time View shares it:
// StreamForWrite and GroupForWrite then return copies (invariant 3 in doc.go).
type StreamValue struct {
	*streams.Stream
	db            *DB
	name          string // name of its key
	producers     idmp.Producers
	groups        []*heldGroup // in byte order of their names; the slice is not shared
	epoch         uint64       // the state's epoch when this value was created
	bytes         int64        // memory without the groups, when last measured
	groupBytes    int64        // sum of the groups' bytes
	size          streamSize   // tiered storage totals, when last measured
	retention     *Retention   // nil if none is set
	rules         *RuleIndex   // nil if no group has delivery rules
	role          *topicRole   // nil unless the stream is part of a topic
	scheduled     scheduled.Entries
	names         groups.JobNames // of the unfinished jobs that schedules have added
	workflows     *workflow.Graph // nil unless it has workflows, or jobs wait for others or were cancelled while they did
	unreviewed    []idRange       // see ReviewDependencies; empty between commands
	index         *keyed.Index    // nil without UNIQUEBY and COMPACTBY
	trimmedBelow  streams.ID      // see TrimmedBelow
	requestedAt   int64           // see RequestMaintenance; may differ between replicas
	maintenanceAt int64           // its time in the database's maintenance queue; 0 if it is not queued
	freedAt       int64           // see RequestRetention; may differ between replicas
	sweepAt       int64           // see PostponeSweep; may differ between replicas
	yielded       bool            // maintenanceAt must not move forward in the queue; see Yield
	outdated      bool            // a group needs an upgrade
	unordered     bool            // see State.HasUnordered
	hasQueue      bool            // a group is a work queue
	noneParked    bool            // no group had a parked job at the last ParkingGroups, and none has changed since
	noted         bool            // the stream is in State.changes
	removed       bool            // no longer part of the state
}

// heldGroup is a consumer group with its name. If it was created before the latest View, it is copied instead of modified in place.
type heldGroup struct {
	name    string
	group   *groups.Group
	epoch   uint64
	bytes   int64 // memory when last measured
	noted   bool
	removed bool
}

func newStreamValue(d *DB, name string) *StreamValue {
	return &StreamValue{
		Stream: streams.New(), db: d, name: name, epoch: d.state.epoch,
		producers: idmp.New(d.state.settings.IDMP),
	}
}

// successor returns a copy-on-write copy that replaces s, which must not be modified again. The two share each group until
// GroupForWrite copies it.
func (s *StreamValue) successor(epoch uint64) *StreamValue {
	return s.withEntries(s.Successor(), epoch)
}

// withEntries returns a copy of s that has the given entries.
func (s *StreamValue) withEntries(entries *streams.Stream, epoch uint64) *StreamValue {
	return &StreamValue{
		Stream: entries, db: s.db, name: s.name, producers: s.producers.Clone(), groups: slices.Clone(s.groups),
		epoch: epoch, bytes: s.bytes, groupBytes: s.groupBytes, size: s.size, maintenanceAt: s.maintenanceAt,
		retention: s.retention, rules: s.rules, outdated: s.outdated, role: s.role, scheduled: s.scheduled.Clone(), names: s.names.Clone(),
		index: s.index.Clone(), trimmedBelow: s.trimmedBelow, requestedAt: s.requestedAt, freedAt: s.freedAt, sweepAt: s.sweepAt,
		unordered: s.unordered, hasQueue: s.hasQueue, yielded: s.yielded, workflows: s.workflows.Clone(),
	}
}

func (s *StreamValue) memory() int64 {
	n := streamOverhead + s.Stream.Bytes() + s.producers.Bytes() + s.scheduled.Bytes() + s.names.Bytes() + s.index.Bytes() + s.role.memory() + 8*int64(cap(s.groups))
	n += s.workflows.Bytes()
	if s.maintenanceAt != 0 {
		n += maintenanceOverhead
	}
	return n
}

func (g *heldGroup) memory() int64 {
	return groupOverhead + int64(len(g.name)) + g.group.Bytes()
}

func (s *StreamValue) search(name []byte) (index int, found bool) {
	low, high := 0, len(s.groups)
	for low < high {
		mid := int(uint(low+high) >> 1)
		switch g := s.groups[mid]; {
		case g.name == string(name): // the compiler does not copy name, here or below
			return mid, true
		case g.name < string(name):
			low = mid + 1
		default:
			high = mid
		}
	}
	return low, false
}

// Group returns a group for reading, or nil.
func (s *StreamValue) Group(name []byte) *groups.Group {
	if i, ok := s.search(name); ok {
		return s.groups[i].group
	}
	return nil
}

// Producers returns the stream's producers for reading.
func (s *StreamValue) Producers() *idmp.Producers { return &s.producers }

// ProducersForWrite returns the idempotent producers, which may be modified until the next command starts. The stream must have come
// from StreamForWrite or PutStream.
func (s *StreamValue) ProducersForWrite() *idmp.Producers {
	s.assertWritable()
	return &s.producers
}

// NumGroups returns the number of groups.
func (s *StreamValue) NumGroups() int { return len(s.groups) }

// Pending returns the total number of pending entries in all groups.
func (s *StreamValue) Pending() (n int) {
	for _, h := range s.groups {
		n += h.group.Len()
	}
	return n
}

// EachGroup calls fn for each group in byte order of the names, until fn returns false. fn must not create or drop groups.
func (s *StreamValue) EachGroup(fn func(name string, g *groups.Group) bool) {
	for _, g := range s.groups {
		if !fn(g.name, g.group) {
			return
		}
	}
}

// GroupForWrite returns a group that may be modified until the next command starts, or nil if it does not exist. The stream must have
// come from StreamForWrite or PutStream.
func (s *StreamValue) GroupForWrite(name []byte) *groups.Group {
	s.assertWritable()
	i, ok := s.search(name)
	if !ok {
		return nil
	}
	g := s.groups[i]
	if g.epoch != s.epoch {
		g = &heldGroup{name: g.name, group: g.group.Clone(), epoch: s.epoch, bytes: g.bytes}
		s.groups[i] = g
	}
	s.db.state.changed, s.noneParked = true, false
	s.db.state.noteGroup(s, g)
	return g.group
}

// ParkingGroups returns the groups that have parked jobs. The stream must be writable. While no group has any or
// changes, it does not visit them, so that an XADD with a trim need not.
func (s *StreamValue) ParkingGroups() (names []string) {
	s.assertWritable()
	if s.noneParked {
		return nil
	}
	for _, g := range s.groups {
		if g.group.Parked() > 0 {
			names = append(names, g.name)
		}
	}
	s.noneParked = names == nil
	return names
}

// CreateGroup adds a group, replacing any with the same name. The stream takes ownership of the group.
func (s *StreamValue) CreateGroup(name []byte, group *groups.Group) {
	s.DropGroup(name)
	i, _ := s.search(name)
	g := &heldGroup{name: string(name), group: group, epoch: s.epoch}
	s.groups, s.noneParked = slices.Insert(s.groups, i, g), false
	s.hasQueue = s.hasQueue || group.Policy().Queue()
	s.CloseJobs(group.LastID())
	s.noteGroupDeleted(g.name, streams.ID{})
	s.db.state.changed = true
	s.db.state.noteGroup(s, g)
	s.db.state.noteStream(s)
}

// DropGroup removes a group. It returns false if the group does not exist.
func (s *StreamValue) DropGroup(name []byte) bool {
	s.assertWritable()
	i, ok := s.search(name)
	if !ok {
		return false
	}
	g := s.groups[i]
	s.JobsChanged(streams.MinID, streams.MaxID)
	s.CloseJobs(streams.MaxID)
	s.noteGroupDeleted(g.name, s.LastID())
	s.db.account(-g.bytes)
	s.groupBytes -= g.bytes
	if g.epoch == s.epoch {
		g.removed = true
	}
	s.groups = slices.Delete(s.groups, i, i+1)
	if s.role != nil {
		s.role.index.forgetGroup(g.name)
	}
	if g.group.Rules() != nil || s.outdated {
		s.RulesChanged()
	} else if g.group.Policy().Queue() {
		s.findQueues()
	}
	s.db.state.changed = true
	return true
}

// assertWritable panics if a point-in-time view may share the stream.
func (s *StreamValue) assertWritable() {
	if s.epoch != s.db.state.epoch {
		panic("keyspace: change of a stream that was not looked up for writing")
	}
}
