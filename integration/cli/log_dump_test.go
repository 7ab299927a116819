package cli

import (
	"strings"
	"testing"

	"github.com/millrace-io/millrace/integration/node"
)

func TestLogDumpPrintsLongArgumentsOnRequest(t *testing.T) {
	t.Parallel()
	dir, value := t.TempDir(), strings.Repeat("x", 2000)
	p := node.NewServer(t, dir)
	node.MustDo(t, p.Client(), "SET", "k", value)
	p.MustStop()
	node.Prints(t, "...(2000 bytes)", "log", "dump", "--dir", dir, "--match", "k")
	node.Prints(t, value+"\n", "log", "dump", "--dir", dir, "--match", "k", "--full")
}
