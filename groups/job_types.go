package groups

import (
	"slices"
	"sort"
	"unsafe"

	"github.com/millrace-io/millrace/internal/state/filter"
)

// TypeField is the field of an entry that names the type of its job.
const TypeField = "type"

// A job beyond these limits has no type. They are part of the replicated behavior.
const (
	maxTypes     = 4095 // in use by one group
	maxTypeBytes = 256
)

// TypeOf returns the type of an entry, which is a list of alternating names and values. It is empty if there is none.
func TypeOf(entry [][]byte) []byte {
	name, _ := filter.Value(entry, TypeField)
	if len(name) > maxTypeBytes {
		return nil
	}
	return name
}

// typeID is the number by which a group's tables refer to a type.
type typeID uint16

const noType typeID = 0

// jobType is what a group knows about one type.
type jobType struct {
	name string
	// The rows that refer to the type in the lookahead, in subqueues.values and in records.started.
	// They are not counted for noType.
	queued, pending, recorded int

	inFlight     int
	turns, ready int // the sub-queues that are filed under the type, and the jobs that they offer
	// unservedSince is when maintenance first saw a turn since the last delivery, or 0. It is only
	// for monitoring, and snapshots omit it.
	unservedSince int64
}

func (t *jobType) unused() bool { return t.queued+t.pending+t.recorded == 0 }

// jobTypes interns the names of types. A name keeps its ID until all IDs are taken, so a type whose
// jobs come and go costs no allocation. The methods that only read accept a nil receiver.
type jobTypes struct {
	byID      []jobType // begins with noType
	byName    []typeID  // without noType
	nameBytes int64
	shared    bool // a clone has the same slices
}

func (ts *jobTypes) clone() *jobTypes {
	if ts == nil {
		return nil
	}
	ts.shared = true
	return new(*ts)
}

func (ts *jobTypes) bytes() int64 {
	if ts == nil {
		return 0
	}
	return ts.nameBytes + int64(len(ts.byID))*int64(unsafe.Sizeof(jobType{})+unsafe.Sizeof(noType))
}

// len returns the number of names, which is also the highest ID.
func (ts *jobTypes) len() int {
	if ts == nil {
		return 0
	}
	return len(ts.byName)
}

func (ts *jobTypes) nameOf(id typeID) string {
	if id == noType {
		return ""
	}
	return ts.byID[id].name
}

// ready returns how many jobs the sub-queues that have a turn offer.
func (ts *jobTypes) ready() (n int64) {
	for i := range ts.byID {
		n += int64(ts.byID[i].ready)
	}
	return n
}

// position returns the index in byName at which a name is, or would be.
func (ts *jobTypes) position(name []byte) int {
	return sort.Search(ts.len(), func(i int) bool { return ts.byID[ts.byName[i]].name >= string(name) })
}

// find returns noType for a name that has no ID.
func (ts *jobTypes) find(name []byte) typeID {
	if at := ts.position(name); at < ts.len() && ts.byID[ts.byName[at]].name == string(name) {
		return ts.byName[at]
	}
	return noType
}

// editTypes returns the group's types for writing, and creates them if necessary.
func (g *Group) editTypes() *jobTypes {
	if g.types == nil {
		g.types = &jobTypes{byID: make([]jobType, 1)}
	}
	if ts := g.types; ts.shared {
		ts.byID, ts.byName, ts.shared = slices.Clone(ts.byID), slices.Clone(ts.byName), false
	}
	return g.types
}

// editType returns a type for writing. It is valid until the next call of intern.
func (g *Group) editType(id typeID) *jobType { return &g.editTypes().byID[id] }

// editEachType calls change for every type, including noType.
func (g *Group) editEachType(change func(*jobType)) {
	if g.types == nil {
		return
	}
	all := g.editTypes().byID
	for i := range all {
		change(&all[i])
	}
}

// intern returns the ID of a type, or noType if the name is empty or all IDs are in use. The caller must
// store a row with the ID before the next call.
func (g *Group) intern(name []byte) typeID {
	if id := g.types.find(name); id != noType || len(name) == 0 {
		return id
	}

	ts := g.editTypes()
	id := ts.freeID()
	if id != noType {
		ts.byName = slices.Insert(ts.byName, ts.position(name), id)
		ts.byID[id].name = string(name)
		ts.nameBytes += int64(len(name))
	}
	return id
}

// freeID returns an ID that has no name, or noType. At the limit, it takes the ID of an unused type.
func (ts *jobTypes) freeID() typeID {
	if ts.len() < maxTypes {
		ts.byID = append(ts.byID, jobType{})
		return typeID(len(ts.byID) - 1)
	}

	for at, id := range ts.byName {
		if t := &ts.byID[id]; t.unused() {
			ts.nameBytes -= int64(len(t.name))
			ts.byName = slices.Delete(ts.byName, at, at+1)
			return id
		}
	}
	return noType
}

// isType reports whether a restored column is the ID of a type, or noType.
func (ts *jobTypes) isType(column uint64) bool { return column <= uint64(ts.len()) }
