package slab_test

import (
	"bytes"
	"sync"
	"testing"

	"github.com/millrace-io/millrace/streams/slab"
)

// A buffer is empty, has the requested capacity, contains only zeros and is owned exclusively by its caller, whether or not it was
// preallocated.
func TestBuffersAreFresh(t *testing.T) {
	var wg sync.WaitGroup
	for worker := range 4 {
		wg.Go(func() {
			var mine [][]byte
			filled := bytes.Repeat([]byte{byte(worker + 1)}, slab.Size)
			for i := range 200 {
				n := []int{slab.Size, slab.Size, 32 << 10, 1000}[i%4]
				b := slab.Get(n)
				if len(b) != 0 || cap(b) != n {
					t.Errorf("%d of %d bytes, want 0 of %d", len(b), cap(b), n)
					return
				}
				b = b[:n]
				if zeros := bytes.Count(b, []byte{0}); zeros != n {
					t.Errorf("only %d of the %d bytes of a new buffer are zero", zeros, n)
					return
				}
				copy(b, filled)
				mine = append(mine, b)
			}
			for _, b := range mine {
				if !bytes.HasPrefix(filled, b) {
					t.Error("another caller has the same buffer")
					return
				}
			}
		})
	}
	wg.Wait()
}

// Pre-faulting reaches beyond the buffer, into memory that others use.
func TestSmallBuffersKeepTheirContent(t *testing.T) {
	const size = 4000
	var all [][]byte
	for i := range 4000 {
		b := slab.Small(size)
		if len(b) != 0 || cap(b) != size {
			t.Fatalf("length %d, capacity %d", len(b), cap(b))
		}
		all = append(all, append(b, bytes.Repeat([]byte{byte(i)}, size)...))
	}
	for i, b := range all {
		if bytes.Count(b, []byte{byte(i)}) != size {
			t.Fatalf("buffer %d has changed", i)
		}
	}
}

func BenchmarkGet(b *testing.B) {
	b.SetBytes(slab.Size)
	for b.Loop() {
		buf := slab.Get(slab.Size)[:slab.Size]
		for i := 0; i < len(buf); i += 100 {
			buf[i] = 1
		}
	}
}
