package log_test

import (
	"errors"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/storage/log"
	"github.com/millrace-io/millrace/storage/vfs"
)

// A read-only log has all its entries, and no method modifies anything on disk.
func TestReadOnlyLogChangesNothing(t *testing.T) {
	mem, _ := killedLog(t)
	l, err := log.OpenReadOnly(vfs.WithFaults(mem, func(op vfs.Op) error {
		if op.Kind.Changes() {
			t.Errorf("it changes something: %v", op)
		}
		return nil
	}), dir)
	must.OK(t, err)
	g := l.Group(1)
	want := append(entries(1, 2, 1, 12000), entries(7, 1, 1, 6000)...)
	mustEntries(t, g, want)
	seen := 0
	must.OK(t, g.Each(1, 7, func(*log.Entry) error { seen++; return nil }))
	if seen != 7 || g.LastIndex() != 7 {
		t.Errorf("%d entries up to %d, want 7", seen, g.LastIndex())
	}
	for name, err := range map[string]error{
		"Append":        g.Append(entries(8, 1, 1, 10)),
		"SetState":      g.SetState(log.State{}),
		"TruncateFront": g.TruncateFront(1),
		"TruncateBack":  g.TruncateBack(1),
		"Collect":       l.Collect(func(log.GroupID) uint64 { return 9 }),
		"Sync":          l.Sync(),
	} {
		if !errors.Is(err, log.ErrReadOnly) {
			t.Errorf("%s: %v", name, err)
		}
	}
	must.OK(t, g.Reset(20, 3))
	if g.LastIndex() != 0 || g.End() != 20 {
		t.Errorf("after a reset to 20 the log ends at %d", g.End())
	}
	must.OK(t, l.Close())
	if err := g.Append(entries(8, 1, 1, 10)); !errors.Is(err, log.ErrClosed) {
		t.Errorf("closed: %v", err)
	}
}
