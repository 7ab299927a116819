package commands_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/testing/suite"
)

// pendingGroups creates two streams of n entries, all pending in the groups g, h and i. In the stream "gone", all entries but the last
// are deleted.
func pendingGroups(n int) *applier {
	a := newApplier()
	for _, s := range []string{"s", "gone"} {
		for i := range n {
			a.do("XADD", s, fmt.Sprint(i+1, "-0"), "f", "v")
		}
		for _, g := range []string{"g", "h", "i"} {
			a.do("XGROUP", "CREATE", s, g, "0")
			for range n / 1000 {
				a.do("XREADGROUP", "GROUP", g, "c", "COUNT", "1000", "STREAMS", s, ">")
			}
		}
	}
	a.do("XADD", "gone", fmt.Sprint(n+1, "-0"), "f", "v")
	a.do("XTRIM", "gone", "MAXLEN", "1")
	return a
}

// The cost of a command depends on what it returns, not on the size of the PEL. With two
// hundred times as many pending entries it is the same, except for the depth of trees and
// for caches. A scan would take two hundred times as long.
func TestCostDoesNotGrowWithThePEL(t *testing.T) {
	suite.Heavy(t, suite.Gate, "measures costs on large data")
	const few, many, maxRatio = 1000, 200_000, 25
	small, large := pendingGroups(few), pendingGroups(many)
	for _, row := range []struct{ name, before, command string }{
		{"CLAIM of what is idle", "XCLAIM s g c 0 1-0 2-0 3-0 IDLE 5000 JUSTID", "XREADGROUP GROUP g d CLAIM 4000 STREAMS s >"},
		{"CLAIM of nothing", "", "XREADGROUP GROUP h c BLOCK 0 CLAIM 4000 STREAMS s >"},
		{"CLAIM after deleted entries", "", "XREADGROUP GROUP h c BLOCK 0 CLAIM 0 STREAMS gone >"},
		{"XPENDING IDLE", "XCLAIM s g c 0 1-0 2-0 3-0 IDLE 5000 JUSTID", "XPENDING s g IDLE 4000 - + 10"},
		{"XPENDING", "", "XPENDING s g"},
		{"XAUTOCLAIM of nothing", "", "XAUTOCLAIM s g c 4000 - COUNT 10 JUSTID"},
		{"XAUTOCLAIM", "", "XAUTOCLAIM s g c 0 - COUNT 10 JUSTID"},
		{"XDELEX ACKED", "", "XDELEX s ACKED IDS 3 500-0 501-0 502-0"},
		{"XACKDEL ACKED", "XCLAIM s g c 0 500-0 FORCE JUSTID", "XACKDEL s g ACKED IDS 1 500-0"},
		{"XDELEX DELREF", "", "XDELEX s DELREF IDS 1 99999999-0"},
		{"XNACK", "", "XNACK s i SILENT IDS 1 500-0"},
	} {
		if a, b := cost(small, row.before, row.command), cost(large, row.before, row.command); b > maxRatio*a+20*time.Microsecond {
			t.Errorf("%s: %v with %d pending, %v with %d", row.name, a, few, b, many)
		} else {
			t.Logf("%s: %v, %v", row.name, a, b)
		}
	}
}

// cost returns the shortest time of several runs of a command. Another command runs before
// each.
func cost(a *applier, before, command string) time.Duration {
	var first commands.Request
	if before != "" {
		first = a.request(strings.Fields(before)...)
	}
	r := a.request(strings.Fields(command)...)
	fastest := time.Hour
	for range 200 {
		if before != "" {
			a.apply(first)
		}
		a.now++ // an idle time of 0 ms has passed
		took := cpuTime(func() {
			if !a.machine.Quiet(r, a.now) {
				a.apply(r)
			}
		})
		fastest = min(fastest, took)
	}
	return fastest
}
