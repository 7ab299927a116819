package tiered_test

import (
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/server/cluster/rpc/rpctest"
	"github.com/millrace-io/millrace/server/partitions/tiered"
)

func TestOnlySpillingStreamsArePackedBeforeASnapshot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, new(rpctest.Network).Add(1))
		packer := n.store.NewPacker(tiered.PackerOptions{
			Live: n.live, Node: n, Disk: n, Memory: n, Table: table, Standalone: true, Logger: slog.New(slog.DiscardHandler),
		})
		packer.SetReplicas([]*tiered.Replica{n.replica})
		add := func(mebibytes int) {
			for range 16 * mebibytes {
				n.do("XADD s * f " + strings.Repeat("v", 64<<10))
			}
		}
		wantPacking := func(when, streamMemory string, want bool) {
			must.OK(t, n.live.Set([][2]string{{"stream-memory", streamMemory}}))
			before := n.replica.Sums().Recent
			packer.PackBeforeSnapshot(t.Context())
			if after := n.replica.Sums().Recent; (after < before) != want || after < 1<<20 {
				t.Errorf("%s: %d of %d bytes stay in memory", when, after, before)
			}
		}
		add(48)
		wantPacking("without cold entries", "auto", false)
		must.OK(t, packer.PackAll(t.Context(), true))
		add(4)
		wantPacking("with a size", "8mb", false)
		wantPacking("while entries move to disk", "auto", true)
		add(2)
		wantPacking("after they have stopped moving", "auto", false)
	})
}
