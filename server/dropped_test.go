package server

import (
	"runtime"
	"slices"
	"testing"
	"weak"

	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// A replica that has moved to another node must become garbage, or its memory and the disk blocks of its pack files are never freed.
// Connections that have used it may stay open.
func TestDroppedReplicaIsFreed(t *testing.T) {
	t.Parallel()
	c := packedTrio(t).split()
	replica := weak.Make(c.nodes[0].partitions.Get(2).Machine)

	idle := c.dial(0)
	for _, pipeline := range [][]string{
		slices.Repeat([]string{"SET b 1"}, 100),
		slices.Repeat([]string{"BLPOP {b}list 0.001"}, 50),
		{"WATCH b", "MULTI", "XRANGE s - + COUNT 1", "EXEC", "EVAL return(1) 1 b", "MGET a b", "DBSIZE", "WATCH b"},
	} {
		if err := idle.send(pipeline...); err != nil {
			t.Fatal(err)
		}
		for range pipeline {
			next(t, idle)
		}
	}

	c.place(false, 1)
	waittest.Until(t, "the replica is collected", func() bool {
		runtime.GC()
		return replica.Value() == nil
	})
	idle.must(t, "PING")
}
