package assembly

import (
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/servertest"
)

func TestPipelineOnColdStreamsSharesSyncsAndKeepsItsOrder(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		const streams = 200
		n := startForIdleSnapshots(t, 1).nodes[0]
		var pipeline []string
		for i := range streams {
			servertest.AddEntries(t, n.Client, fmt.Sprint("s", i), 1, 3)
			pipeline = append(pipeline, fmt.Sprintf("XADD s%d MAXLEN 3 4-1 f v", i), fmt.Sprintf("XADD s%d 5-1 f v", i))
		}
		n.Must(t, "DEBUG PACK ALL")
		before := n.disk.Log.Stats().Syncs
		must.OK(t, n.SendLines(pipeline...))
		for range streams {
			wantReply(t, []any{next(t, n.Client), next(t, n.Client)}, "[4-1 5-1]")
		}
		if syncs := n.disk.Log.Stats().Syncs - before; syncs > streams/10 {
			t.Errorf("%d syncs", syncs)
		}
	})
}

// hangUntilReleased creates the cold stream s, and blocks all reads of packs. It returns a function that ends the hang.
func (n *faultyNode) hangUntilReleased(t *testing.T) (release func()) {
	servertest.AddEntries(t, dial(t, n.process), "s", 1, 200)
	n.shows(t, "DEBUG PACK", "")
	n.shows(t, "SAVE", "OK")
	release = sync.OnceFunc(func() { close(n.released) })
	t.Cleanup(release)
	n.badPacks.Store(true)
	return release
}

func (n *faultyNode) sendIntoHang(t *testing.T, lines ...string) *servertest.Client {
	c := dial(t, n.process)
	must.OK(t, c.SendLines(lines...))
	waittest.Until(t, "the read hangs", func() bool { return n.hung.Load() > 0 })
	return c
}

func TestNothingOvertakesAColdRead(t *testing.T) {
	for later, want := range map[string]string{
		"XLEN s": "[199]", "DEL s": "[1]", "DEL a b c s": "[1]", "FLUSHALL": "[OK]", "MULTI;DEL s;EXEC": "[OK QUEUED [1]]",
		"EVAL return(redis.call('del',KEYS[1])) 1 s": "[1]",
	} {
		t.Run(later, func(t *testing.T) {
			n := startFaulty(t, func(c *config.Config) { c.EnableDebugCommand, c.Partitions = config.DebugYes, 4 })
			release, lines := n.hangUntilReleased(t), strings.Split(later, ";")
			c := n.sendIntoHang(t, append([]string{"XDEL s 7-1"}, lines...)...)
			n.shows(t, "SET {s}other v", "OK")
			release()
			wantReply(t, next(t, c), "1")
			var got []any
			for range lines {
				got = append(got, next(t, c))
			}
			wantReply(t, got, want)
		})
	}
}

func TestPauseHoldsAWriteThatWaitedForAColdRead(t *testing.T) {
	c, admin := pauseBeforeHeldWrite(t)
	admin.Must(t, "CLIENT UNPAUSE")
	wantReply(t, next(t, c), "OK")

	c, admin = pauseBeforeHeldWrite(t)
	admin.Must(t, "CLIENT KILL TYPE normal")
	if reply, err := c.Next(); err == nil {
		t.Errorf("the killed client got %v", reply)
	}
	admin.Must(t, "CLIENT PAUSE 600000 WRITE") // waits for submitted writes
	wantReply(t, admin.Must(t, "EXISTS a b"), "0")
}

func pauseBeforeHeldWrite(t *testing.T) (c, admin *servertest.Client) {
	n := startFaulty(t, func(c *config.Config) { c.EnableDebugCommand = config.DebugYes })
	release := n.hangUntilReleased(t)
	c, admin = n.sendIntoHang(t, "XDEL s 7-1", "MSET a 1 b 1"), dial(t, n.process)
	must.OK(t, admin.SendLines("CLIENT PAUSE 600000 WRITE"))
	waittest.Until(t, "the pause has begun", func() bool {
		_, paused := n.front.Paused()
		return paused
	})
	release()
	wantReply(t, []any{next(t, c), next(t, admin)}, "[1 OK]")
	admin.Must(t, "CLIENT PAUSE 600000 WRITE")
	wantReply(t, admin.Must(t, "EXISTS a b"), "0")
	return c, admin
}

func TestWaitForAColdJobBlocksNoWrite(t *testing.T) {
	for line, want := range map[string]string{"7-1 BLOCK 0": "cancelled", "7-2 BLOCK 0": "unknown", "8-1 BLOCK 1": "waiting", "8-1 BLOCK 0 SINCE old": "waiting"} {
		t.Run(line, func(t *testing.T) {
			n := startFaulty(t, func(c *config.Config) { c.EnableDebugCommand = config.DebugYes })
			n.shows(t, "XGROUP CREATE s g 0 MKSTREAM", "OK")
			n.shows(t, "XQ.SET s GROUP g ACKWAIT 600000 HISTORY 600000", "OK")
			release := n.hangUntilReleased(t)
			c := n.sendIntoHang(t, "XQ.JOB s g "+line)
			n.shows(t, "SET {s}other v", "OK")
			release()
			n.shows(t, "XQ.ABORT s 7-1", "1")
			wantReply(t, next(t, c).([]any)[3], want)
		})
	}
}
