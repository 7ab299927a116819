package standalone

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync"
	"testing"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/resptest"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/resp/wire"
)

// SCAN keeps its guarantee while other clients create, rename, remove and expire hundreds of keys:
// it returns every key that exists during the whole scan, and none that never existed.
func TestScanWhileKeysComeAndGo(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; it sends its commands one at a time")
	t.Parallel()
	seed := node.StartSeed(t)
	for _, partitions := range []string{"1", "4"} {
		t.Run("partitions="+partitions, func(t *testing.T) { scanWhileKeysComeAndGo(t, partitions, seed) })
	}
}

func scanWhileKeysComeAndGo(t *testing.T, partitions string, seed uint64) {
	node.OnEachListener(t, []string{"--partitions", partitions, "--fsync", "no"}, func(t *testing.T, p *node.Server) {
		const stable = 1500
		s := mustDial(t, p)
		pipe := p.Client().Pipeline()
		for n := range stable {
			pipe.Set(t.Context(), fmt.Sprint("stable", n), "x", 0)
		}
		if _, err := pipe.Exec(t.Context()); err != nil {
			t.Fatal(err)
		}
		var wg sync.WaitGroup
		changes := make(chan struct{}, 3*scanChanges) // one value per command to send
		for i := range uint64(3) {
			w := mustDial(t, p)
			rng := rand.New(rand.NewPCG(seed, i))
			wg.Go(func() {
				for range changes {
					if _, err := w.Ask(churnCommand(rng)...); err != nil {
						t.Error(err) // keep receiving, or the scanning goroutine would block forever
					}
				}
			})
		}
		defer wg.Wait()
		defer close(changes)
		rng := rand.New(rand.NewPCG(seed, 99))
		for range 6 {
			scanAll(t, s, rng, stable, changes)
		}
	})
}

// scanChanges is the number of key-modifying commands per SCAN call. It is fixed, so that it does not depend on machine load.
const scanChanges = 10

// churnCommand returns a random command on short-lived keys.
func churnCommand(rng *rand.Rand) []string {
	key := func() string { return fmt.Sprint("passing", rng.IntN(2000)) }
	switch rng.IntN(6) {
	case 0:
		return []string{"DEL", key(), key(), key()}
	case 1:
		return []string{"SET", key(), "x", "PX", "1"}
	case 2:
		return []string{"RENAME", key(), key()}
	case 3:
		return []string{"MSET", key(), "1", key(), "2", key(), "3", key(), "4"}
	}
	return []string{"SET", key(), "x"}
}

func scanAll(t *testing.T, s *node.FrameConn, rng *rand.Rand, stable int, changes chan<- struct{}) {
	t.Helper()
	found := map[string]bool{}
	calls := 0
	for cursor := "0"; calls == 0 || cursor != "0"; calls++ {
		for range scanChanges {
			changes <- struct{}{}
		}
		f := mustAsk(t, s, "SCAN", cursor, "COUNT", fmt.Sprint(1+rng.IntN(200)))
		n, err := strconv.ParseFloat(f.Word(0), 64) // many clients store a cursor as a float64
		if err != nil {
			t.Fatal(err)
		}
		cursor = strconv.FormatFloat(n, 'f', -1, 64)
		for _, k := range f.List[1].List {
			found[k.Text] = true
		}
		if calls > 20_000 {
			t.Fatal("SCAN has no end")
		}
	}
	for n := range stable {
		name := fmt.Sprint("stable", n)
		if !found[name] {
			t.Fatalf("%s was there all the time and was not returned by %d calls", name, calls)
		}
		delete(found, name)
	}
	for name := range found {
		var n int
		if _, err := fmt.Sscanf(name, "passing%d", &n); err != nil || n >= 2000 {
			t.Fatalf("%s was never there", name)
		}
	}
}

func mustDial(t *testing.T, p *node.Server) *node.FrameConn {
	t.Helper()
	s, err := node.DialFrames(p.Addr, wire.RESP2)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	return s
}

func mustAsk(t *testing.T, s *node.FrameConn, words ...string) *resptest.Frame {
	t.Helper()
	f, err := s.Ask(words...)
	if err != nil || f.Kind == '-' {
		t.Fatalf("%.100q: %v, %v", words, f, err)
	}
	return f
}
