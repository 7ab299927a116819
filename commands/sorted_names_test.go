package commands_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/suite"
)

// Members with different scores are not sorted by name. No command selects a member outside the range, and if the names ascend with
// the scores, all members in the range are found.
func TestNameRangesOfDifferentScores(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race, and runs on one goroutine")
	for seed := range uint64(20) {
		rng := rand.New(rand.NewPCG(seed, 0))
		n, ascending := []int{20, 700}[seed%2], seed%4 < 2
		a := newApplier()
		for i := range n {
			score := i
			if !ascending {
				score = rng.IntN(n)
			}
			a.do("ZADD", "z", fmt.Sprint(score), fmt.Sprintf("%04d", i))
		}
		first, last := rng.IntN(n/2), n/2+rng.IntN(n/2)
		from, to := fmt.Sprintf("[%04d", first), fmt.Sprintf("(%04d", last)
		list := strings.Fields(a.do("ZRANGE", "z", from, to, "BYLEX"))
		for i := 2; i < len(list); i += 2 {
			if name := list[i]; name < from[1:] || name >= to[1:] {
				t.Errorf("seed %d: %s is not within %s %s", seed, name, from, to)
			}
		}
		found := len(list) / 2
		if ascending && found != last-first {
			t.Errorf("seed %d: %d members within %s %s, want %d", seed, found, from, to, last-first)
		}
		if got := a.do("ZLEXCOUNT", "z", from, to); got != fmt.Sprintf(":%d\r\n", found) {
			t.Errorf("seed %d: ZLEXCOUNT says %q, want %d", seed, got, found)
		}
		a.do("ZREMRANGEBYLEX", "z", from, to)
		if got := a.do("ZCARD", "z"); got != fmt.Sprintf(":%d\r\n", n-found) {
			t.Errorf("seed %d: %q members are left of %d without %d", seed, got, n, found)
		}
	}
}
