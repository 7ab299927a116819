package placement_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/server/cluster/placement"
)

const gb = 1 << 30

// world carries orders out at once.
type world struct {
	placement.Cluster
	ops, rounds int
	copied      map[uint64]int // replicas, by the node that got them
}

func newWorld(rng *rand.Rand, nodes, zones, partitions int, largest int64) *world {
	w := &world{Cluster: placement.Cluster{Replicas: 3}, copied: map[uint64]int{}}
	for i := range nodes {
		n := placement.Node{ID: uint64(i + 1), Up: true, Room: placement.Size{Memory: 16 * gb, Disk: 500 * gb}}
		if zones > 0 {
			n.Zone = fmt.Sprint("z", i%zones)
		}
		w.Nodes = append(w.Nodes, n)
	}
	w.Partitions = []placement.Partition{{}}
	for i := range partitions {
		p := placement.Partition{Number: uint32(i + 1), Slots: 100, Size: placement.Size{Memory: rng.Int64N(largest), Disk: rng.Int64N(30 * largest)}}
		for len(p.Nodes) < min(3, nodes) {
			if id := uint64(rng.IntN(nodes) + 1); !slices.Contains(p.Nodes, id) {
				p.Nodes = append(p.Nodes, id)
			}
		}
		w.Partitions = append(w.Partitions, p)
	}
	return w
}

// settle carries orders out until there are none. It reports whether that took at most so many.
func (w *world) settle(highest int) bool {
	w.ops, w.rounds = 0, 0
	for ops := placement.Next(&w.Cluster); len(ops) > 0; ops = placement.Next(&w.Cluster) {
		for _, o := range ops {
			w.carryOut(o)
		}
		w.ops, w.rounds = w.ops+len(ops), w.rounds+1
		if w.ops > highest {
			return false
		}
	}
	return true
}

func (w *world) carryOut(o placement.Operation) {
	p := &w.Partitions[o.Partition]
	made := *p
	made.Number = uint32(len(w.Partitions))
	switch o.Kind {
	case placement.Place:
		for _, id := range o.Nodes {
			if p.Nodes != nil && !slices.Contains(p.Nodes, id) {
				w.copied[id]++
			}
		}
		p.Nodes = o.Nodes
		return
	case placement.Split:
		made.Slots, made.Size = p.Slots/2, placement.Size{Memory: p.Size.Memory / 2, Disk: p.Size.Disk / 2}
	}
	p.Slots, p.Size, p.Busy, made.Busy = p.Slots-made.Slots, placement.Size{Memory: p.Size.Memory - made.Size.Memory, Disk: p.Size.Disk - made.Size.Disk}, false, false
	w.Partitions = append(w.Partitions, made)
}

func (w *world) counts() (least, highest int) {
	has := map[uint64]int{}
	for _, p := range w.Partitions {
		for _, id := range p.Nodes {
			has[id]++
		}
	}
	least = len(w.Partitions)
	for _, n := range w.Nodes {
		if n.Up && !n.Leaving {
			least, highest = min(least, has[n.ID]), max(highest, has[n.ID])
		}
	}
	return least, highest
}

// faults returns what is wrong with a cluster at rest, whose nodes have room.
func (w *world) faults() (found []string) {
	zones, usable := map[string]bool{}, 0
	for _, n := range w.Nodes {
		if n.Up && !n.Leaving {
			zones[n.Zone], usable = true, usable+1
		}
	}
	for _, p := range w.Partitions {
		if p.Nodes == nil || usable <= w.Replicas {
			continue
		}
		in := map[string]bool{}
		for _, id := range p.Nodes {
			n := w.Nodes[id-1]
			in[n.Zone] = true
			if !n.Up || n.Leaving {
				found = append(found, fmt.Sprintf("partition %d is on the lost node %d", p.Number, id))
			}
		}
		if len(slices.Compact(slices.Sorted(slices.Values(p.Nodes)))) != w.Replicas || len(in) < min(len(zones), w.Replicas) {
			found = append(found, fmt.Sprintf("partition %d is on the nodes %v, in %d of %d zones", p.Number, p.Nodes, len(in), len(zones)))
		}
	}
	return found
}

func TestOrdersEndWithEachPartitionInAsManyZonesAsCanBe(t *testing.T) {
	suite.Heavy(t, suite.Gate, "10,000 random clusters; TestRules has fixed ones")
	for seed := range uint64(10_000) {
		rng := rand.New(rand.NewPCG(seed, 0))
		nodes, roomy := 1+rng.IntN(9), seed%2 == 0
		largest := int64(100 << 20)
		if !roomy {
			largest = 1 << (28 + rng.IntN(6))
		}
		w := newWorld(rng, nodes, rng.IntN(5), rng.IntN(3*nodes), largest)
		w.Replicas, w.Splits = []int{3, 3, 5}[rng.IntN(3)], rng.IntN(2) == 0
		for i := range w.Nodes {
			switch n := &w.Nodes[i]; rng.IntN(12) {
			case 0:
				n.Leaving = i > 0
			case 1:
				n.Up, n.Down = false, placement.DownFor
			case 2:
				n.Room.Memory *= 4
			}
		}
		if !w.settle(5000) {
			t.Fatalf("seed %d: orders don't end: %+v", seed, placement.Next(&w.Cluster))
		}
		if found := w.faults(); roomy && found != nil {
			t.Fatalf("seed %d: %v", seed, found)
		}
	}
}

func TestFirstPlacementLeavesNothingToMove(t *testing.T) {
	for nodes := 4; nodes <= 21; nodes++ {
		for _, zones := range []int{0, 2, 3} {
			w := newWorld(rand.New(rand.NewPCG(1, 0)), nodes, zones, 2*nodes, 1)
			for i := range w.Partitions {
				w.Partitions[i].Nodes = nil
			}
			for _, o := range placement.First(&w.Cluster) {
				w.carryOut(o)
			}
			if later, found := placement.Next(&w.Cluster), w.faults(); later != nil || found != nil {
				t.Errorf("%d nodes in %d zones: %v %v", nodes, zones, later, found)
			}
		}
	}
}

func TestRules(t *testing.T) {
	for name, row := range map[string]struct {
		change func(*world)
		want   string
	}{
		"at rest":                     {func(*world) {}, "[]"},
		"a node is down for a moment": {func(w *world) { w.Nodes[0].Up, w.Nodes[0].Down = false, placement.DownFor-1 }, "[]"},
		"a node is lost":              {func(w *world) { w.Nodes[0].Up, w.Nodes[0].Down = false, placement.DownFor }, "[{0 1 [2 3 4] node 0000000000000001 has been down for 15 minutes}]"},
		"a node is too full":          {func(w *world) { w.Nodes[1].Other.Disk, w.Partitions[1].Size.Disk = 400*gb, 20*gb }, "[{0 1 [1 3 4] node 0000000000000002 is 84% full}]"},
		"an operator has placed it": {func(w *world) {
			w.Nodes[1].Other.Disk, w.Partitions[1].Size.Disk, w.Partitions[1].Pinned = 400*gb, 20*gb, true
		}, "[]"},
		"a large partition":             {func(w *world) { w.Partitions[1].Size.Memory = gb }, "[]"},
		"a large partition, with auto":  {func(w *world) { w.Partitions[1].Size.Memory, w.Splits = gb, true }, "[{1 1 [] it uses at least 1/16 of a node's memory or disk}]"},
		"a busy partition, with auto":   {func(w *world) { w.Partitions[1].Busy, w.Splits = true, true }, "[{1 1 [] it uses at least half a CPU core}]"},
		"no more nodes than replicas":   {func(w *world) { w.Partitions[1].Busy, w.Splits, w.Replicas, w.Partitions[1].Nodes = true, true, 5, nil }, "[]"},
		"the only partition":            {func(w *world) { w.Partitions = []placement.Partition{{Slots: 100}} }, "[]"},
		"partition 0 has slots":         {func(w *world) { w.Partitions[0].Slots = 1 }, "[{2 0 [] partition 0 stays on all nodes}]"},
		"a cluster of earlier versions": {func(w *world) { w.Partitions[0].Slots, w.Partitions[1].Nodes, w.Replicas = 1, nil, 0 }, "[]"},
		"a replica is on its way":       {func(w *world) { w.Partitions[0].Slots, w.Partitions[1].Coming = 1, []uint64{1} }, "[]"},
	} {
		w := newWorld(rand.New(rand.NewPCG(1, 1)), 4, 0, 1, 1)
		w.Partitions[1].Nodes = []uint64{1, 2, 3}
		row.change(w)
		if got := fmt.Sprint(placement.Next(&w.Cluster)); got != row.want {
			t.Errorf("%s: %s, want %s", name, got, row.want)
		}
	}
}

// With -v it prints the figures of the page on partitions.
func TestThousandNodesAndTheDayOnWhichTheLargestDies(t *testing.T) {
	suite.Heavy(t, suite.Trials, "a further size: 10,000 partitions")
	const nodes, partitions = 1000, 10_000
	w := newWorld(rand.New(rand.NewPCG(1, 1)), nodes, 0, partitions, 200<<20)
	for i := range partitions { // as the rules would have left it, but the first node has a tenth of all
		p := &w.Partitions[i+1]
		p.Nodes = []uint64{uint64(3*i%(nodes-1) + 2), uint64((3*i+1)%(nodes-1) + 2), uint64((3*i+2)%(nodes-1) + 2)}
		if i%10 == 0 {
			p.Nodes[0] = 1
		}
	}
	w.Nodes[0].Up, w.Nodes[0].Down = false, placement.DownFor
	first := placement.Next(&w.Cluster)
	if !w.settle(2*partitions) || w.faults() != nil {
		t.Fatalf("after %d orders: %v", w.ops, w.faults())
	}
	least, highest := w.counts()
	if len(first) != nodes-1 || highest-least > 1 {
		t.Errorf("%d replicas are made at once; nodes have %d to %d", len(first), least, highest)
	}
	t.Logf("%d replicas are made at once; at rest after %d orders in %d rounds, with %d to %d replicas a node", len(first), w.ops, w.rounds, least, highest)
}

func BenchmarkNextOfThousandNodes(b *testing.B) {
	w := newWorld(rand.New(rand.NewPCG(1, 1)), 1000, 0, 10_000, 200<<20)
	for b.Loop() {
		placement.Next(&w.Cluster)
	}
}

func TestEachNodeOfARingLeadsOnePartition(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 1))
	for range 200 {
		ids, nodes := rng.Perm(6), make([][]uint64, 6)
		for p := range nodes {
			nodes[p] = slices.Sorted(slices.Values([]uint64{uint64(ids[p]), uint64(ids[(p+1)%6]), uint64(ids[(p+2)%6])}))
		}
		leaders := placement.Leaders(nodes)
		for p, leader := range leaders {
			if !slices.Contains(nodes[p], leader) || slices.Index(leaders, leader) != p {
				t.Fatalf("the leaders of %v are %v", nodes, leaders)
			}
		}
	}
}
