package commands_test

import (
	"testing"

	"github.com/millrace-io/millrace/internal/state/feature"
)

// A name that finds no job must be free at once. Otherwise a new job would be dropped without a trace.
func TestOnceIgnoresAScheduleExactlyWhileItsNameFindsAJob(t *testing.T) {
	const (
		queue   = "XGROUP CREATE jobs g 0 MKSTREAM\nXQ.SET jobs GROUP g ACKWAIT 600000"
		history = queue + " HISTORY 600000"
		read    = "XREADGROUP GROUP g c STREAMS jobs >"
		id      = "9000000000000-1"
	)
	for name, row := range map[string]struct{ prepare, then, want string }{
		"waiting for the first worker":    {"", "", "0"},
		"deleted before the first worker": {"", "XDEL jobs " + id, "1"},
		"waiting":                         {queue, "", "0"},
		"deleted":                         {history, "XDEL jobs " + id, "1"},
		"trimmed":                         {queue, "XTRIM jobs MAXLEN 0", "1"},
		"running":                         {queue, read, "0"},
		"deleted while running":           {queue, read + "\nXDEL jobs " + id, "0"},
		"done":                            {queue, read + "\nXACK jobs g " + id, "1"},
		"done, with a record":             {history, read + "\nXACK jobs g " + id, "0"},
		"cancelled":                       {queue, "XQ.ABORT jobs " + id, "1"},
		"cancelled, with a record":        {history, "XQ.ABORT jobs " + id, "0"},
		"unfinished in another queue": {
			queue + "\nXGROUP CREATE jobs other 0\nXQ.SET jobs GROUP other ACKWAIT 600000", read + "\nXACK jobs g " + id, "0",
		},
	} {
		t.Run(name, func(t *testing.T) {
			m := &queueMachine{applier: applierAt(feature.Newest)}
			m.expect(t, "XADD jobs 9000000000000-0 f v\n"+row.prepare)
			m.expect(t, "XQ.SCHEDULE jobs a ONCE IN 10 * f v => 1")
			m.now += 10
			m.allLogged()
			m.expect(t, row.then)
			m.expect(t, "XQ.SCHEDULE jobs a ONCE IN 10 * f v => "+row.want)
		})
	}
}
