package standalone

import (
	"fmt"
	"testing"

	"github.com/millrace-io/millrace/integration/node"
)

// SLOWLOG also records commands that run in the session, and redacts passwords.
func TestSlowlogOfSessionCommands(t *testing.T) {
	t.Parallel()
	node.OnEachListener(t, []string{"--slowlog-log-slower-than", "0"}, func(t *testing.T, p *node.Server) {
		raw := node.DialRaw(t, p.Addr)
		raw.Send("CLIENT SETNAME ann\r\nPING\r\nAUTH default secret\r\nSET k v\r\nGET k\r\n" +
			"CONFIG SET requirepass secret timeout 0\r\nCONFIG SET slowlog-log-slower-than -1 requirepass \"\"\r\n")
		raw.Expect("+OK\r\n+PONG\r\n+OK\r\n+OK\r\n$1\r\nv\r\n+OK\r\n+OK\r\n", false, false)
		list := node.MustDo(t, p.Client(), "SLOWLOG", "GET", -1).([]any)
		var got []string
		for _, e := range list {
			entry := e.([]any)
			if entry[4] != raw.LocalAddr().String() {
				continue
			}
			got = append(got, fmt.Sprint(entry[3], " ", entry[5]))
		}
		// The command that disables the log may or may not be logged.
		want := []string{
			"[CONFIG SET requirepass (redacted) timeout 0] ann", "[GET k] ann", "[SET k v] ann",
			"[AUTH (redacted) (redacted)] ann", "[PING] ann", "[CLIENT SETNAME ann] ann",
		}
		if n := len(got); n < len(want) || fmt.Sprint(got[n-len(want):]) != fmt.Sprint(want) {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}

// DEBUG SLEEP counts as running for its whole duration, because users rely on it to try out SLOWLOG and LATENCY.
func TestDebugSleepIsSlow(t *testing.T) {
	t.Parallel()
	options := []string{"--enable-debug-command", "yes", "--slowlog-log-slower-than", "19000", "--latency-monitor-threshold", "19"}
	node.OnEachListener(t, options, func(t *testing.T, p *node.Server) {
		c := p.Client()
		node.MustDo(t, c, "DEBUG", "SLEEP", "0.02")
		found := false
		for _, e := range node.MustDo(t, c, "SLOWLOG", "GET", -1).([]any) {
			found = found || fmt.Sprint(e.([]any)[3]) == "[DEBUG SLEEP 0.02]"
		}
		if !found {
			t.Error("SLOWLOG has no DEBUG SLEEP")
		}
		if ms := latencyMax(t, c, "command"); ms < 20 {
			t.Errorf("the slowest command took %d ms", ms)
		}
	})
}
