package commands_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/suite"
)

// A reader gets the next deliverable entry, however many undeliverable entries precede it. Below level 3, it gets an empty reply and
// has to retry.
func TestReaderFindsEntryAfterManyOthers(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race, and runs on one goroutine")
	for name, lines := range map[string]string{
		"the others wait for one customer": `
			XQ.SET s GROUP g ACKWAIT 1000 ORDERBY k
			ADD k busy
			XADD s 9999999999999-0 k free
			XREADGROUP GROUP g a COUNT 1 STREAMS s >`,
		"the others were deleted": `
			XQ.SET s GROUP g ACKWAIT 1000
			ADD k busy
			XADD s 9999999999999-0 k free
			XREADGROUP GROUP g a STREAMS s >
			XTRIM s MAXLEN 1
			WAIT`,
		"the others become dead letters": `
			XQ.SET s GROUP g ACKWAIT 1000 DEADLETTER 1 {s}dead
			ADD k busy
			XADD s 9999999999999-0 k free
			XREADGROUP GROUP g a STREAMS s >
			XCLAIM s g a 0 9999999999999-0 RETRYCOUNT 0
			WAIT`,
		"the others are pending, as the group was set back": `
			XQ.SET s GROUP g ACKWAIT 1000
			ADD k busy
			XREADGROUP GROUP g a STREAMS s >
			XADD s 9999999999999-0 k free
			XGROUP SETID s g 0`,
	} {
		for level, found := range map[uint32]bool{2: false, 3: true} {
			a := applierAt(level)
			a.do("XGROUP", "CREATE", "s", "g", "0", "MKSTREAM")
			for line := range strings.Lines(strings.TrimSpace(lines)) {
				switch args := strings.Fields(line); args[0] {
				case "ADD":
					for i := range 2500 {
						a.do("XADD", "s", fmt.Sprintf("%d-1", i), args[1], args[2])
					}
				case "WAIT":
					a.now += 1000
				default:
					if reply := a.do(args...); reply[0] == '-' {
						t.Fatal(line, reply)
					}
				}
			}
			if reply := a.do("XREADGROUP", "GROUP", "g", "b", "STREAMS", "s", ">"); strings.Contains(reply, "free") != found {
				t.Errorf("%s, level %d: %q", name, level, reply)
			}
		}
	}
}
