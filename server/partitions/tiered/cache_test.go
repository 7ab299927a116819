package tiered_test

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/streams"
)

const entryBytes = 1000

// addCold adds incompressible entries from 1-1 on to the stream s, and moves them to disk. The cache has its minimum size.
func (n *node) addCold(t *testing.T, entries int, maxMemory string) {
	must.OK(t, n.live.Set([][2]string{{"maxmemory", maxMemory}, {"stream-memory", "32mb"}}))
	random, value := rand.NewChaCha8([32]byte{}), make([]byte, entryBytes/2)
	for i := range entries {
		_, _ = random.Read(value)
		n.do(fmt.Sprintf("XADD s %d-1 f %x", i+1, value))
	}
	must.OK(t, n.packer.PackAll(t.Context(), true))
	n.run(t, time.Second)
	n.machine.OnWait(func(func()) { t.Fatal("the partition waits for the disk") })
}

// replay creates groups at intervals of spacing entries. In each round, each group reads ten entries. It returns the bytes that were
// read from disk for each byte delivered.
func (n *node) replay(t *testing.T, groups, spacing, rounds int) float64 {
	for g := range groups {
		n.do(fmt.Sprintf("XGROUP DESTROY s g%d", g))
		n.do(fmt.Sprintf("XGROUP CREATE s g%d %d-1", g, g*spacing))
	}
	before := n.bytesRead.Load()
	for round := range rounds {
		for g := range groups {
			reply := n.doPrefetched(t, fmt.Sprintf("XREADGROUP GROUP g%d c COUNT 10 NOACK STREAMS s >", g))
			if last := g*spacing + (round+1)*10; !strings.Contains(reply, fmt.Sprintf("\n%d-1\r", last)) {
				t.Fatalf("group %d did not get entry %d: %.80q", g, last, reply)
			}
		}
	}
	return float64(n.bytesRead.Load()-before) / float64(groups*rounds*10*entryBytes)
}

// doPrefetched runs a write as the router does, and waits for its read-ahead.
func (n *node) doPrefetched(t *testing.T, line string) string {
	defer synctest.Wait()
	if q := n.prefetched(line); q.Load != nil {
		must.OK(t, q.Load())
		defer q.Release()
	}
	return n.do(line)
}

func TestReplaysReadAboutWhatTheyDeliver(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; it checks sizes, and smaller tests run the same goroutines")
	for _, c := range []struct {
		groups, entries int
		most            float64
	}{{1, 6000, 1.2}, {3, 9000, 1.5}, {20, 20_000, 1.5}, {300, 45_000, 1.6}} {
		t.Run(fmt.Sprint(c.groups), func(t *testing.T) {
			withNode(t, func(t *testing.T, n *node) {
				n.addCold(t, c.entries, "1gb")
				spacing := c.entries / c.groups
				got := n.replay(t, c.groups, spacing, spacing/10)
				t.Logf("%.2f bytes read for each byte delivered", got)
				if got > c.most {
					t.Errorf("want at most %.1f", c.most)
				}
				time.Sleep(10 * time.Minute)
				if cached := n.store.Stats().Cached; cached > 7<<20 {
					t.Errorf("%d bytes stay cached without readers", cached)
				}
			})
		})
	}
}

// valuesAt returns the value of every 20th entry below end, in the cache's memory, and copies of them.
func (n *node) valuesAt(end uint64, read func(*streams.Stream, streams.ID, streams.ID) streams.Cursor) (values, copies [][]byte) {
	s := n.machine.State().PackedStream(0, []byte("s")).Watched(nil, streams.PackEntries)
	for ms := uint64(2); ms < end; ms += 20 {
		cur := read(s, streams.ID{Ms: ms, Seq: 1}, streams.MaxID)
		cur.Next()
		value := cur.AppendFields(nil)[1]
		values, copies = append(values, value), append(copies, bytes.Clone(value))
		cur.Close()
	}
	synctest.Wait()
	return values, copies
}

func TestReplayReusesOnlyReleasedBlocks(t *testing.T) {
	for _, c := range []struct {
		name   string
		read   func(*streams.Stream, streams.ID, streams.ID) streams.Cursor
		reused bool
	}{{"Range", (*streams.Stream).Range, false}, {"Borrow", (*streams.Stream).Borrow, true}} {
		t.Run(c.name, func(t *testing.T) {
			withNode(t, func(t *testing.T, n *node) {
				n.addCold(t, 12_000, "1gb")
				values, copies := n.valuesAt(2000, c.read)
				n.replay(t, 1, 0, 1200)
				if reused := !slices.EqualFunc(values, copies, bytes.Equal); reused != c.reused {
					t.Errorf("the replay has reused the memory of the values: %t, want %t", reused, c.reused)
				}
			})
		})
	}
}

func TestConcurrentReplaysReadIntactEntries(t *testing.T) {
	withNode(t, func(t *testing.T, n *node) {
		const entries = 12_000
		n.addCold(t, entries, "16mb")
		s := n.machine.State().PackedStream(0, []byte("s")).Watched(nil, streams.PackEntries)
		var readers sync.WaitGroup
		for range 4 {
			readers.Go(func() {
				random, value := rand.NewChaCha8([32]byte{}), make([]byte, entryBytes/2)
				cur := s.Borrow(streams.MinID, streams.MaxID)
				defer cur.Close()
				for cur.Next() {
					_, _ = random.Read(value)
					if string(cur.AppendFields(nil)[1]) != hex.EncodeToString(value) {
						t.Errorf("entry %v has another value", cur.ID())
						return
					}
				}
			})
		}
		readers.Wait()
	})
}

func TestLongRangeBypassesTheCache(t *testing.T) {
	withNode(t, func(t *testing.T, n *node) {
		const entries = 6000
		n.addCold(t, entries, "1gb")
		n.doPrefetched(t, "XDEL s 3000-1")
		args := bytes.Fields([]byte("XRANGE s - +"))
		command, _ := table.Resolve(args)
		var view, second *commands.View
		n.WithMachine(func(m *commands.Machine) { view, second = m.View(), m.View() })
		request, before := commands.Request{Command: command, Args: args}, n.bytesRead.Load()
		var got []byte
		last := view.Read(request, 0, func(part []byte) bool {
			got = append(got, part...)
			return true
		})
		got = append(got, last...)
		synctest.Wait()
		if read, cached := n.bytesRead.Load()-before, n.store.Stats().Cached; read > entries*entryBytes*11/10 || cached > 256<<10 {
			t.Errorf("%d bytes read, %d cached", read, cached)
		}
		if !bytes.HasPrefix(got, []byte("*5999\r")) || !bytes.Equal(got, second.Read(request, 0, nil)) {
			t.Errorf("the streamed reply differs: %.80q", got)
		}
	})
}

// All groups prefetch before any of them reads, as when their commands share a log entry. Together they
// need more than the cache holds, and every second round finds its entries cached.
func TestGroupsThatShareTheCacheDoNotMakeThePartitionWait(t *testing.T) {
	const groups, count, rounds = 4, 1500, 4
	withNode(t, func(t *testing.T, n *node) {
		n.addCold(t, groups*count*rounds/2, "1gb")
		for round := range rounds {
			var reads []*replication.Request
			for g := range groups {
				n.do(fmt.Sprintf("XGROUP DESTROY s g%d", g))
				n.do(fmt.Sprintf("XGROUP CREATE s g%d %d-1", g, (g+round/2*groups)*count))
			}
			for g := range groups {
				q := n.prefetched(fmt.Sprintf("XREADGROUP GROUP g%d c COUNT %d NOACK STREAMS s >", g, count))
				if q.Load != nil {
					must.OK(t, q.Load())
				}
				reads = append(reads, q)
			}

			for _, q := range reads {
				if reply := n.doArgs(q.Args...); len(reply) < count*entryBytes {
					t.Fatalf("got %.80q, want %d entries", reply, count)
				}
				if q.Release != nil {
					q.Release()
				}
			}
			synctest.Wait()
		}
	})
}

func TestPrefetchStopsAtMaxInFlight(t *testing.T) {
	withNode(t, func(t *testing.T, n *node) {
		n.addCold(t, 6000, "1gb")
		n.do("XGROUP CREATE s g 0")
		n.do("XQ.SET s GROUP g ACKWAIT 60000 MAXINFLIGHT 5")
		before := n.bytesRead.Load()
		reply := n.doPrefetched(t, "XREADGROUP GROUP g c STREAMS s >")
		if read := n.bytesRead.Load() - before; read > 2<<20 || !strings.Contains(reply, "\n5-1\r") {
			t.Errorf("%d bytes read for a reply of %d", read, len(reply))
		}
	})
}

func TestCacheGrowthIsLimitedByMaxMemory(t *testing.T) {
	withNode(t, func(t *testing.T, n *node) {
		n.addCold(t, 15_000, "16mb")
		n.replay(t, 500, 30, 3)
		if cached := n.store.Stats().Cached; cached > 8<<20 {
			t.Errorf("%d bytes are cached", cached)
		}
	})
}

func TestReadAheadResumesAfterReadersHaveLeft(t *testing.T) {
	withNode(t, func(t *testing.T, n *node) {
		n.addCold(t, 16_000, "1gb")
		for from := 10_000; from < 16_000; from += 1500 {
			n.do(fmt.Sprintf("XGROUP CREATE s left%d %d-1", from, from))
			n.doPrefetched(t, fmt.Sprintf("XREADGROUP GROUP left%d c COUNT 1 STREAMS s >", from))
		}
		before := n.store.Stats().Reads
		n.replay(t, 1, 0, 1000)
		if reads := n.store.Stats().Reads - before; reads > 200 {
			t.Errorf("%d reads for about 600 blocks in 40 packs", reads)
		}
	})
}

func TestPrefetchDoesNotCopyOtherGroups(t *testing.T) {
	withNode(t, func(t *testing.T, n *node) {
		const groups = 2000
		n.addCold(t, 2000, "1gb")
		for g := range groups {
			n.do(fmt.Sprintf("XGROUP CREATE s g%d 0", g))
		}
		n.mu.Lock() // a request for a locked partition always gets a Load
		q := n.prefetched("XREADGROUP GROUP g7 c COUNT 1 STREAMS s >")
		n.mu.Unlock()
		defer q.Release()
		if allocations := testing.AllocsPerRun(10, func() { must.OK(t, q.Load()) }); allocations > groups/2 {
			t.Errorf("%.0f allocations with %d groups", allocations, groups)
		}
	})
}
