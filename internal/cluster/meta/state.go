package meta

import (
	"maps"
	"slices"
)

// Bounds of the state.
const (
	MaxNodes      = 1024
	MaxPartitions = 16384 // one for each slot
	// MaxOrder is the highest number that a node can get. So this many nodes can join a cluster,
	// including those that were removed.
	MaxOrder       = 1<<15 - 1
	maxRemoved     = MaxOrder
	maxText        = 255 // of an address, a name, a cluster's id
	maxSettings    = 1024
	maxSettingKey  = 128
	maxSettingText = 64 << 10
)

// State is the replicated state of the meta group. The zero value is the state before the cluster
// has begun.
type State struct {
	version    uint64
	cluster    string
	partitions uint32
	lastOrder  uint32
	nodes      []Node // invariant 1
	removed    []uint64
	settings   map[string]string
	layout     layout
}

// Begun reports whether the cluster has begun.
func (s *State) Begun() bool { return s.cluster != "" }

// Version is the number of changes so far.
func (s *State) Version() uint64 { return s.version }

// Cluster is the cluster's id, empty before it has begun.
func (s *State) Cluster() string { return s.cluster }

// Partitions is how many partitions the cluster was made with. Layout has those of now.
func (s *State) Partitions() uint32 { return s.partitions }

// Setting returns a setting of the cluster.
func (s *State) Setting(key string) (value string, ok bool) {
	value, ok = s.settings[key]
	return value, ok
}

// Settings returns the keys of all settings, ascending.
func (s *State) Settings() []string { return slices.Sorted(maps.Keys(s.settings)) }

// Clone returns a copy that does not change with the state.
func (s *State) Clone() *State {
	c := *s
	c.nodes, c.removed, c.settings = slices.Clone(s.nodes), slices.Clone(s.removed), maps.Clone(s.settings)
	c.layout = s.layout.clone()
	return &c
}
