package node

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/suite"
)

// LastRelease is the commit of the newest released version.
const LastRelease = "8471bfac"

var commitID = regexp.MustCompile(`^[0-9a-f]{7,}$`)

// ProgramOf returns the millrace binary of a commit of this repository. A commit never changes, so
// its binary is kept in the user's cache directory.
func ProgramOf(t testing.TB, commit string) string {
	t.Helper()
	if !commitID.MatchString(commit) {
		t.Fatalf("%q is not a commit ID", commit)
	}
	program := filepath.Join(suite.CacheDir(), "millrace-"+commit)
	if _, err := os.Stat(program); err == nil {
		return program
	}
	partial := fmt.Sprint(program, ".", os.Getpid())
	build := exec.Command("env", "GOFLAGS=-trimpath", "go", "-C", SourcesOf(t, commit), "build", "-o", partial, "./cmd/millrace")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build millrace of %s: %v\n%s", commit, err, out)
	}
	must.OK(t, os.Rename(partial, program))
	return program
}

// SourcesOf returns a temporary directory with the files of a commit of this repository.
func SourcesOf(t testing.TB, commit string) string {
	t.Helper()
	if out, err := exec.Command("git", "cat-file", "-e", commit).CombinedOutput(); err != nil {
		suite.Missing(t, "needs a clone whose history has commit %s: %v\n%s", commit, err, out)
	}
	const extract = `git -C "$(git rev-parse --show-toplevel)" archive "$1" | tar -x -C "$2"`
	dir := t.TempDir()
	if out, err := exec.Command("sh", "-ec", extract, "sh", commit, dir).CombinedOutput(); err != nil {
		t.Fatalf("extract commit %s: %v\n%s", commit, err, out)
	}
	return dir
}
