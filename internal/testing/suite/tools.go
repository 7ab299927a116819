package suite

import (
	"fmt"
	"os"
	"os/exec"
	"testing"
)

// Missing ends a test that needs a tool which this machine lacks. It skips the test, unless both CI
// and TEST_SUITE are set: the scripts that select a suite also install its tools, so there a skip
// would hide a broken installation. A plain go test needs only Go, also in CI.
func Missing(t testing.TB, format string, args ...any) {
	t.Helper()
	what := fmt.Sprintf(format, args...)
	if ToolsRequired() {
		t.Fatalf("%s (a missing tool is a failure because CI is set)", what)
	}
	t.Skip(what)
}

// ToolsRequired reports whether Missing fails a test.
func ToolsRequired() bool { return os.Getenv("CI") != "" && os.Getenv("TEST_SUITE") != "" }

// Tool returns the path of a program. If it is not installed, Tool calls Missing.
func Tool(t testing.TB, name string) string {
	t.Helper()
	trackTools()
	path, err := exec.LookPath(name)
	if err != nil {
		Missing(t, "%s is not installed", name)
	}
	return path
}
