package log_test

import (
	"context"
	"fmt"
	"path/filepath"
	"sync/atomic"
	"testing"

	"github.com/tidwall/wal"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/storage/log"
	"github.com/millrace-io/millrace/storage/vfs"
)

// BenchmarkAppend appends entries to one group in b.TempDir, syncing each. The segments are recycled, as on a long-running node, so
// their blocks were written before. Opening and the first lap over new segments are not timed. tidwall/wal, which
// cannot recycle segments, appends the same entries.
func BenchmarkAppend(b *testing.B) {
	for _, size := range []int{100, 6 << 10, 1 << 20} {
		b.Run("log=tidwall/bytes="+byteCount(size), func(b *testing.B) {
			w, err := wal.Open(b.TempDir(), &wal.Options{SegmentSize: 8 << 20})
			must.OK(b, err)
			data := payload(1, 1, size)
			b.SetBytes(int64(size))
			b.ReportAllocs()
			for next := uint64(1); b.Loop(); next++ {
				must.OK(b, w.Write(next, data))
			}
			must.OK(b, w.Close())
		})
		b.Run("log=millrace/bytes="+byteCount(size), func(b *testing.B) {
			l := mustOpen(b, vfs.OS(), b.TempDir(), log.Options{SegmentBytes: 8 << 20})
			g := l.Group(1)
			data := payload(1, 1, size)
			next := uint64(1)
			step := func() {
				must.OK(b, g.Append([]log.Entry{{Index: next, Term: 1, Data: data}}))
				next++
				if s := l.Stats(); s.Segments > 2 {
					must.OK(b, g.TruncateFront(next-1))
					must.OK(b, l.Collect(func(log.GroupID) uint64 { return next }))
				}
			}
			must.OK(b, l.MakeSpare())
			for range 20 << 20 / (size + 4096) { // one lap
				step()
			}
			b.SetBytes(int64(size))
			b.ReportAllocs()
			for b.Loop() {
				step()
			}
			b.StopTimer()
			must.OK(b, l.Close())
		})
	}
}

// BenchmarkBareSync is the lower bound for BenchmarkAppend: it only overwrites the same pages and calls fdatasync.
func BenchmarkBareSync(b *testing.B) {
	f, err := vfs.OS().OpenFile(filepath.Join(b.TempDir(), "f"), createFlags, 0o600)
	must.OK(b, err)
	page := make([]byte, 8<<10)
	const size = 8 << 20
	for off := int64(0); off < size; off += int64(len(page)) {
		_, err := f.WriteAt(page, off)
		must.OK(b, err)
	}
	must.OK(b, f.Sync())
	off := int64(0)
	for b.Loop() {
		_, err := f.WriteAt(page, off)
		must.OK(b, err)
		must.OK(b, f.DataSync())
		off = (off + int64(len(page))) % size
	}
	b.StopTimer()
	must.OK(b, f.Close())
}

// BenchmarkAppendGroups appends from many goroutines, each with its own group, and reports the syncs per append.
func BenchmarkAppendGroups(b *testing.B) {
	for _, groups := range []int{1, 8} {
		b.Run(fmt.Sprintf("groups=%d/bytes=6KB", groups), func(b *testing.B) {
			l := mustOpen(b, vfs.OS(), b.TempDir(), log.Options{})
			ctx, cancel := context.WithCancel(context.Background())
			done := make(chan error, 1)
			go func() { done <- l.Run(ctx) }()
			data := payload(1, 1, 6<<10)
			before := l.Stats().Syncs
			var id atomic.Uint32
			b.SetBytes(int64(len(data)))
			b.SetParallelism(groups)
			b.RunParallel(func(pb *testing.PB) {
				g := l.Group(log.GroupID(id.Add(1)))
				for next := uint64(1); pb.Next(); next++ {
					if err := g.Append([]log.Entry{{Index: next, Term: 1, Data: data}}); err != nil {
						b.Error(err)
						return
					}
				}
			})
			b.ReportMetric(float64(l.Stats().Syncs-before)/float64(b.N), "syncs/op")
			cancel()
			must.OK(b, <-done)
			must.OK(b, l.Close())
		})
	}
}

// BenchmarkOpen opens a 256 MB log as left by kill -9.
func BenchmarkOpen(b *testing.B) {
	dir := b.TempDir()
	l := mustOpen(b, vfs.OS(), dir, log.Options{Sync: log.SyncNone})
	es := []log.Entry{{Term: 1, Data: payload(1, 1, 6<<10)}}
	for next := uint64(1); next <= 256<<20/(6<<10); next++ {
		es[0].Index = next
		must.OK(b, l.Group(1).Append(es))
	}
	b.SetBytes(256 << 20)
	for b.Loop() {
		again := mustOpen(b, vfs.OS(), dir, log.Options{})
		b.StopTimer()
		must.OK(b, again.Close())
		b.StartTimer()
	}
	b.StopTimer()
	must.OK(b, l.Close())
}

func byteCount(n int) string {
	switch {
	case n >= 1<<20:
		return fmt.Sprintf("%dMB", n>>20)
	case n >= 1<<10:
		return fmt.Sprintf("%dKB", n>>10)
	}
	return fmt.Sprintf("%dB", n)
}
