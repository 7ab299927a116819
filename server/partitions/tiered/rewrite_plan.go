package tiered

import (
	"cmp"
	"maps"
	"slices"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/streams"
)

const (
	// One pass plans at most about this many ranges and bytes.
	maxPlanned      = 1 << 17
	maxPlannedBytes = 1 << 30
	// Blocks below smallBlock are merged, up to maxMerged bytes at a time.
	smallBlock = commands.BlockBytes / 2
	maxMerged  = 1 << 20
)

// packUsage is how much of a pack the streams of this node use.
type packUsage struct {
	pack                   *streams.Pack
	size, occupied, needed int64
	ranges                 int
	led                    bool // a partition that this node leads uses it
	sparse                 bool // it is to be rewritten
}

type usage map[streams.PackNumber]*packUsage

func (u usage) count(v *keyspace.View, led bool) {
	v.EachPack(func(_ keyspace.StreamName, h streams.Held) bool {
		one := u[h.Number()]
		if one == nil {
			one = &packUsage{pack: h.Pack, size: h.Size()}
			u[h.Number()] = one
		}
		one.occupied += h.Occupied
		one.needed += h.Needed
		one.ranges++
		one.led = one.led || led
		return true
	})
}

// slack returns by how much the size of the packs exceeds that of the streams' blocks.
func (u usage) slack() (bytes int64) {
	for _, one := range u {
		bytes += one.size - one.occupied
	}
	return bytes
}

// sparsest returns the sparsest packs, until at most the given share of the rest is garbage. At least a third of each is.
func (u usage) sparsest(garbageShare float64) []*packUsage {
	var total, garbage int64
	for _, one := range u {
		total += one.size
		garbage += max(one.size-one.needed, 0)
	}
	all := slices.DeleteFunc(slices.Collect(maps.Values(u)), func(one *packUsage) bool { return !one.led || 3*one.needed > 2*one.size })
	slices.SortFunc(all, func(a, b *packUsage) int { return cmp.Compare(a.needed*b.size, b.needed*a.size) })
	for i, one := range all {
		if float64(garbage) <= garbageShare*float64(total) {
			return all[:i]
		}
		total -= one.size - one.needed
		garbage -= one.size - one.needed
	}
	return all
}

// sparseByFile returns the packs that are worth rewriting on a nearly full disk. Space is freed a file at a time, so they are
// grouped by file, beginning with the file that has the most garbage.
func (u usage) sparseByFile(s *Store) (all []*packUsage) {
	inFile, garbage := map[uint64][]*packUsage{}, map[uint64]int64{}
	for _, one := range u {
		if !one.led || float64(one.size-one.needed) < scarceGarbage*float64(one.size) {
			continue
		}
		if file, ok := s.FileOf(one.pack); ok {
			inFile[file] = append(inFile[file], one)
			garbage[file] += one.size - one.needed
		}
	}
	files := slices.Collect(maps.Keys(inFile))
	slices.SortFunc(files, func(a, b uint64) int { return cmp.Compare(garbage[b], garbage[a]) })
	for _, file := range files {
		all = append(all, inFile[file]...)
	}
	return all
}

// mark selects the first of the packs that can be rewritten completely within the given space: a pack that is rewritten in part
// frees nothing. The leaders of the other partitions write to the same disks, so this node uses only its share.
func (u usage) mark(sparse []*packUsage, space int64) (any bool) {
	var led, planned int64
	for _, one := range u {
		if one.led {
			led++
		}
	}
	share := min(space/int64(max(len(u), 1))*led, maxPlannedBytes)
	ranges := 0
	for _, one := range sparse {
		if ranges >= maxPlanned || planned > share {
			break
		}
		if planned+one.needed <= space {
			one.sparse = true
			ranges += one.ranges
			planned += one.needed
		}
	}
	return ranges > 0
}

// plannedRange is a run of a stream's consecutive packs or blocks.
type plannedRange struct {
	commands.PackRange
	blocks int
	bytes  int64
}

// planRuns returns up to limit runs of wanted blocks, each with minBlocks to maxBlocks, and about maxBytes at most.
func planRuns(v *keyspace.View, limit, minBlocks, maxBlocks int, maxBytes int64, wanted func(streams.Held) bool) (plan []plannedRange) {
	var run plannedRange
	end := func() {
		if run.blocks >= minBlocks {
			plan = append(plan, run)
		}
		run = plannedRange{}
	}
	v.EachPack(func(name keyspace.StreamName, h streams.Held) bool {
		selected := wanted(h)
		if !selected || name != run.StreamName || run.blocks == maxBlocks || run.bytes >= maxBytes {
			end()
		}
		if !selected {
			return true
		}
		if run.blocks == 0 {
			run.StreamName, run.From = name, h.First
		}
		run.To = h.Last
		run.blocks++
		run.bytes += h.Occupied
		return len(plan) < limit
	})
	end()
	return plan
}
