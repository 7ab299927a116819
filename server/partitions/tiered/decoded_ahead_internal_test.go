package tiered

import (
	"bytes"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/millrace-io/millrace/storage/packs"
	"github.com/millrace-io/millrace/storage/vfs"
)

const rangeBytes = 1000

// expectPack announces a pack whose bytes are all n.
func (d *decodedAhead) expectPack(n int) packs.Key {
	k := packs.Key{Index: uint64(n)}
	d.expect(k, 0, rangeBytes, func(_, size int64, use func([]byte)) error {
		use(bytes.Repeat([]byte{byte(n)}, int(size)))
		return nil
	})
	return k
}

// Readers of the same packs race with each other, and with the reuse of the buffers.
func TestRangesThatAreDecodedAheadStayIntact(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var d decodedAhead
		var found atomic.Int64
		var readers sync.WaitGroup
		for range 4 {
			readers.Go(func() {
				for n := range 500 {
					k := d.expectPack(n)
					time.Sleep(time.Millisecond)
					d.expectPack(n + 1)
					for _, offset := range []int64{0, rangeBytes / 2} {
						d.view(k, offset, rangeBytes/2, func(b []byte) {
							runtime.Gosched()
							found.Add(1)
							if bytes.Count(b, []byte{byte(n)}) != rangeBytes/2 {
								t.Errorf("pack %d has the bytes %v", n, b[:4])
							}
						})
					}
				}
			})
		}
		readers.Wait()

		if found.Load() < 500 {
			t.Errorf("%d reads found their range, want at least one for each pack", found.Load())
		}
	})
}

func TestAbandonedRangesMakeWay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var d decodedAhead
		isDecoded := func(k packs.Key) bool {
			synctest.Wait()
			return d.view(k, 0, 1, func([]byte) {})
		}
		for n := range maxDecoded {
			d.expectPack(n)
		}

		if isDecoded(d.expectPack(maxDecoded)) {
			t.Errorf("more than %d ranges are kept", maxDecoded)
		}
		time.Sleep(2 * abandonedAfter)
		if !isDecoded(d.expectPack(maxDecoded)) {
			t.Error("abandoned ranges keep a new one out")
		}

		var failed packs.Key
		d.expect(failed, 0, 1, func(_, _ int64, _ func([]byte)) error { return vfs.ErrNotCached })
		if isDecoded(failed) {
			t.Error("a range that could not be read is served")
		}
	})
}
