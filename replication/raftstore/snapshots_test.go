package raftstore_test

import (
	"errors"
	"log/slog"
	"os"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/replication/raftstore"
	"github.com/millrace-io/millrace/storage/log"
	"github.com/millrace-io/millrace/storage/snapshot"
	"github.com/millrace-io/millrace/storage/vfs"
)

// Neither log compaction nor a restore may rely on a snapshot that startup has not read.
func TestUnverifiedSnapshotIsNotTrusted(t *testing.T) {
	mem := vfs.NewMem()
	l, err := log.Open(mem, "/log", log.Options{SegmentBytes: log.MinSegmentBytes})
	must.OK(t, err)
	defer l.Close()
	g := l.Group(1)
	must.OK(t, g.Append([]log.Entry{{Index: 1, Term: 1}, {Index: 2, Term: 1}}))
	restart := func() *raftstore.Snapshots {
		store, err := snapshot.Open(mem, "/", 1)
		must.OK(t, err)
		s := raftstore.NewSnapshots(store, g)
		must.OK(t, raftstore.ReconcileNewest(g, s, slog.New(slog.DiscardHandler)))
		return s
	}
	for _, index := range []uint64{1, 2} {
		sink, err := restart().Create(raft.SnapshotVersionMax, index, 1, raft.Configuration{}, 1, nil)
		must.OK(t, err)
		must.OK(t, sink.Close())
	}
	if index := restart().SecondNewest(); index != 1 {
		t.Errorf("SecondNewest = %d before the damage, want 1", index)
	}

	list, err := restart().List()
	must.OK(t, err)
	older := list[1]
	f, err := mem.OpenFile("/snapshots/1/"+older.ID+".snap", os.O_RDWR, 0)
	must.OK(t, err)
	must.OK(t, errors.Join(f.Truncate(older.Size-1), f.Close()))

	if _, _, err := restart().Open(older.ID); !errors.As(err, new(*snapshot.CorruptionError)) {
		t.Errorf("Open: %v, want corruption", err)
	}
	s := restart()
	if index := s.SecondNewest(); index != 0 {
		t.Errorf("SecondNewest = %d, want 0", index)
	}
	if err := s.VerifyOlder(t.Context()); !errors.As(err, new(*snapshot.CorruptionError)) {
		t.Errorf("VerifyOlder: %v, want corruption", err)
	}
}
