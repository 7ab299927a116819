package replication

import (
	"errors"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"
)

// A backup that waits for the partitions ends with the node: it has no client any more.
func TestNodeThatEndsWaitsForNoCut(t *testing.T) {
	for _, after := range []time.Duration{CutWithin / 2, CutWithin + cutAgain/2} { // it waits for the cuts; for the next try
		synctest.Test(t, func(t *testing.T) {
			of := make([]*Partition, 2)
			cuts := NewCuts(len(of))
			for i := range of {
				of[i] = New(&busywork{}, Options{ID: PartitionID(i), Cuts: cuts, Logger: slog.New(slog.DiscardHandler)})
			}
			began := time.Now()
			time.AfterFunc(after, of[0].End)
			if _, err := Moments(t.Context(), of, nil); !errors.Is(err, ErrStopped) || time.Since(began) != after {
				t.Errorf("after %v: %v", time.Since(began), err)
			}
		})
	}
}
