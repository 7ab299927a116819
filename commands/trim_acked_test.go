package commands_test

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/testing/suite"
)

// backlog makes a stream with n entries, all pending in the group g.
func backlog(n int) *applier {
	a := newApplier()
	a.do("XGROUP", "CREATE", "s", "g", "0", "MKSTREAM")
	for range n {
		a.do("XADD", "s", "*", "f", "v")
	}
	a.do("XREADGROUP", "GROUP", "g", "c", "STREAMS", "s", ">")
	return a
}

func (a *applier) length() int {
	n, _ := strconv.Atoi(strings.TrimSpace(a.do("XLEN", "s")[1:]))
	return n
}

// flow adds n entries with the given trim. Each is delivered and acknowledged before the next one is added. It returns the peak length
// of the stream.
func (a *applier) flow(n int, trim ...string) (peak int) {
	add := append(append([]string{"XADD", "s"}, trim...), "*", "f", "v")
	for range n {
		a.do(add...)
		peak = max(peak, a.length())
		a.do("XREADGROUP", "GROUP", "g", "c", "NOACK", "STREAMS", "s", ">")
	}
	return peak
}

// A trim must skip all pending entries. XADD with ~ trims only occasionally, so its amortized cost does not grow with their number.
func TestApproximateTrimOfAckedIsAmortized(t *testing.T) {
	suite.Heavy(t, suite.Gate, "measures costs on large data")
	const few, many, maxRatio = 500, 100_000, 10
	mean := func(n int) time.Duration {
		a := backlog(n)
		r := a.request("XADD", "s", "MAXLEN", "~", "10", "ACKED", "*", "f", "v")
		fastest := time.Hour
		for range 3 {
			took := cpuTime(func() {
				for range 2000 {
					a.apply(r)
				}
			})
			fastest = min(fastest, took/2000)
		}
		return fastest
	}
	if a, b := mean(few), mean(many); b > maxRatio*a {
		t.Errorf("%v with %d pending, %v with %d", a, few, b, many)
	} else {
		t.Logf("%v, %v", a, b)
	}
}

// Entries that all groups have acknowledged are trimmed, however many pending entries precede them. With ~ and many pending entries,
// the trim is slightly delayed.
func TestTrimOfAckedAfterABacklog(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race, and runs on one goroutine")
	for _, row := range []struct {
		pending int
		trim    string
		above   int // how many entries may remain besides the pending ones
	}{
		{500, "MAXLEN ~ 10 ACKED", 2}, // one that was just added, one not yet delivered
		{5000, "MAXLEN = 10 ACKED", 2},
		{5000, "MAXLEN ~ 10 ACKED", 8 * 5000 / 256},
		{5000, "MINID ~ 9999999999999 ACKED", 8 * 5000 / 256},
		{50_000, "MAXLEN ~ 10 ACKED", 8 * 50_000 / 256},
	} {
		t.Run(fmt.Sprint(row.pending, " ", row.trim), func(t *testing.T) {
			a := backlog(row.pending)
			if n := a.flow(4*row.above+100, strings.Fields(row.trim)...); n > row.pending+row.above {
				t.Errorf("%d entries with %d pending", n, row.pending)
			}
			a.do("XTRIM", "s", "MAXLEN", "~", "10", "ACKED")
			if a.length() != row.pending {
				t.Errorf("%d entries after XTRIM, %d pending", a.length(), row.pending)
			}
			if got := a.do("XPENDING", "s", "g"); !strings.HasPrefix(got, fmt.Sprintf("*4\r\n:%d\r\n", row.pending)) {
				t.Errorf("pending: %q", got)
			}
		})
	}
}

// A producer that requests a trim on every other XADD still trims, because the XADDs that attempt a trim are chosen pseudo-randomly.
func TestTrimOfAckedByEveryOtherXAdd(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race, and runs on one goroutine")
	const pending = 20 * 256 // one XADD in 20 trims, and only the odd ones request it
	a := backlog(pending)
	peak := 0
	for range 500 {
		peak = max(peak, a.flow(1, "MAXLEN", "~", "10", "ACKED"), a.flow(1))
	}
	if peak > pending+400 {
		t.Errorf("%d entries with %d pending", peak, pending)
	}
}
