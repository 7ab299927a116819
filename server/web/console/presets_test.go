package console_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/server/nodetest"
)

func TestUserPresetsDoTheirJobs(t *testing.T) {
	p := startNode(t)
	console, admin := p.Reader(t, ""), nodetest.Dial(t, p)
	for _, row := range []struct{ preset, allowed, denied string }{
		{"write", `MULTI; XADD KEY 1 f v; XADD KEY 2 f v; EXEC; XGROUP CREATE KEY g 0;
			XQ.SET KEY GROUP g ACKWAIT 60000 DEADLETTER 1 {KEY}.dead`, "XADD {carts}.dead * f v; FLUSHALL"},
		{"work", `XGROUP CREATE KEY other 0; XREADGROUP GROUP g c STREAMS KEY >; XQ.TOUCH KEY g c IDS 1 1-0; XQ.INFO KEY g; XQ.LAYOUT KEY;
			MULTI; XQ.NACK KEY g c FAIL IDS 1 1-0; XNACK KEY g SILENT IDS 1 2-0; XACK KEY g 2-0; XQ.ACK KEY g 2-0 r; EXEC; XGROUP DELCONSUMER KEY g c`,
			"XADD KEY * f v; XTRIM KEY MAXLEN 0; XQ.SET KEY MAXLEN 1; XGROUP DESTROY KEY g; XQ.ABORT KEY 2-0"},
		{"look", "XRANGE KEY - +; XQ.INFO KEY g; XQ.JOB KEY g 1-0", "XACK KEY g 1-0"},
	} {
		form := "/users?keys=orders:*&user=" + row.preset + "&may=" + row.preset
		admin.Do(t, submatches(console.Open(form, nil), `<code>(ACL SETUSER [^<]+)`)[0]+" >x")
		console.Says(console.Open(form, nil), "These are the current permissions.", true)
		c := nodetest.Dial(t, p)
		c.Do(t, "AUTH "+row.preset+" x")
		for _, lines := range []string{row.allowed, row.denied} {
			for line := range strings.SplitSeq(strings.ReplaceAll(lines, "KEY", "orders:new"), ";") {
				reply := fmt.Sprint(c.DoWords(t, strings.Fields(line)...))
				if strings.Contains(reply, "NOPERM") != (lines == row.denied) || strings.Contains(reply, "ERR") {
					t.Errorf("%s: %s: %s", row.preset, line, reply)
				}
			}
		}
	}
	if n := fmt.Sprint(admin.Do(t, "XLEN {orders:new}.dead")); n != "1" {
		t.Errorf("%s dead letters", n)
	}
}
