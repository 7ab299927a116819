package commands_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/commands/commandstest"
	"github.com/millrace-io/millrace/internal/testing/suite"
)

// XCLAIM finds entries by IDs that mostly ascend, some close together, some far apart, and some missing.
func TestClaimsFindTheirEntries(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race, and runs on one goroutine")
	seed := newSeed(t)
	r := rand.New(rand.NewPCG(seed, 1))
	for range 20 {
		a := newApplier()
		last, there := 0, map[int]bool{}
		for range 500 {
			last += 1 + r.IntN(20)*r.IntN(20)
			a.do("XADD", "s", fmt.Sprint(last, "-0"), "f", fmt.Sprint(last))
			there[last] = r.IntN(4) > 0
			if !there[last] {
				a.do("XDEL", "s", fmt.Sprint(last, "-0"))
			}
		}
		a.do("XGROUP", "CREATE", "s", "g", "0")
		claim := []string{"XCLAIM", "s", "g", "c", "0"}
		var want []string
		wanted := 0
		for range 1000 {
			wanted += r.IntN(40)
			if r.IntN(50) == 0 {
				wanted = r.IntN(last + 10)
			}
			claim = append(claim, fmt.Sprint(wanted, "-0"))
			if there[wanted] {
				want = append(want, fmt.Sprintf(`["%d-0", ["f", "%d"]]`, wanted, wanted))
			}
		}
		got, _, err := commandstest.Render([]byte(a.do(append(claim, "FORCE")...)))
		if err != nil {
			t.Fatal(err)
		}
		if want := "[" + strings.Join(want, ", ") + "]"; got != want {
			t.Fatalf("%v\n got %s\nwant %s", claim, got, want)
		}
	}
}
