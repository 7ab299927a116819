package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"
)

// outcome is how a round ended.
type outcome int

const (
	passed outcome = iota
	failed
	interrupted
)

// runner runs the rounds of all searches.
type runner struct {
	finds string // has a folder for each round, which stays if the round fails
	*binaries

	machine sync.RWMutex // a timed round holds it exclusively, any other round shares it
}

func newRunner(race bool) (*runner, error) {
	b, err := newBinaries(race)
	if err != nil {
		return nil, err
	}
	finds, err := os.MkdirTemp("", "soak") // a short path, as tests have unix sockets in it
	return &runner{finds: finds, binaries: b}, err
}

// close removes the files that are not needed after the run.
func (r *runner) close() {
	r.binaries.close()
	_ = os.Remove(r.finds) // fails when there are finds, which must stay
}

// round runs a test with a new seed.
func (r *runner) round(ctx context.Context, name string, t test) outcome {
	if t.timed {
		r.machine.Lock()
		defer r.machine.Unlock()
	} else {
		r.machine.RLock()
		defer r.machine.RUnlock()
	}
	if t.timed && !r.race && idle() {
		t.args += " -strict"
	}
	seed := strconv.Itoa(1 + rand.IntN(1e9))
	dir := filepath.Join(r.finds, strings.Map(plain, name)+"-"+seed)
	began := time.Now()
	err := r.try(ctx, dir, t, seed)
	switch {
	case ctx.Err() != nil:
		os.RemoveAll(dir)
		return interrupted
	case err != nil:
		fmt.Printf("FOUND  %s, seed %s: %v, see %s\n", name, seed, err, dir)
		return failed
	}
	os.RemoveAll(dir)
	fmt.Printf("passed %s: %s %s %s, %v\n", name, t.folder, t.run, strings.ReplaceAll(t.args, "%", seed), time.Since(began).Round(time.Second))
	return passed
}

// plain replaces characters that a shell would need quotes for.
func plain(r rune) rune {
	if 'a' <= r && r <= 'z' || '0' <= r && r <= '9' {
		return r
	}
	return '-'
}

// try runs a test. Its output, and all files that it keeps, are in dir.
func (r *runner) try(ctx context.Context, dir string, t test, seed string) error {
	if err := os.MkdirAll(filepath.Join(dir, "tmp"), 0o755); err != nil {
		return err
	}
	output, err := os.Create(filepath.Join(dir, "output.txt"))
	if err != nil {
		return err
	}
	defer output.Close()
	fmt.Fprintf(output, "%s\n\n", t.repeat(dir, seed, r.race))
	binary, err := r.build(ctx, t)
	if err != nil {
		fmt.Fprintln(output, err)
		return fmt.Errorf("%s does not build", t.folder)
	}
	cmd := exec.Command(binary, append([]string{"-test.timeout=20m", "-test.v"}, t.arguments(seed)...)...)
	cmd.Dir = t.folder
	if t.fuzz { // fuzzing writes failing inputs into testdata, so it gets a copy
		cmd.Dir = dir
		cmd.Args = append(cmd.Args, "-test.fuzzcachedir="+r.corpus(t.folder))
		if err := copyTestdata(dir, t.folder); err != nil {
			return err
		}
	}
	cmd.Env = append(os.Environ(), "TEST_SUITE=all", "TMPDIR="+filepath.Join(dir, "tmp"))
	cmd.Stdout, cmd.Stderr = output, output
	return runGroup(ctx, cmd)
}

// runGroup runs a command in a process group of its own, and kills the group at the end: a test
// that hangs or is interrupted leaves behind the nodes that it has started.
func runGroup(ctx context.Context, cmd *exec.Cmd) error {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if err := cmd.Start(); err != nil {
		return err
	}
	end := func() { _ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) } // mostly the group has ended already
	defer context.AfterFunc(ctx, end)()
	defer end()
	return cmd.Wait()
}

func copyTestdata(dir, folder string) error {
	from := filepath.Join(folder, "testdata")
	if _, err := os.Stat(from); err != nil {
		return nil // the package has no testdata
	}
	return os.CopyFS(filepath.Join(dir, "testdata"), os.DirFS(from))
}
