package resp_test

import (
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/resp"
)

// Each read sees the connection state at its own position in the pipeline, whatever ends its group.
func TestReadsKeepTheirPlaces(t *testing.T) {
	onBoth(t, resp.Options{}, "", func(t *testing.T, f *fixture) {
		c := f.dial()
		var sent, want strings.Builder
		db := 0
		for i := range 300 {
			fmt.Fprintf(&sent, "get %03d\r\n", i)
			fmt.Fprintf(&want, "$5\r\n%d:%03d\r\n", db, i)
			switch {
			case i%41 == 40:
				db = 1 - db
				fmt.Fprintf(&sent, "SELECT %d\r\n", db)
				want.WriteString("+OK\r\n")
			case i == 280:
				sent.WriteString("set k v\r\n")
				want.WriteString("+OK\r\n")
			}
		}
		c.send("%s", &sent)
		c.expect(want.String())
	})
}

// Short replies make groups grow. A client whose next replies are long is still throttled before it reaches its limit.
func TestGroupOfReadsPassesNoOutputLimit(t *testing.T) {
	l := resp.DefaultLimits()
	l.Output.Hard = 8 << 20
	onBoth(t, resp.Options{Limits: l, MaxUnsent: 1 << 20}, "", func(t *testing.T, f *fixture) {
		c := f.dial()
		c.send("%s", strings.Repeat("get a\r\n", 50))
		c.expect(strings.Repeat("$3\r\n0:a\r\n", 50))
		c.send("%s", strings.Repeat("big 1000000\r\n", 20))
		if got, err := io.CopyN(io.Discard, c, int64(20*(1000000+len("$1000000\r\n\r\n")))); err != nil {
			t.Fatalf("%d bytes: %v", got, err)
		}
	})
}

// Reads that must wait for their partition run together, whether or not the client takes the replies.
func TestFewLargeReadsWaitForAPartition(t *testing.T) {
	const size, reads = 1 << 20, 12
	request, reply := fmt.Sprintf("big %d\r\n", size), int64(size+len(fmt.Sprintf("$%d\r\n\r\n", size)))
	onBoth(t, resp.Options{}, "", func(t *testing.T, f *fixture) {
		c := f.dial()
		receive := func(replies int64) {
			if got, err := io.CopyN(io.Discard, c, replies*reply); err != nil {
				t.Fatalf("%d bytes: %v", got, err)
			}
		}
		c.send("%s", request)
		receive(1)
		f.router.set(func() { f.router.holding = true })
		c.send("%s", strings.Repeat(request, reads))
		held := 0
		f.router.await(func() bool {
			held = len(f.router.held)
			return held > 0
		})
		if held > 8 {
			t.Errorf("%d reads of 1 MiB are submitted at once", held)
		}
		f.router.release()
		receive(reads)
	})
}
