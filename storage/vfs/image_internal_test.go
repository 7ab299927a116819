package vfs

import (
	"bytes"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// An image behaves like a slice of bytes, and changes neither its clones nor the buffers that it has retained.
func TestImageAgainstASlice(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		img, twin := newImage(), []byte{}
		var kept, want [][]byte
		for range rapid.IntRange(1, 20).Draw(t, "steps") {
			off := rapid.IntRange(0, 3*imagePage).Draw(t, "off")
			clone, before := img.clone(), bytes.Clone(twin)
			switch rapid.IntRange(0, 2).Draw(t, "what") {
			case 0:
				b := bytes.Repeat([]byte{byte(off) | 1}, rapid.IntRange(1, 2*imagePage).Draw(t, "n"))
				kept, want = append(kept, b), append(want, bytes.Clone(b))
				img.writeAt(b, int64(off))
				twin = resized(twin, max(len(twin), off+len(b)))
				copy(twin[off:], b)
			case 1:
				img.truncate(int64(off))
				twin = resized(twin, off)
			case 2:
				img.grow(int64(off))
				twin = resized(twin, max(len(twin), off))
			}
			wantContent(t, "the image", img, twin)
			wantContent(t, "its earlier clone", clone, before)
		}
		if !slices.EqualFunc(kept, want, bytes.Equal) {
			t.Fatal("a written buffer has changed")
		}
	})
}

func wantContent(t *rapid.T, what string, img *image, want []byte) {
	got := make([]byte, len(want)+10)
	if n := img.readAt(got, 0); !bytes.Equal(got[:n], want) {
		t.Fatalf("%s of %d bytes differs from the slice of %d", what, n, len(want))
	}
}

func resized(b []byte, n int) []byte {
	if n <= len(b) {
		return b[:n:n]
	}
	return append(b[:len(b):len(b)], make([]byte, n-len(b))...)
}
