package resp_test

import (
	"io"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/resp"
)

// A client may write all its commands before it reads. The commands and their replies are larger than all buffers
// between client and server.
func TestPipelineIsWrittenBeforeItIsRead(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; it sends many megabytes")
	onBoth(t, resp.Options{}, "", func(t *testing.T, f *fixture) {
		const n, size = 300, 100_000
		f.router.set(func() { f.router.holding = true })
		c := f.dial()
		c.send("%s", command("get", "a"))
		f.router.await(func() bool { return len(f.router.held) == 1 })
		go func() { // a long reply, in parts
			part := []byte(strings.Repeat("x", size))
			for range n {
				f.heldReply(0).FillPart(part)
			}
			f.end(f.heldReply(0), "y")
		}()
		c.send("%s", strings.Repeat(command("echo", strings.Repeat("z", size)), n))
		echoed := int64(n * (size + len("$100000\r\n\r\n")))
		if got, err := io.CopyN(io.Discard, c, n*size+1+echoed); err != nil {
			t.Fatalf("%d bytes: %v", got, err)
		}
	})
}
