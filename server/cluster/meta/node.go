package meta

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
)

// Node is a node of the cluster.
type Node struct {
	ID uint64
	// Order is the node's number, assigned in join order from 1. It never changes.
	Order  uint32
	Phase  Phase
	Addr   string // address for other nodes
	Client string // address for clients; empty until the node listens
	Name   string
}

// Phase is the membership phase of a node: joining, member or leaving.
type Phase uint8

// The phases. Package cluster adds joining nodes to every group, and removes leaving nodes
// from every group.
const (
	Joining Phase = 1 + iota
	Member
	Leaving
)

func (p Phase) String() string {
	switch p {
	case Joining:
		return "joining"
	case Member:
		return "member"
	case Leaving:
		return "leaving"
	}
	return "unknown"
}

// FormatID formats a node ID as 16 hex digits, the form used in commands, logs and tools.
func FormatID(id uint64) string { return fmt.Sprintf("%016x", id) }

// ParseID parses the output of FormatID.
func ParseID(text string) (uint64, error) {
	id, err := strconv.ParseUint(text, 16, 64)
	if err != nil || len(text) != 16 || id == 0 {
		return 0, fmt.Errorf("node ID %.40q: must be 16 hex digits, not all 0", text)
	}
	return id, nil
}

func (s *State) find(id uint64) (at int, found bool) {
	return slices.BinarySearchFunc(s.nodes, id, func(n Node, id uint64) int { return cmp.Compare(n.ID, id) })
}

// Node returns the node with the given ID.
func (s *State) Node(id uint64) (Node, bool) {
	at, found := s.find(id)
	if !found {
		return Node{}, false
	}
	return s.nodes[at], true
}

// ByOrder returns the node with the given number.
func (s *State) ByOrder(order uint32) (Node, bool) {
	for _, n := range s.nodes {
		if n.Order == order {
			return n, true
		}
	}
	return Node{}, false
}

// Nodes returns all nodes, sorted by ID. The caller must not modify the slice.
func (s *State) Nodes() []Node { return s.nodes }

// Removed reports whether the node with the given ID was removed.
func (s *State) Removed(id uint64) bool {
	_, found := slices.BinarySearch(s.removed, id)
	return found
}

// RemovedIDs returns the IDs of all removed nodes, in ascending order. The caller must not modify the slice.
func (s *State) RemovedIDs() []uint64 { return s.removed }
