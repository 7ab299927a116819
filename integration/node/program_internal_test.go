package node

import (
	"debug/buildinfo"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/suite"
)

// asRacer makes the test binary cause a data race and kill itself.
const asRacer = "TEST_AS_RACER"

func TestMain(m *testing.M) {
	if os.Getenv(asRacer) != "" {
		raceAndDie()
	}
	os.Exit(Tests{M: m}.Run())
}

var racedFor int

func raceAndDie() {
	done := make(chan struct{})
	go func() {
		racedFor++
		close(done)
	}()
	racedFor++
	<-done
	_ = syscall.Kill(os.Getpid(), syscall.SIGKILL)
}

func TestProgramHasTheDetectorIfTheTestHas(t *testing.T) {
	info, err := buildinfo.ReadFile(Program(t))
	if err != nil {
		t.Fatal(err)
	}
	if has := slices.Contains(info.Settings, debug.BuildSetting{Key: "-race", Value: "true"}); has != suite.Race {
		t.Errorf("the program has the detector: %v; the test: %v", has, suite.Race)
	}
}

func TestRaceInAKilledProcessIsReported(t *testing.T) {
	if !suite.Race {
		t.Skip("needs -race")
	}
	reports := filepath.Join(scratch, "race")
	racer := exec.Command(os.Args[0])
	racer.Env = append(os.Environ(), asRacer+"=1")
	if err := racer.Run(); err == nil {
		t.Fatal("the process was not killed")
	}
	if err := races(reports); err == nil || !strings.Contains(err.Error(), "raceAndDie") {
		t.Errorf("reported: %v", err)
	}
	files, _ := filepath.Glob(reports + ".*")
	for _, file := range files { // these reports would fail this package's tests
		if err := os.Remove(file); err != nil {
			t.Error(err)
		}
	}
}

func TestSourcesIncludeTheCommandAndEmbeddedFilesButNotTheConsole(t *testing.T) {
	paths, err := sourcesWithoutConsole()
	if err != nil {
		t.Fatal(err)
	}
	for suffix, want := range map[string]bool{
		"/go.mod": true, "/cmd/millrace": true, "/cmd/millrace/main.go": true, "/streams/stream.go": true, "/config/page.txt": true,
		"/console/page.go": false, "/nodes.html": false,
	} {
		if got := slices.ContainsFunc(paths, func(path string) bool { return strings.HasSuffix(path, suffix) }); got != want {
			t.Errorf("a source ends in %s: %t, want %t", suffix, got, want)
		}
	}
}
