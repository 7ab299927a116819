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
	Assignee string   // the member to which this shard is assigned
	Members  []Member // in order of name
}

// Member is a consumer, and the time of its last logged read.
type Member struct {
	Name string
	Seen int64
}

// Find returns the index at which a consumer is, or would be.
func (r Roster) Find(consumer string) (int, bool) {
	return slices.BinarySearchFunc(r.Members, consumer, func(m Member, name string) int { return strings.Compare(m.Name, name) })
}

// Assign returns the member to which a shard is assigned. It uses rendezvous hashing with bounded loads: the members get equal numbers
// of shards, give or take one, and few shards move when a member comes or goes. members must not be empty.
func Assign(members []Member, shards, shard int) string {
	loads, seeds := make([]int, len(members)), make([]uint64, len(members))
	for i, m := range members {
		seeds[i] = xxhash.Sum64String(m.Name)
	}
	share, spare := shards/len(members), shards%len(members)
	best := 0
	for s := range shard + 1 {
		highest := uint64(0)
		for i, seed := range seeds {
			if w := weight(seed, s); w >= highest && loads[i] < share+min(spare, 1) {
				best, highest = i, w
			}
		}
		loads[best]++
		if loads[best] > share {
			spare--
		}
	}
	return members[best].Name
}

func weight(seed uint64, shard int) uint64 {
	var b [9]byte
	binary.LittleEndian.PutUint64(b[:], seed)
	b[8] = byte(shard)
	return xxhash.Sum64(b[:])
}
