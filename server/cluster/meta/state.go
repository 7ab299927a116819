package meta

import (
	"maps"
	"slices"
)

// Limits of the state.
const (
	MaxNodes      = 1024
	MaxPartitions = 16384 // one for each slot
	// MaxOrder is the highest node number. It limits how many nodes can ever join a cluster, including nodes that were later removed.
	MaxOrder       = 1<<15 - 1
	maxRemoved     = MaxOrder
	maxText        = 255 // maximum length of an address, a name or a cluster ID
	maxSettings    = 1024
	maxSettingKey  = 128
	maxSettingText = 64 << 10
)

// State is the replicated state of the meta group. The zero value is the state before bootstrap.
type State struct {
	version    uint64
	cluster    string
	partitions uint32
	lastOrder  uint32
	nodes      []Node // sorted by ID (invariant 1)
	removed    []uint64
	settings   map[string]string
	layout     layout
}

// Begun reports whether the cluster has been bootstrapped.
func (s *State) Begun() bool { return s.cluster != "" }

// Version returns the number of changes so far.
func (s *State) Version() uint64 { return s.version }

// Cluster returns the cluster ID, which is empty before bootstrap.
func (s *State) Cluster() string { return s.cluster }

// Partitions returns the initial partition count. Layout returns the current partitions.
func (s *State) Partitions() uint32 { return s.partitions }

// Setting returns a setting of the cluster.
func (s *State) Setting(key string) (value string, ok bool) {
	value, ok = s.settings[key]
	return value, ok
}

// Settings returns the keys of all settings, ascending.
func (s *State) Settings() []string { return slices.Sorted(maps.Keys(s.settings)) }

// Clone returns an independent copy of the state.
func (s *State) Clone() *State {
	c := *s
	c.nodes, c.removed, c.settings = slices.Clone(s.nodes), slices.Clone(s.removed), maps.Clone(s.settings)
	c.layout = s.layout.clone()
	return &c
}
