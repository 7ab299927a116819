package integration

import (
	"strings"
	"testing"
)

func TestLogDumpPrintsLongArgumentsOnRequest(t *testing.T) {
	t.Parallel()
	dir, value := t.TempDir(), strings.Repeat("x", 2000)
	p := serve(t, dir)
	mustDo(t, p.client(), "SET", "k", value)
	p.stop()
	prints(t, "...(2000 bytes)", "log", "dump", "--dir", dir, "--match", "k")
	prints(t, value+"\n", "log", "dump", "--dir", dir, "--match", "k", "--full")
}
