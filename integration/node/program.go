package node

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/suite"
)

const (
	module     = "github.com/millrace-io/millrace"
	command    = module + "/cmd/millrace"
	consoleDir = "/server/web/console"
)

// scratch is the directory that Tests.Run creates for the binary and for the race reports of child processes.
var scratch string

// Tests wraps the tests of a package that calls Program. The package's TestMain must run them through this type.
type Tests struct{ M *testing.M }

// Run runs the tests and returns the exit code. With -race, a data race in any child process fails the run, even if the process was
// killed afterwards.
func (tests Tests) Run() int {
	suite.DropSettings()
	dir, err := os.MkdirTemp("", "millrace")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	defer os.RemoveAll(dir)
	scratch = dir
	// This process has read GORACE already, so only child processes use the new value.
	reports := filepath.Join(dir, "race")
	if err := os.Setenv("GORACE", os.Getenv("GORACE")+" atexit_sleep_ms=0 log_path="+reports); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	code := tests.M.Run()
	if err := races(reports); err != nil {
		fmt.Fprintln(os.Stderr, "FAIL:", err)
		return 1
	}
	return code
}

// races returns the race reports in the files named by prefix and a process ID.
func races(prefix string) error {
	files, err := filepath.Glob(prefix + ".*")
	for _, file := range files {
		report, _ := os.ReadFile(file) // the run fails even if the report is unreadable
		err = errors.Join(err, fmt.Errorf("the race detector reported this in process %s:\n%s", filepath.Ext(file)[1:], report))
	}
	return err
}

// Program returns the path of the millrace binary, built with -race if the test is. Its directory is removed after the last test.
// go test repeats the package's tests after the binary's sources change. Those of the console count once a test calls Server.Console.
func Program(t testing.TB) string {
	t.Helper()
	path, err := program()
	if err != nil {
		t.Fatal(err)
	}
	return path
}

// program copies the executable that go run keeps in the build cache. The server is therefore linked only once for all packages and
// runs, and not at all after go run ./cmd/millrace.
var program = sync.OnceValues(func() (string, error) {
	if scratch == "" {
		return "", errors.New("TestMain must run the tests by node.Tests")
	}
	paths, err := sourcesWithoutConsole()
	if err != nil {
		return "", err
	}
	if err := suite.Track(paths...); err != nil {
		return "", err
	}
	// Packages that start together take turns, so that the second finds the executable in the cache.
	// The builds with and without -race lock different files.
	lock := paths[len(paths)-1]
	if suite.Race {
		lock = filepath.Dir(lock)
	}
	if f, err := os.Open(lock); err == nil {
		defer f.Close()
		_ = syscall.Flock(int(f.Fd()), syscall.LOCK_EX) // without the lock, the build is only repeated
	}
	path := filepath.Join(scratch, "millrace")
	out, err := exec.Command("go", "run", fmt.Sprint("-race=", suite.Race), "-exec", "cp", command, path).CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("build millrace: %w\n%s", err, out)
	}
	return path, nil
})

func sourcesWithoutConsole() ([]string, error) {
	paths, err := suite.Sources(command)
	return slices.DeleteFunc(paths, func(path string) bool { return strings.Contains(path, consoleDir) }), err
}

// trackConsole makes go test repeat the package's tests after the console changes.
var trackConsole = sync.OnceValue(func() error { return suite.TrackSources(module + consoleDir) })

// Standalone starts a standalone node for a client test, and returns its address. The node is killed when the test ends.
func Standalone(t testing.TB, args ...string) (addr string) {
	t.Helper()
	p, err := Serve(Program(t), t.TempDir(), append([]string{"--http-addr", ""}, args...)...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.Kill)
	return p.Addr
}
