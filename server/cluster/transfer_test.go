package cluster_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/state/hashslot"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/server/cluster"
	"github.com/millrace-io/millrace/server/cluster/meta"
)

func TestTransferFollowsLayoutChanges(t *testing.T) {
	t.Parallel()
	merged := hashslot.Assignment{Range: hashslot.Range{First: 5462, End: 16384}, Version: 1}
	for name, row := range map[string]struct {
		changes [][]string
		want    error
	}{
		"moved":  {[][]string{meta.PlaceArgs(2, []uint64{1, 2}, "")}, nil},
		"merged": {[][]string{{meta.CmdMerge, "2", ""}, meta.HandedArgs(1, hashslot.Assignment{Version: 1}, merged)}, cluster.ErrNoPartition},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(w *world) {
				w.growLatest()
				ctx, cancel := context.WithTimeout(w.t.Context(), time.Minute)
				defer cancel()
				n := w.nodes[1]
				must.OK(w.t, n.Transfer(ctx, 2, 1))
				done := make(chan error, 1)
				go func() { done <- n.Transfer(ctx, 2, 0) }() // waits for node 3, as balancing leaves a new leader in place for a while
				time.Sleep(100 * time.Millisecond)
				for _, words := range row.changes {
					must.OK(w.t, n.Meta.Operate(ctx, words...))
				}
				if err := <-done; !errors.Is(err, row.want) {
					w.t.Errorf("got %v, want %v", err, row.want)
				}
			})
		})
	}
}
