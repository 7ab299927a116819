package topic

import (
	"encoding/binary"
	"slices"
	"strings"

	"github.com/cespare/xxhash/v2"
)

// Roster lists the live consumers of a group with EXCLUSIVE, as one shard knows them.
type Roster struct {
	Group    string
	Assignee string   // below feature level 5, the member to which this shard is assigned
	Members  []Member // in order of name
}

// Member is a consumer, and the time of its last logged read.
type Member struct {
	Name string
	Seen int64 // 0 in a spare copy of the roster
}

// Find returns the index at which a consumer is, or would be.
func (r Roster) Find(consumer string) (int, bool) {
	return slices.BinarySearchFunc(r.Members, consumer, func(m Member, name string) int { return strings.Compare(m.Name, name) })
}

// SameNames reports whether two lists have the same members.
func SameNames(a, b []Member) bool {
	return slices.EqualFunc(a, b, func(m, n Member) bool { return m.Name == n.Name })
}

// Assign returns the member to which each shard up to last is assigned. It uses rendezvous hashing
// with bounded loads: the members get equal numbers of shards, give or take one, and few shards move
// when a member comes or goes.
func Assign(members []Member, shards, last int) []string {
	assignees := make([]string, last+1)
	if len(members) == 0 {
		return assignees
	}
	loads, seeds := make([]int, len(members)), make([]uint64, len(members))
	for i, m := range members {
		seeds[i] = xxhash.Sum64String(m.Name)
	}
	share, spare := shards/len(members), shards%len(members)
	for shard := range assignees {
		best, highest := 0, uint64(0)
		for i, seed := range seeds {
			if loads[i] >= share+min(spare, 1) {
				continue
			}
			if w := weight(seed, shard); w >= highest {
				best, highest = i, w
			}
		}
		loads[best]++
		if loads[best] > share {
			spare--
		}
		assignees[shard] = members[best].Name
	}
	return assignees
}

// Assignment caches the result of Assign for one topic. The zero value is ready to use.
type Assignment struct {
	members   []Member
	assignees []string
}

// Of is like Assign.
func (a *Assignment) Of(members []Member, shards, last int) []string {
	if len(a.assignees) != last+1 || !a.holdsFor(members, shards) {
		a.assignees = Assign(members, shards, last)
	}
	a.members = members
	return a.assignees
}

func (a *Assignment) holdsFor(members []Member, shards int) bool {
	n := len(a.members)
	if len(members) == n {
		return n == 0 || &members[0] == &a.members[0] || SameNames(members, a.members)
	}
	if len(members) != n+1 || n < shards {
		return false
	}
	// Each member has at most one shard, so a new one matters only if it wins a shard.
	i := 0
	for i < n && members[i].Name == a.members[i].Name {
		i++
	}
	seed := xxhash.Sum64String(members[i].Name)
	for shard, assignee := range a.assignees {
		if weight(seed, shard) >= weight(xxhash.Sum64String(assignee), shard) {
			return false
		}
	}
	return SameNames(members[i+1:], a.members[i:])
}

func weight(seed uint64, shard int) uint64 {
	var b [9]byte
	binary.LittleEndian.PutUint64(b[:], seed)
	b[8] = byte(shard)
	return xxhash.Sum64(b[:])
}
