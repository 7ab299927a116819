package tiered_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/cluster/rpc/rpctest"
	"github.com/millrace-io/millrace/server/observe/streamstats"
)

// run runs the packer for some time.
func (n *node) run(t *testing.T, d time.Duration) {
	ctx, cancel := context.WithTimeout(t.Context(), d)
	defer cancel()
	n.packer.Run(ctx)
	must.OK(t, n.store.Flush())
}

func smallValue(stream, entry int) string { return fmt.Sprintf("%0500d%0500d", stream, entry) }

// addRound adds one entry to each of so many streams.
func (n *node) addRound(streams, entry int) {
	for i := range streams {
		n.do(fmt.Sprintf("XADD s%d %d-1 f %s", i, entry, smallValue(i, entry)))
	}
}

// read checks the entries of a stream, and returns the number of disk reads.
func (n *node) read(t *testing.T, stream, entries int) uint64 {
	t.Helper()
	before, got := n.store.Stats().Reads, n.do(fmt.Sprintf("XRANGE s%d - +", stream))
	for entry := range entries {
		if !strings.Contains(got, smallValue(stream, entry)) {
			t.Fatalf("s%d lacks entry %d: %.100q", stream, entry, got)
		}
	}
	return n.store.Stats().Reads - before
}

func withNode(t *testing.T, test func(*testing.T, *node)) {
	synctest.Test(t, func(t *testing.T) { test(t, newNode(t, new(rpctest.Network).Add(1))) })
}

func TestIdleStreamsLeaveMemoryFirst(t *testing.T) {
	withNode(t, func(t *testing.T, n *node) {
		n.addRound(800, 0)
		n.addRound(10, 1)
		n.run(t, time.Second)
		if sums := n.replica.Sums(); sums.Recent > budget || n.read(t, 0, 2) != 0 || sums.Cold < 200 {
			t.Errorf("%+v", sums)
		}
	})
}

func TestIdleStreamIsSmallAndTakesOneRead(t *testing.T) {
	withNode(t, func(t *testing.T, n *node) {
		for entry := range 20 {
			n.addRound(50, entry)
		}
		must.OK(t, n.packer.PackAll(t.Context(), true))
		state := n.machine.State()
		if each, reads := state.Memory()/50, n.read(t, 7, 20); each > 400 || reads != 1 {
			t.Errorf("%d bytes for each stream, %d reads", each, reads)
		}
		before := n.store.Stats().Reads
		n.addRound(50, 20)
		if n.store.Stats().Reads != before {
			t.Error("XADD has read from disk")
		}
		n.read(t, 8, 21)
		must.OK(t, state.Check())
	})
}

func TestSpaceOfDeletedStreamsIsReclaimed(t *testing.T) {
	withNode(t, func(t *testing.T, n *node) {
		n.addRound(800, 0)
		must.OK(t, n.packer.PackAll(t.Context(), true))
		stored := n.store.Stored()
		for i := 100; i < 800; i++ {
			n.do(fmt.Sprint("DEL s", i))
		}
		n.run(t, time.Minute)
		if written := n.store.Stored() - stored; written > stored/7 || !n.packer.SnapshotDue() {
			t.Errorf("%d bytes were rewritten of %d, or no snapshot is due", written, stored)
		}
		n.snapshot(t)
		must.OK(t, n.packer.Sweep())
		if left := n.store.Stored(); left > stored/4 {
			t.Errorf("%d of %d bytes are left", left, stored)
		}
		for i := range 100 {
			n.read(t, i, 1)
		}
	})
}

func TestSmallBlocksAreMerged(t *testing.T) {
	withNode(t, func(t *testing.T, n *node) {
		for entry := range 70 {
			n.addRound(3, entry)
			must.OK(t, n.packer.PackAll(t.Context(), true))
		}
		n.run(t, time.Minute)
		if blocks, reads := n.replica.Sums().Blocks, n.read(t, 1, 70); blocks > 3*5 || reads > 5 {
			t.Errorf("%d blocks, %d reads", blocks, reads)
		}
	})
}

// prefetched returns a write as the router passes it on.
func (n *node) prefetched(line string) *replication.Request {
	q := &replication.Request{Args: bytes.Fields([]byte(line)), Kind: replication.Change}
	q.Op, _ = table.Resolve(q.Args)
	n.packer.Prefetch(q)
	return q
}

// The entries that each command needs exceed the cache. The second node learns of the command from the first.
func TestScatteredEntriesAreLoadedBeforeTheirCommand(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network rpctest.Network
		nodes := []*node{newNode(t, network.Add(1)), newNode(t, network.Add(2))}
		nodes[0].peers = []uint64{2}
		value, ids := strings.Repeat("x", 16<<10), ""
		for i := range 350 {
			ids += fmt.Sprintf(" %d-1", i*13%350)
		}
		for i, n := range nodes {
			for id := range 350 {
				n.do(fmt.Sprintf("XADD s %d-1 f %s", id, value))
			}
			n.do("XGROUP CREATE s g $")
			must.OK(t, n.packer.PackAll(t.Context(), true))
			n.machine.OnWait(func(func()) { t.Fatalf("node %d waits for the disk", i) })
		}
		for _, line := range []string{"XCLAIM s g a 0" + ids + " FORCE", "XAUTOCLAIM s g b 0 0 COUNT 350", "XDEL s" + ids} {
			must.OK(t, nodes[0].prefetched(line).Load())
			for _, n := range nodes {
				if reply := n.do(line); !strings.Contains(reply[:min(len(reply), 30)], "350\r\n") {
					t.Errorf("%.20s: %.30q", line, reply)
				}
			}
			time.Sleep(time.Minute)
			if cached := nodes[0].store.Stats().Cached; cached > 4<<20 {
				t.Errorf("%.20s: %d bytes stay pinned", line, cached)
			}
		}
	})
}

func TestWritesWaitOnlyWhileMemoryIsBeingFreed(t *testing.T) {
	withNode(t, func(t *testing.T, n *node) {
		n.addRound(2000, 0)
		go n.packer.Run(t.Context())
		synctest.Wait()
		n.other.Store(n.Max())
		if !n.packer.Throttle() || n.prefetched("DEL s1").Load != nil {
			t.Fatal("writes are rejected while entries move to disk, or DEL must wait")
		}
		time.AfterFunc(time.Second/2, func() { n.other.Store(0) })
		began := time.Now()
		if err := n.prefetched("SET k v").Load(); err != nil || time.Since(began).Round(time.Second/2) != time.Second/2 {
			t.Errorf("after %s: %v", time.Since(began), err)
		}

		synctest.Wait()
		n.other.Store(n.Max())
		n.packer.Throttle()
		first, second := n.prefetched("SET k v"), n.prefetched("SET k v")
		began = time.Now()
		if err := first.Load(); err != nil || time.Since(began).Round(time.Second) != time.Second {
			t.Errorf("the longest delay is %s: %v", time.Since(began), err)
		}

		time.Sleep(time.Minute)
		err := second.Load()
		cause := fmt.Sprintf("cannot move to disk: keys, consumer groups, and the index of %d streams", n.replica.Sums().Cold)
		if !errors.Is(err, commands.ErrOOM) || !strings.Contains(err.Error(), cause) || n.packer.Throttle() {
			t.Errorf("when nothing more can be freed: %v", err)
		}
	})
}

func TestRejectionNamesAFullDisk(t *testing.T) {
	withNode(t, func(t *testing.T, n *node) {
		n.reserve = 2 << 40
		n.addRound(2000, 0)
		go n.packer.Run(t.Context())
		synctest.Wait()
		if err := n.packer.MemoryError(); n.packer.Throttle() || !strings.Contains(err.Error(), "of stream entries cannot move to disk: the disk has 1") {
			t.Error(err)
		}
	})
}

func TestDumpWithoutEntriesOfAnIdleStream(t *testing.T) {
	withNode(t, func(t *testing.T, n *node) {
		n.addRound(1, 0)
		dump := func() []byte {
			k, _ := n.machine.State().DB(0).Get([]byte("s0"), 0)
			s, _ := k.Stream()
			return s.AppendDumpWithoutEntries(nil)
		}
		want := dump()
		must.OK(t, n.packer.PackAll(t.Context(), true))
		if got := dump(); !bytes.Equal(got, want) {
			t.Errorf("%d bytes, want %d", len(got), len(want))
		}
	})
}

func TestXSetIDLoadsTheBlockThatItReopens(t *testing.T) {
	withNode(t, func(t *testing.T, n *node) {
		n.addRound(1, 1)
		n.addRound(1, 2)
		must.OK(t, n.packer.PackAll(t.Context(), true))
		n.do("XDEL s0 2-1")
		n.do("XSETID s0 2-1 MAXDELETEDID 0-1")
		n.machine.OnWait(func(func()) { t.Fatal("the partition waits for the disk") })
		if load := n.prefetched("XSETID s0 1-1").Load; load != nil {
			must.OK(t, load())
		}
		if got := n.do("XSETID s0 1-1"); got != "+OK\r\n" {
			t.Error(got)
		}
	})
}

func TestLagOfColdStreamsIsKnownWithoutReadingThem(t *testing.T) {
	withNode(t, func(t *testing.T, n *node) {
		const first, count = 1_700_000_000_000, 3000
		for entry := range 2 {
			n.addRound(count, first+entry*1000)
			must.OK(t, n.packer.PackAll(t.Context(), true))
		}
		for i := range count {
			n.do(fmt.Sprintf("XGROUP CREATE s%d g %d-1", i, first))
		}
		before := n.store.Stats().Reads
		o := stats.StreamOptions{Now: first + 5000, MayLag: func(string) time.Duration { return time.Minute }}
		_, lag := streamstats.Tracked(streamstats.Views{n.machine.View()}, nil, o)
		if reads := n.store.Stats().Reads - before; lag != 4*time.Second || reads > 0 {
			t.Errorf("lag %s, %d reads", lag, reads)
		}
	})
}

func TestRankingExpandsFewIdleStreams(t *testing.T) {
	withNode(t, func(t *testing.T, n *node) {
		const first, count = 1_700_000_000_000, 3000
		n.addRound(count, first)
		n.do(fmt.Sprintf("XADD s777 %d-1 f v", first+1000))
		must.OK(t, n.packer.PackAll(t.Context(), true))
		views := streamstats.Views{n.machine.View()}
		for by, want := range map[stats.StreamOrder]string{stats.ByNeed: "s777", stats.ByEntries: "s777", stats.ByLag: "s0"} {
			allocations := testing.AllocsPerRun(1, func() {
				views.DeadLetters(stats.StreamOptions{Now: first + 5000})
				got := streamstats.List(views, stats.StreamOptions{Now: first + 5000, By: by, Most: 1})
				if got.Shown[0].Name != want || got.NotShown != count-1 {
					t.Errorf("by %q: %s and %d others, want %s", by, got.Shown[0].Name, got.NotShown, want)
				}
			})
			if allocations > count {
				t.Errorf("by %q: %.0f allocations for %d streams", by, allocations, count)
			}
		}
	})
}

func TestEntriesMakeRoomForLargeRequests(t *testing.T) {
	withNode(t, func(t *testing.T, n *node) {
		must.OK(t, n.live.Set([][2]string{{"maxmemory", "48mb"}}))
		n.addRound(2000, 0)
		n.run(t, time.Second)
		if n.replica.Sums().Packs > 0 {
			t.Fatal("the entries exceed the budget")
		}
		n.other.Store(n.Max() - n.Used() + 100_000)
		n.run(t, 2*time.Second)
		if n.Used() > n.Max() {
			t.Errorf("%d bytes above maxmemory, with %+v", n.Used()-n.Max(), n.replica.Sums())
		}
	})
}

func TestIdleNodeClosesItsPackFiles(t *testing.T) {
	withNode(t, func(t *testing.T, n *node) {
		n.store.KeepOpen(10)
		n.addRound(1, 0)
		must.OK(t, n.packer.PackAll(t.Context(), true))
		synctest.Wait()
		before := n.disk.OpenFiles()
		n.read(t, 0, 1)
		kept := n.disk.OpenFiles() - before
		time.Sleep(time.Minute)
		if left := n.disk.OpenFiles() - before; kept != 1 || left > 0 {
			t.Errorf("%d files are kept open, and %d a minute later", kept, left)
		}
	})
}
