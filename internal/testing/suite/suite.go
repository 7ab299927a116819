package suite

import (
	"flag"
	"os"
	"testing"
)

// Mark excludes a test from some runs.
type Mark int

const (
	// NoRace excludes a test from runs with -race, except in the suite all.
	NoRace Mark = iota
	// Gate excludes a test from the suite quick, and so from the gate's run with -race.
	Gate
	// Trials excludes a test from the suites quick and gate.
	Trials
)

// Heavy skips a test or a subtest unless TEST_SUITE and -race permit tests with this mark. why names the cost, or the test
// that covers the same code when this one is skipped.
func Heavy(t testing.TB, mark Mark, why string) {
	t.Helper()
	name := selected()
	if name != "quick" && name != "gate" && name != "all" {
		t.Fatalf("TEST_SUITE is %q; want quick, gate or all", name)
	}
	if need := needed(mark, name, Race); need != "" {
		t.Skipf("runs with TEST_SUITE=%s: %s", need, why)
	}
}

// selected returns the name of the suite.
func selected() string {
	if name := os.Getenv("TEST_SUITE"); name != "" {
		return name
	}
	if flag.Lookup("test.run").Value.String() != "" {
		return "all"
	}
	return "quick"
}

// needed returns the suite that a test needs, or "" if the selected one includes the test.
func needed(mark Mark, selected string, race bool) string {
	switch {
	case selected == "all":
		return ""
	case mark == Trials, mark == NoRace && race:
		return "all"
	case mark == Gate && selected == "quick":
		return "gate"
	}
	return ""
}
