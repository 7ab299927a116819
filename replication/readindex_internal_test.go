package replication

import (
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/syncx"
)

// The readIndexer runs a timer only while requests are waiting, so that an idle node does not wake up.
func TestReadIndexHasATimerOnlyWhileSomethingWaits(t *testing.T) {
	g := readIndexer{poke: syncx.NewSignal()}
	if g.pending() {
		t.Error("a new gate has something pending")
	}
	barrier := g.barrier()
	if !g.pending() {
		t.Error("nothing is pending, and one waits for a mark")
	}
	g.asking, g.waiting = &round{barriers: g.waiting.barriers, asked: time.Now(), first: 1, id: 1}, round{}
	if !g.pending() {
		t.Error("nothing is pending, and an answer may be lost")
	}
	g.last = 1
	g.receiveResponse(1, 7, 0)
	if g.asking != nil || !g.pending() {
		t.Error("nothing is pending, and a round waits for apply")
	}
	close(g.due[0].barriers[0])
	g.due = nil
	<-barrier
	if g.pending() {
		t.Error("something is pending, and nobody waits")
	}
}
