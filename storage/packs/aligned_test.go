package packs_test

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"testing"

	"github.com/zeebo/xxh3"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/storage/packs"
)

// aligned has two blocks that share a frame, one with its own, one with two, and a short one that cannot be compressed.
func aligned() packs.Pack {
	var entries []byte
	for i := 0; len(entries) < 61_100; i++ {
		entries = fmt.Appendf(entries, `{"order":%d,"state":"paid"}`, i/16*7919)
	}
	entries = entries[:61_100]
	_, _ = rand.NewChaCha8([32]byte{}).Read(entries[61_000:])
	key := packs.Key{Index: 9, Hash: xxh3.Hash128(entries).Bytes()}
	return packs.Pack{Key: key, Size: 61_100, IDs: []byte("ids"), Entries: entries, Framed: true, Blocks: []int{10, 4990, 16_000, 40_000, 100}}
}

func TestBlocksOfAlignedFrames(t *testing.T) {
	const path = "testdata/aligned.golden"
	p := aligned()
	if *update {
		must.OK(t, os.WriteFile(path, fileOf(t, p, packs.Zstd), 0o644))
	}
	golden, err := os.ReadFile(path)
	must.OK(t, err)
	for i, file := range [][]byte{golden, fileOf(t, p, packs.Uncompressed), fileOf(t, p, packs.S2), fileOf(t, p, packs.Zstd)} {
		s, offset := open(t, withFile(t, file)), 0
		must.OK(t, errors.Join(corruptions(s)...))
		for _, size := range p.Blocks {
			for _, n := range []int{size, len(p.Entries) - offset} {
				if got, err := s.Find(p.Key).Range(int64(offset), int64(n)); err != nil || !bytes.Equal(got, p.Entries[offset:][:n]) {
					t.Errorf("file %d, %d bytes at %d: %d bytes, %v", i, n, offset, len(got), err)
				}
			}
			offset += size
		}
	}
}

func TestPackWithoutBlocksKeepsTheReleasedFormat(t *testing.T) {
	if !bytes.Equal(fileOf(t, framed(), packs.Zstd), fileOf(t, framed(), packs.S2)) {
		t.Error("zstd was used")
	}
}

func TestFlippedBitCostsOneAlignedFrame(t *testing.T) {
	p := aligned()
	file, lost := fileOf(t, p, packs.Zstd), map[[2]int64]bool{}
	for at := 0; at < len(file); at += 3 {
		b := bytes.Clone(file)
		b[at] ^= 1 << (at % 8)
		r := open(t, withFile(t, b)).Find(p.Key)
		got, err := r.Range(0, p.Size)
		if errors.As(err, new(*packs.DamageError)) {
			ranges, err := r.DamagedRanges()
			if err != nil || len(ranges) != 1 {
				t.Fatalf("byte %d: the damaged ranges are %v, %v", at, ranges, err)
			}
			lost[[2]int64{ranges[0].From, ranges[0].To}] = true
		} else if !bytes.Equal(got, p.Entries) {
			t.Fatalf("byte %d: %d wrong bytes, %v", at, len(got), err)
		}
	}
	const want = "map[[0 5000]:true [0 61100]:true [5000 21000]:true [21000 53768]:true [53768 61000]:true [61000 61100]:true]"
	if fmt.Sprint(lost) != want {
		t.Errorf("lost ranges: %v", lost)
	}
}
