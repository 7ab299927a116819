package replication

import (
	"errors"
	"log/slog"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// A backup that is waiting for the partitions is aborted when the node stops, because it no longer has a client.
func TestNodeThatEndsWaitsForNoCut(t *testing.T) {
	for _, after := range []time.Duration{CutWithin / 2, CutWithin + cutAgain/2} { // while waiting for the cuts, and while waiting to retry
		synctest.Test(t, func(t *testing.T) {
			of := make([]*Partition, 2)
			cuts := NewCuts(len(of))
			for i := range of {
				of[i] = New(&busywork{}, Options{ID: PartitionID(i), Cuts: cuts, Logger: slog.New(slog.DiscardHandler)})
			}
			began := time.Now()
			time.AfterFunc(after, of[0].End)
			if _, err := Checkpoints(t.Context(), of, nil); !errors.Is(err, ErrStopped) || time.Since(began) != after {
				t.Errorf("after %v: %v", time.Since(began), err)
			}
		})
	}
}

// The node's other partitions have passed these cuts long ago, and never arrive again.
func TestLaggingReplicaWaitsOnceForCommittedCuts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const backlog = 10 * knownCuts
		cuts, began := NewCuts(2), time.Now()
		var bound commitBound
		for index := uint64(1); index <= backlog+1; index++ {
			cuts.arriveLocked(nil, NewCutName(CutWithin)).pause(bound.timeOf(index, max(index, backlog)), nil)
			want := CutWithin + cutMargin
			if index > backlog { // a new cut gets its full time
				want *= 2
			}
			if waited := time.Since(began); waited != want {
				t.Fatalf("waited %v up to cut %d, want %v", waited, index, want)
			}
		}
	})
}

// Each line has a name as a log holds it, and its limit. Nodes of all versions must read the same limit.
func TestGoldenCutNames(t *testing.T) {
	golden, err := os.ReadFile("testdata/cut-names.golden")
	if err != nil {
		t.Fatal(err)
	}
	suffix := func(name string) string { return strings.TrimLeft(name, "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567") }
	for line := range strings.Lines(string(golden)) {
		name, want, _ := strings.Cut(strings.TrimSpace(line), " ")
		limit := CutLimit(name)
		if limit.String() != want {
			t.Errorf("%s is read as %v, want %s", name, limit, want)
		}
		if made := NewCutName(limit); suffix(made) != suffix(name) {
			t.Errorf("%v is written as %s, want a name like %s", limit, made, name)
		}
	}
}
