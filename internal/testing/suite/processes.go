package suite

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
)

// RunInProcesses is like m.Run for a package whose tests use one thread. If TEST_SUITE is set and no
// test is selected by name, it runs each test in a process of its own, one for each core at a time.
func RunInProcesses(m *testing.M) (code int) {
	flag.Parse()
	if os.Getenv("TEST_SUITE") == "" || slices.ContainsFunc(needOneProcess, isSet) {
		return m.Run()
	}
	code, err := runSpread(m)
	if err != nil {
		fmt.Println("FAIL:", err)
		return 1
	}
	return code
}

// needOneProcess are the flags that select tests, or whose output the processes cannot share.
var needOneProcess = []string{"test.run", "test.list", "test.bench", "test.fuzz", "test.cpuprofile", "test.memprofile", "test.coverprofile"}

func isSet(name string) bool { return flag.Lookup(name).Value.String() != "" }

// runSpread runs the first test in this process, which so writes the files that go test expects.
func runSpread(m *testing.M) (code int, err error) {
	list, err := exec.Command(os.Args[0], "-test.list=^(Test|Fuzz|Example)").Output()
	if err != nil {
		return 0, fmt.Errorf("list the tests: %w", err)
	}
	dir, err := os.MkdirTemp("", "suite")
	if err != nil {
		return 0, err
	}
	defer os.RemoveAll(dir)
	names := strings.Fields(string(list))
	if err := flag.Set("test.run", "^"+names[0]+"$"); err != nil {
		return 0, err
	}
	failures := make([]error, len(names))
	cores := make(chan struct{}, runtime.NumCPU())
	var running sync.WaitGroup
	for i, name := range names {
		cores <- struct{}{}
		running.Go(func() {
			defer func() { <-cores }()
			if i == 0 {
				code = m.Run()
			} else {
				failures[i] = runChild(name, filepath.Join(dir, name))
			}
		})
	}
	running.Wait()
	return code, errors.Join(append(failures, appendInputs(dir, names[1:]))...)
}

// runChild runs one test, and prints its output in one piece.
func runChild(name, inputs string) error {
	args := append(slices.Clone(os.Args[1:]), "-test.run=^"+name+"$", "-test.testlogfile="+inputs)
	out, err := exec.Command(os.Args[0], args...).CombinedOutput()
	fmt.Printf("%s", bytes.TrimSuffix(out, []byte("PASS\n")))
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return nil
}

// appendInputs reports the files and variables that the children have read to go test, whose cached
// result depends on them.
func appendInputs(dir string, names []string) error {
	path := flag.Lookup("test.testlogfile").Value.String()
	if path == "" {
		return nil
	}
	all, err := os.ReadFile(path)
	for _, name := range names {
		inputs, _ := os.ReadFile(filepath.Join(dir, name)) // only a child that has failed writes none
		_, inputs, _ = bytes.Cut(inputs, []byte("\n"))     // the first line is a header
		all = append(all, inputs...)
	}
	return errors.Join(err, os.WriteFile(path, all, 0o600))
}

// RerunAlone runs a top-level test in a new process, and reports whether it did. The test then returns.
// It is for tests that depend on the memory of the process, which stays larger after other tests.
func RerunAlone(t *testing.T) bool {
	t.Helper()
	only := "^" + t.Name() + "$"
	if flag.Lookup("test.run").Value.String() == only {
		return false
	}
	if out, err := exec.CommandContext(t.Context(), os.Args[0], "-test.run="+only).CombinedOutput(); err != nil {
		t.Errorf("in its own process: %v\n%s", err, out)
	}
	return true
}
