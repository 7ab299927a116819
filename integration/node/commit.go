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
const LastRelease = "652857b2"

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
	if out, err := exec.Command("git", "cat-file", "-e", commit).CombinedOutput(); err != nil {
		suite.Missing(t, "needs a clone whose history has commit %s: %v\n%s", commit, err, out)
	}
	const build = `git -C "$(git rev-parse --show-toplevel)" archive "$1" | tar -x -C "$2"
		GOFLAGS= go -C "$2" build -o "$3" ./cmd/millrace`
	partial := fmt.Sprint(program, ".", os.Getpid())
	if out, err := exec.Command("sh", "-ec", build, "sh", commit, t.TempDir(), partial).CombinedOutput(); err != nil {
		t.Fatalf("build millrace of %s: %v\n%s", commit, err, out)
	}
	must.OK(t, os.Rename(partial, program))
	return program
}
