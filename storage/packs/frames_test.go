package packs_test

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"os"
	"testing"

	"github.com/zeebo/xxh3"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/storage/packs"
)

const frameBytes = 8 << 10

// framed has two frames that can be compressed, and a short one that cannot.
func framed() packs.Pack {
	entries := append(bytes.Repeat([]byte("0123456789abcde"), 2*frameBytes)[:2*frameBytes], make([]byte, 100)...)
	_, _ = rand.NewChaCha8([32]byte{}).Read(entries[2*frameBytes:])
	key := packs.Key{Index: 9, Hash: xxh3.Hash128(entries).Bytes()}
	return packs.Pack{Key: key, Size: int64(len(entries)), IDs: []byte("ids"), Entries: entries, Framed: true}
}

func framedFile(t *testing.T) []byte { return fileOf(t, framed(), packs.S2) }

func fileOf(t *testing.T, p packs.Pack, how packs.Compression) []byte {
	m := newMem(t)
	w, err := open(t, m).Create(packs.Pace{Alone: true, Compression: func() packs.Compression { return how }})
	must.OK(t, err)
	must.OK(t, w.Add(p))
	_, err = w.Commit()
	must.OK(t, err)
	return content(t, m, first)
}

func TestRangesOfFrames(t *testing.T) {
	const path = "testdata/frames.golden"
	if *update {
		must.OK(t, os.WriteFile(path, framedFile(t), 0o644))
	}
	released, err := os.ReadFile(path)
	must.OK(t, err)
	p := framed()
	bounds := []int64{0, 1, frameBytes - 1, frameBytes, frameBytes + 1, 2 * frameBytes, p.Size - 1, p.Size}
	for _, file := range [][]byte{released, framedFile(t)} {
		s := open(t, withFile(t, file))
		s.KeepOpen(1)
		must.OK(t, errors.Join(corruptions(s)...))
		for i, from := range bounds {
			for _, to := range bounds[i+1:] {
				if got, err := s.Find(p.Key).Range(from, to-from); err != nil || !bytes.Equal(got, p.Entries[from:to]) {
					t.Errorf("%d to %d: %d bytes, %v", from, to, len(got), err)
				}
			}
		}
		if _, err := s.Find(p.Key).Range(p.Size-1, 2); err == nil {
			t.Error("a range beyond the end was read")
		}
	}
}

func TestFlippedBitIsNeverInARange(t *testing.T) {
	p, file, losses := framed(), framedFile(t), map[int]int{}
	for at := range 400 { // the pack ends before that
		b := bytes.Clone(file)
		b[at] ^= 1 << (at % 8)
		r, lost := open(t, withFile(t, b)).Find(p.Key), 0
		for from := int64(0); from < p.Size; from += frameBytes {
			got, err := r.Range(from, 100)
			if errors.As(err, new(*packs.DamageError)) {
				lost++
			} else if !bytes.Equal(got, p.Entries[from:][:100]) {
				t.Fatalf("byte %d: %q, %v", at, got, err)
			}
		}
		losses[lost]++
	}
	if table := 9 + 3*6 + 4; losses[3] != table || losses[2] > 0 || losses[1] < 100 {
		t.Errorf("bits by the number of frames that they make unreadable: %v", losses)
	}
}
