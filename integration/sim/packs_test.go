package sim

import (
	"cmp"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/integration/chaos/workload"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/storage/vfs"
)

// withPacks runs happens while entries keep moving to disk, and checks that most were cold.
func (w *world) withPacks(happens func() error) error {
	if _, err := w.ask(0, "CONFIG", "SET", "stream-node-max-entries", "5"); err != nil {
		return err
	}
	stop := workload.KeepCold(w.seed, cmp.Or(w.packEvery, 500*time.Millisecond), w.clients().Connect)
	defer stop() // happens may end the test
	err := happens()
	samples := stop()
	w.t.Log(samples)
	return errors.Join(err, samples.Check())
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
				return w.injectFaults([]fault{{"fetching is broken", (*world).breakFetching, true}}, 3)
			})
			if !w.trace.contains("fetching cold entries") {
				found = append(found, "no node has fetched packs")
			}
			return found
		})
	})
}
