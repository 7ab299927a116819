package tiered_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/server/cluster/rpc/rpctest"
	"github.com/millrace-io/millrace/storage/packs"
	"github.com/millrace-io/millrace/streams"
)

func TestPurgeFailsWhileADeletedEntryIsReadable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, new(rpctest.Network).Add(1))
		n.do("XADD s 1 f secret")
		n.do("XADD s 2 f v")
		must.OK(t, n.packer.PackAll(t.Context(), true))
		n.snapshot(t)
		backup := n.Commands()
		n.do("XDEL s 1")
		must.OK(t, n.packer.RewriteDeleted(t.Context(), n))
		for _, want := range []string{"still needed", "still in use", "still in use"} { // by the first snapshot, then by the backup
			err := n.packer.Purge(t.Context(), func(context.Context) error { return n.packer.Sweep() })
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%v, want %q", err, want)
			}
			n.snapshot(t)
		}
		stale := backup.State().Packs()[0] // the last use of the view
		must.OK(t, n.packer.Purge(t.Context(), func(context.Context) error { return nil }))
		if _, err := stale.Load(streams.PackEntries); !errors.Is(err, packs.ErrErased) || !n.store.Whole() {
			t.Errorf("the erased pack counts as damaged, or its read returns %v", err)
		}
	})
}
