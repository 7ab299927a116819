package node

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/suite"
)

// RedisPrograms, APIPrograms and OtherPrograms each return a directory of Node.js programs with their dependencies installed.
var RedisPrograms, APIPrograms, OtherPrograms = nodePrograms("node"), nodePrograms("api"), nodePrograms("programs")

// nodePrograms installs a copy of a directory under integration/clients, with the dependency versions of its lock file. The copy is removed
// together with the binary under test. Install scripts are disabled, because some would download more.
func nodePrograms(name string) func(t *testing.T) (dir string, err error) {
	var (
		once sync.Once
		dir  string
		err  error
	)
	return func(t *testing.T) (string, error) {
		scratch := filepath.Dir(Program(t))
		once.Do(func() {
			dir = filepath.Join(scratch, name)
			err = npmInstall(dir, name)
		})
		return dir, err
	}
}

func npmInstall(dir, name string) error {
	if err := os.CopyFS(dir, os.DirFS(filepath.Join("../clients", name))); err != nil {
		return err
	}
	cmd := exec.Command("npm", "ci", "--no-audit", "--no-fund", "--prefer-offline", "--ignore-scripts")
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("npm ci: %w: %s", err, LastLine(string(out)))
	}
	return nil
}

// InstallPrograms returns the directory of the Node.js programs, or skips the test.
func InstallPrograms(t *testing.T, programs func(*testing.T) (string, error)) (dir string) {
	t.Helper()
	suite.Uncached()
	suite.Tool(t, "npm")
	suite.Tool(t, "node")
	if err := exec.CommandContext(t.Context(), "node", "-e", "process.exit(parseInt(process.versions.node) < 26 ? 1 : 0)").Run(); err != nil {
		suite.Missing(t, "the clients need node 26")
	}
	dir, err := programs(t)
	if err != nil {
		suite.Missing(t, "%v", err)
	}
	return dir
}

// LastLine returns the last line of a program's output.
func LastLine(text string) string {
	lines := strings.Split(strings.TrimSpace(text), "\n")
	return lines[len(lines)-1]
}
