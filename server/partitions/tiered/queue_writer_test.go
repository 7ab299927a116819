package tiered_test

import (
	"fmt"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/server/partitions/tiered"
	"github.com/millrace-io/millrace/storage/packs"
	"github.com/millrace-io/millrace/storage/vfs"
)

// The failing operation is slow, so the other stage of the writer runs ahead of it.
func TestFailedFileLosesNoPackOfTheOthers(t *testing.T) {
	const entries = 1500
	for name, row := range map[string]struct {
		kind vfs.OpKind
		err  error
	}{
		"create":        {vfs.OpCreate, syscall.ENOSPC},
		"write":         {vfs.OpWrite, syscall.ENOSPC},
		"dropped write": {vfs.OpWrite, vfs.ErrSkip},
		"read-back":     {vfs.OpRead, syscall.EIO},
		"rename":        {vfs.OpRename, syscall.EIO},
	} {
		t.Run(name, func(t *testing.T) {
			withNode(t, func(t *testing.T, n *node) {
				var failed atomic.Bool
				n.fault.Store(new(func(op vfs.Op) error {
					if op.Kind != row.kind || !strings.HasSuffix(op.Path, "000002.tmp") || failed.Swap(true) {
						return nil
					}
					time.Sleep(time.Second)
					return row.err
				}))
				n.store.SetPace(tiered.Hurried, 256<<10)
				for entry := range entries {
					n.do(fmt.Sprintf("XADD s0 %d-1 f %s", entry, smallValue(0, entry)))
				}

				if err := n.packer.PackAll(t.Context(), true); err == nil || n.store.Unwritten() == 0 {
					t.Fatalf("got %v with %d unwritten bytes, want an error and packs in memory", err, n.store.Unwritten())
				}
				n.read(t, 0, entries)

				must.OK(t, n.store.Flush())
				if left := n.store.Unwritten(); left != 0 {
					t.Errorf("%d bytes are unwritten after the retry", left)
				}
				n.read(t, 0, entries)

				names := must.Get(n.disk.ReadDir("data/" + packs.DirName))(t)
				if all := strings.Join(names, " "); strings.Contains(all, ".tmp") {
					t.Errorf("unfinished files are left: %s", all)
				}
			})
		})
	}
}
