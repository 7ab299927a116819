package replication_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/millrace-io/millrace/replication"
)

var (
	stallSeed  = flag.Uint64("stall-seed", 1, "first seed of TestDisksStallAndLinksBreak")
	stallSeeds = flag.Uint64("stall-seeds", 8, "how many seeds it plays")
)

// Disks stall while links break and recover one by one. Afterwards every node serves its clients.
func TestDisksStallAndLinksBreak(t *testing.T) {
	for i := range *stallSeeds {
		seed := *stallSeed + i
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) { inBubble(t, func(t *testing.T) { stallAndBreak(t, seed) }) })
	}
}

func stallAndBreak(t *testing.T, seed uint64) {
	rng := rand.New(rand.NewPCG(seed, 1))
	g, disks := newStallingGroup(t)
	wait := func(limit time.Duration) { time.Sleep(time.Duration(rng.Int64N(int64(limit)))) }
	links := [][2]uint64{{1, 2}, {1, 3}, {2, 3}}
	w := g.write(g.nodes...)
	for range 10 {
		l := g.find(1 + rng.Uint64N(3))
		if rng.IntN(2) == 0 {
			l = g.leader()
		}
		disks[l.node].stallFor(time.Duration(rng.Int64N(int64(4 * time.Second))))
		for _, link := range links {
			if rng.IntN(2) == 0 || slices.Contains(link[:], l.node) {
				g.link(link, false)
			}
		}
		wait(3 * time.Second)
		for _, i := range rng.Perm(len(links)) {
			g.link(links[i], true)
			wait(300 * time.Millisecond)
		}
	}
	time.Sleep(10 * time.Second) // the last stalls end, and a leader is elected
	w.end()
	w.check(t, g.converged("l"))
	for i, m := range g.nodes {
		m.submit(replication.Change, "PUSH", "after", "v").want(t, fmt.Sprintf(":%d\r\n", i+1))
	}
}

// newStallingGroup starts three voters whose disks can be made to stall.
func newStallingGroup(t *testing.T) (*group, map[uint64]*stallingDisk) {
	g, disks := &group{t: t, cut: make(map[[2]uint64]bool)}, make(map[uint64]*stallingDisk)
	for node := uint64(1); node <= 3; node++ {
		stores := inMemory()
		disks[node] = &stallingDisk{LogStore: stores.Log}
		stores.Log = disks[node]
		g.joinOn(node, stores)
	}
	return g, disks
}

// link breaks or restores a link, and notifies both nodes.
func (g *group) link(of [2]uint64, up bool) {
	g.mu.Lock()
	changed := g.cut[of] == up
	g.cut[of], g.cut[[2]uint64{of[1], of[0]}] = !up, !up
	g.mu.Unlock()
	if !changed {
		return
	}
	g.connect()
	g.find(of[0]).Linked(of[1], up)
	g.find(of[1]).Linked(of[0], up)
}

// stallingDisk is a log whose next write can be made to stall.
type stallingDisk struct {
	raft.LogStore
	stall atomic.Int64
}

func (d *stallingDisk) stallFor(long time.Duration) { d.stall.Store(int64(long)) }

func (d *stallingDisk) StoreLogs(logs []*raft.Log) error {
	time.Sleep(time.Duration(d.stall.Swap(0)))
	return d.LogStore.StoreLogs(logs)
}
