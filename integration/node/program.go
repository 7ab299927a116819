package node

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/suite"
)

const command = "github.com/millrace-io/millrace/cmd/millrace"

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
	paths, err := sources()
	if err != nil {
		return "", err
	}
	// go test records the module files that a test accesses, and reruns the test when one changes.
	// Directories are included to detect new files.
	for _, path := range paths {
		if _, err := os.Stat(path); err != nil {
			return "", err
		}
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

// sources returns go.mod, and the directories and files of this module that the program is built from.
func sources() ([]string, error) {
	const files = `{{if and .Module .Module.Main}}{{$dir := .Dir}}{{println .Module.GoMod}}{{println $dir}}` +
		`{{range .GoFiles}}{{$dir}}/{{println .}}{{end}}{{range .EmbedFiles}}{{$dir}}/{{println .}}{{end}}{{end}}`
	list := exec.Command("go", "list", "-deps", "-f", files, command)
	list.Stderr = os.Stderr
	out, err := list.Output()
	if err != nil {
		return nil, fmt.Errorf("list the sources of millrace: %w", err)
	}
	return strings.FieldsFunc(string(out), func(r rune) bool { return r == '\n' }), nil
}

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
