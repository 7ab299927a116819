package tiered_test

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/server/partitions/tiered"
)

// withLargeNode runs a test beside the packer of a node with plenty of memory.
func withLargeNode(t *testing.T, streamMemory string, test func(*testing.T, *node)) {
	withNode(t, func(t *testing.T, n *node) {
		must.OK(t, n.live.Set([][2]string{{"maxmemory", "16gb"}, {"stream-memory", streamMemory}}))
		go n.packer.Run(t.Context())
		test(t, n)
	})
}

// addSteadily adds so many MiB in entries of 4 KiB, round-robin to the streams, at 10 MiB a second.
func (n *node) addSteadily(mib, streams int, options string) {
	value := bytes.Repeat([]byte("v"), 4<<10-32)
	for i := range mib * 256 {
		n.doArgs(append(bytes.Fields(fmt.Appendf(nil, "XADD s%d %s * f", i%streams, options)), value)...)
		if i%256 == 255 {
			time.Sleep(100 * time.Millisecond)
		}
	}
	time.Sleep(2 * time.Second)
}

func TestAutoKeepsOnlyATail(t *testing.T) {
	for _, c := range []struct {
		setting string
		packs   bool
	}{{"auto", true}, {"100mb", false}, {"all", false}} {
		withLargeNode(t, c.setting, func(t *testing.T, n *node) {
			n.addSteadily(48, 1, "")
			if sums := n.replica.Sums(); (sums.Recent <= tiered.TailBytes) != c.packs || (sums.Packs > 0) != c.packs {
				t.Errorf("%+v: %+v", c, sums)
			}
		})
	}
}

func TestShortQueueWritesNoPacks(t *testing.T) {
	withLargeNode(t, "auto", func(t *testing.T, n *node) {
		n.addSteadily(64, 1, "MAXLEN 1000")
		if stored := n.store.Stored(); stored > 0 {
			t.Errorf("%d bytes of packs", stored)
		}
	})
}

func TestCappedStreamsStayInMemoryUntilTheyGrow(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; it checks sizes, and smaller tests run the same goroutines")
	for _, streams := range []int{1, 1000} {
		withLargeNode(t, "auto", func(t *testing.T, n *node) {
			capped := fmt.Sprint("MAXLEN ", 14_000/streams)
			n.addSteadily(140, streams, capped)
			before := n.store.Stored()
			n.addSteadily(60, streams, capped)
			if after := n.store.Stored(); after > before || before == 0 {
				t.Errorf("%d streams: packs have grown from %d to %d bytes", streams, before, after)
			}
			n.addSteadily(100, 1, "")
			if budget := n.packer.Stats().Budget; budget > tiered.TailBytes*3/2 {
				t.Errorf("%d streams: the budget stays at %d bytes", streams, budget)
			}
		})
	}
}

func TestStreamsThatAreWrittenInTurnGetFewerBlocks(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; it checks sizes, and smaller tests run the same goroutines")
	blocks := map[string]int64{}
	for _, setting := range []string{"auto", "32mb"} {
		withLargeNode(t, setting, func(t *testing.T, n *node) {
			n.addSteadily(140, 9000, "")
			blocks[setting] = n.replica.Sums().Blocks
		})
	}
	if blocks["auto"] > blocks["32mb"]/2 {
		t.Errorf("blocks: %v", blocks)
	}
}

func TestSwitchToAutoDoesNotDelayWrites(t *testing.T) {
	withLargeNode(t, "1gb", func(t *testing.T, n *node) {
		n.addSteadily(200, 1, "")
		n.writeDelay.Store(int64(100 * time.Millisecond))
		defer time.Sleep(time.Minute) // for the last write
		must.OK(t, n.live.Set([][2]string{{"stream-memory", "auto"}}))
		for began := time.Now(); n.Used() > tiered.TailBytes; time.Sleep(10 * time.Millisecond) {
			if n.prefetched("XADD s0 * f v").Load != nil || n.store.Overfull() || time.Since(began) > time.Minute {
				t.Fatalf("after %v, %d bytes are in memory, and %d are queued", time.Since(began), n.Used(), n.store.Unwritten())
			}
		}
	})
}

func TestDeletedCappedStreamReturnsItsBudget(t *testing.T) {
	withLargeNode(t, "auto", func(t *testing.T, n *node) {
		n.addSteadily(80, 1, "MAXLEN 10000")
		before := n.packer.Stats().Budget
		n.do("DEL s0")
		time.Sleep(2 * time.Second)
		if after := n.packer.Stats().Budget; before < 40<<20 || after != tiered.TailBytes {
			t.Errorf("the budget was %d, and is %d", before, after)
		}
	})
}
