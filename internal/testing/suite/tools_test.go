package suite

import (
	"runtime"
	"sync"
	"testing"
)

// ending records how a test ends.
type ending struct {
	testing.TB
	how string
}

func (e *ending) Skip(...any)           { e.end("skipped") }
func (e *ending) Fatalf(string, ...any) { e.end("failed") }

func (e *ending) end(how string) {
	e.how = how
	runtime.Goexit()
}

func TestMissingToolFailsOnlyTheScriptsOfCI(t *testing.T) {
	for _, test := range []struct{ ci, suite, tool, want string }{
		{"", "", "no-such-tool", "skipped"},
		{"", "gate", "no-such-tool", "skipped"},
		{"true", "", "no-such-tool", "skipped"},
		{"true", "gate", "no-such-tool", "failed"},
		{"true", "quick", "no-such-tool", "failed"},
		{"true", "gate", "sh", ""},
	} {
		t.Setenv("CI", test.ci)
		t.Setenv("TEST_SUITE", test.suite)
		e := &ending{TB: t}
		var running sync.WaitGroup
		running.Go(func() { Tool(e, test.tool) })
		running.Wait()
		if e.how != test.want {
			t.Errorf("%+v: the test ended as %q", test, e.how)
		}
	}
}
