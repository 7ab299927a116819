package sim

import (
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/storage/vfs"
)

// keepPacking makes random nodes write all chunks, or the sealed ones, to small packs, until the returned function is called.
func (w *world) keepPacking() (stop func()) {
	over, done := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(done)
		for rng := rand.New(rand.NewPCG(w.seed, 7)); ; {
			select {
			case <-over:
				return
			case <-time.After(time.Duration(rng.Int64N(int64(2 * time.Second)))):
				_, _ = w.ask(rng.IntN(w.nodes), []string{"DEBUG", "PACK", "ALL"}[:2+rng.IntN(2)]...) // may fail under faults, like any command
			}
		}
	}()
	return func() {
		close(over)
		<-done
	}
}

// withPacks runs happens while streams are packed.
func (w *world) withPacks(happens func() error) error {
	if _, err := w.ask(0, "CONFIG", "SET", "stream-node-max-entries", "5"); err != nil {
		return err
	}
	defer w.keepPacking()()
	return happens()
}

var filler = strings.Repeat("x", 256<<10)

// leaveBehind kills a follower, and makes the other nodes truncate the log that it needs. The follower must then fetch packs, over
// slow links.
func (w *world) leaveBehind() (away int) {
	away = w.follower()
	w.members[away].kill(w.crash)
	for range 3 { // the log is retained back to the second newest snapshot
		for written := int64(0); written < w.snapshotBytes+w.segmentBytes; written += int64(len(filler)) {
			_, _ = w.ask((away+1)%w.nodes, "SET", "filler", filler) // there may be no leader yet
		}
		_, _ = w.ask((away+1)%w.nodes, "DEL", "filler")
		w.wait(2*time.Second, 3*time.Second) // let the other nodes take snapshots
	}
	w.brake()
	w.members[away].start()
	w.wait(0, 2*time.Second)
	return away
}

// breakFetching kills a node while a follower fetches packs: either the follower or a node that sends them.
func (w *world) breakFetching() error {
	w.members[(w.leaveBehind()+w.rng.IntN(w.nodes))%w.nodes].kill((*vfs.Mem).KillProcess)
	w.hold()
	return nil
}

func TestFetchingGoesOnAfterABreak(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further scenario; see TestSim")
	eachSeed(t, 1, func(t *testing.T, seed uint64) {
		simulateWith(t, seed, func(w *world) []string {
			found := w.play(func() error {
				return w.withPacks(func() error { return w.injectFaults([]fault{{"fetching is broken", (*world).breakFetching, true}}, 3) })
			})
			if !w.trace.contains("fetching cold entries") {
				found = append(found, "no node has fetched packs")
			}
			return found
		})
	})
}
