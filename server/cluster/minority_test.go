package cluster_test

import (
	"strings"
	"testing"
	"time"
)

// A node without a majority repeats that in its log until it has one again, with what can
// be done.
func TestNodeWithoutAMajoritySaysSo(t *testing.T) {
	bubble(t, func(w *world) {
		w.grow(3)
		const says = `code=cluster-no-quorum reachable=1 nodes=3 unreachable="n2:7001 n3:7001" command="millrace recover --dir /data --to NEW"`
		lines := func() int { return strings.Count(w.log.String(), says) }
		w.nodes[3].kill()
		w.nodes[2].kill()
		w.until("it is said twice", func() bool { return lines() == 2 })
		if err := w.nodes[2].start(); err != nil {
			t.Fatal(err)
		}
		before := strings.Count(w.log.String(), "code=cluster-no-quorum")
		time.Sleep(25 * time.Second) // of the bubble
		if n := strings.Count(w.log.String(), "code=cluster-no-quorum"); n != before {
			t.Errorf("with a majority the warning is repeated: %d lines, before %d", n, before)
		}
	})
}
