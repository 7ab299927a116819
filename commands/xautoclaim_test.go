package commands_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/suite"
)

// In a large PEL, one XAUTOCLAIM finds the few idle entries, in ID order. If entries may have been deleted from the stream, only the
// incremental scan finds them.
func TestAutoClaimPassesOverWhatIsNotIdle(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race, and runs on one goroutine")
	const n = 5000
	for _, row := range []struct {
		name, before string
		ids          []int // idle ones
		command      string
		want         string // the cursor, and what was claimed
	}{
		{"none", "", nil, "0 COUNT 10", "0-0"},
		{"few", "", []int{4000, 7, 3000}, "0 COUNT 10", "0-0 7-0 3000-0 4000-0"},
		{"after the start", "", []int{4000, 7, 3000}, "8 COUNT 10", "0-0 3000-0 4000-0"},
		{"more than COUNT", "", []int{4000, 7, 3000}, "0 COUNT 2", "4000-0 7-0 3000-0"},
		{"gone, and forgotten", "XDEL s 4000-0\nXSETID s 5000-0 MAXDELETEDID 0-1", []int{4000, 7}, "0 COUNT 10", "0-0 7-0 4000-0"},
		{"gone from the stream", "XDEL s 2000-0", []int{4000, 7}, "0 COUNT 10", "101-0 7-0"},
	} {
		t.Run(row.name, func(t *testing.T) {
			a := newApplier()
			for i := range n {
				a.do("XADD", "s", fmt.Sprint(i+1, "-0"), "f", "v")
			}
			a.do("XGROUP", "CREATE", "s", "g", "0")
			a.do("XREADGROUP", "GROUP", "g", "c", "STREAMS", "s", ">")
			for _, id := range row.ids {
				a.do("XCLAIM", "s", "g", "c", "0", fmt.Sprint(id, "-0"), "IDLE", "5000", "JUSTID")
			}
			for command := range strings.Lines(row.before) {
				a.do(strings.Fields(command)...)
			}
			reply := a.do(strings.Fields("XAUTOCLAIM s g d 4000 " + row.command + " JUSTID")...)
			var got []string // cursor and IDs
			for line := range strings.Lines(reply) {
				if !strings.ContainsAny(line[:1], "*$") {
					got = append(got, strings.TrimSpace(line))
				}
			}
			if strings.Join(got, " ") != row.want {
				t.Errorf("%v, want %s", got, row.want)
			}
		})
	}
}
