package standalone

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/integration/node"
)

// Two kinds of commands execute twice but count as one call in INFO, LATENCY HISTOGRAM and SLOWLOG: a read whose reply is so long that
// it is built from a view, and a blocking command.
func TestCallsAreCountedOnce(t *testing.T) {
	t.Parallel()
	node.OnEachListener(t, []string{"--slowlog-log-slower-than", "0"}, func(t *testing.T, p *node.Server) {
		c := p.Client()
		node.MustDo(t, c, "SET", "large", strings.Repeat("x", node.MiB))
		node.MustDo(t, c, "CONFIG", "RESETSTAT")
		node.MustDo(t, c, "SLOWLOG", "RESET")
		node.MustDo(t, c, "MGET", "large", "large", "missing")
		read := make(chan error, 1)
		go func() {
			waits := p.Client()
			read <- waits.Do(context.Background(), "XREAD", "BLOCK", "0", "STREAMS", "s", "0").Err()
		}()
		p.AwaitBlocked(c, 1)
		node.MustDo(t, c, "XADD", "s", "1-1", "f", "v")
		if err := <-read; err != nil {
			t.Fatal(err)
		}
		info := allInfo(t, c)
		if hits, misses := info["keyspace_hits"], info["keyspace_misses"]; hits != "2" || misses != "2" {
			t.Errorf("%s hits and %s misses, want 2 and 2", hits, misses)
		}
		counted, err := c.Do(t.Context(), "LATENCY", "HISTOGRAM", "mget", "xread").Result()
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range []string{"mget", "xread"} {
			if m, _ := counted.(map[any]any)[name].(map[any]any); m["calls"] != int64(1) {
				t.Errorf("LATENCY HISTOGRAM of %s: %v, want one call", name, m)
			}
		}
		if log := fmt.Sprint(node.MustDo(t, c, "SLOWLOG", "GET", -1)); strings.Count(log, "[MGET large large missing]") != 1 {
			t.Errorf("SLOWLOG has not MGET once: %s", log)
		}
	})
}
