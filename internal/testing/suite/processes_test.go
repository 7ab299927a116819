package suite

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// probeEnv makes this binary run its tests in processes. It names how the probes end.
const probeEnv = "SUITE_PROBE"

func TestMain(m *testing.M) {
	if os.Getenv(probeEnv) != "" {
		os.Exit(RunInProcesses(m))
	}
	os.Exit(m.Run())
}

// This test is the first, so it runs in the parent, where it is a probe too.
func TestEachProcessDecidesTheResult(t *testing.T) {
	if how := os.Getenv(probeEnv); how != "" {
		if how == "parent fails" {
			t.Error(how)
		}
		return
	}
	for _, how := range []string{"passes", "parent fails", "child fails", "child panics"} {
		inputs := filepath.Join(t.TempDir(), "inputs")
		cmd := exec.Command(os.Args[0], "-test.v", "-test.testlogfile="+inputs)
		cmd.Env = append(os.Environ(), "TEST_SUITE=gate", probeEnv+"="+how)
		out, err := cmd.CombinedOutput()
		if passed := err == nil; passed != (how == "passes") {
			t.Errorf("%s: got %v\n%s", how, err, out)
		}
		if n := strings.Count(string(out), "=== RUN   TestProbe\n"); n != 1 {
			t.Errorf("%s: the probe ran %d times, want once", how, n)
		}
		if log, _ := os.ReadFile(inputs); how == "passes" && !strings.Contains(string(log), "\nstat probe.txt\n") {
			t.Errorf("go test does not learn of the child's file:\n%s", log)
		}
	}
}

func TestProbe(t *testing.T) {
	switch how := os.Getenv(probeEnv); how {
	case "":
		t.Skip("runs only in TestEachProcessDecidesTheResult")
	case "child fails":
		t.Error(how)
	case "child panics":
		panic(how)
	}
	_, _ = os.Stat("probe.txt") // only the access matters
}
