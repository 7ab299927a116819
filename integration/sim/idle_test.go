package sim

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/testing/suite"
)

// Blocked readers count as active: their group is kept past GROUPIDLE, even when there is no other activity.
func TestWaitingReadersKeepTheirGroup(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further simulation under faults; see TestSim")
	simulateWith(t, 1, func(w *world) []string {
		defer w.end()
		w.compareEvery = time.Hour // each comparison is a log entry
		if err := w.form(); err != nil {
			return []string{err.Error()}
		}
		for _, line := range []string{"XGROUP CREATE q g 0 MKSTREAM", "XQ.SET q MAXLEN 5", "XQ.SET q GROUP g GROUPIDLE 60000"} {
			if reply, err := w.ask(0, strings.Fields(line)...); err != nil || reply != "OK" {
				return []string{fmt.Sprint(line, ": ", reply, err)}
			}
		}
		for i := range w.members {
			c, err := w.connect(i)
			if err == nil {
				defer c.Close()
				_, err = fmt.Fprintf(c, "XREADGROUP GROUP g c%d BLOCK 0 STREAMS q >\r\n", i)
			}
			if err != nil {
				return []string{err.Error()}
			}
		}
		time.Sleep(4 * time.Minute)
		reply, err := w.ask(0, "XINFO", "GROUPS", "q")
		if groups, _ := reply.([]any); len(groups) != 1 {
			return []string{fmt.Sprint("the group is gone: ", reply, err)}
		}
		return nil
	})
}
