package replication_test

import (
	"testing"

	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/replication"
)

// A session that finds the partition busy waits for a flush. The partition must therefore not report that it is busy while the
// proposer is merely checking for work, because no flush would follow.
func TestIdlePartitionIsNeverBusy(t *testing.T) {
	h := start(t)
	busy := make(chan bool, 1)
	h.lists.call = func() { busy <- h.Busy() }
	h.submit(replication.Read, "CALL").want(t, "+OK\r\n")
	if <-busy {
		t.Error("busy, though nothing is on its way")
	}
}

func TestBusyMeansThatAFlushComes(t *testing.T) {
	h := start(t)
	begun, end := make(chan bool), make(chan bool)
	h.lists.call = func() { begun <- true; <-end }
	first := h.submit(replication.Change, "CALL")
	<-begun
	if h.Busy() {
		t.Error("busy, though an entry can be proposed")
	}
	next := h.submit(replication.Change, "PUSH", "l", "v") // proposed, and applied after the first
	waittest.Until(t, "an entry is on its way", h.Busy)
	flushes := h.flushes.Load()
	close(end)
	first.want(t, "+OK\r\n")
	next.want(t, ":1\r\n")
	waittest.Until(t, "a flush", func() bool { return h.flushes.Load() >= flushes+2 })
	if h.Busy() {
		t.Error("busy for ever")
	}
}
