package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
)

// binaries builds each test binary once.
type binaries struct {
	dir   string
	race  bool   // build with the race detector
	cache string // Go's build cache, which also holds the generated fuzz corpus

	mu    sync.Mutex // guards built
	built map[string]func() error
}

func newBinaries(race bool) (*binaries, error) {
	cache, err := exec.Command("go", "env", "GOCACHE").Output()
	if err != nil {
		return nil, fmt.Errorf("go env: %w", err)
	}
	dir, err := os.MkdirTemp("", "soak-build")
	return &binaries{dir: dir, race: race, cache: strings.TrimSpace(string(cache)), built: map[string]func() error{}}, err
}

func (b *binaries) close() { os.RemoveAll(b.dir) }

// corpus returns the directory of a package's generated fuzz corpus, which is shared with go test -fuzz.
func (b *binaries) corpus(pkgDir string) string {
	return filepath.Join(b.cache, "fuzz", "github.com/millrace-io/millrace", pkgDir)
}

// build builds a test's binary and returns its path. Binaries for fuzzing have coverage instrumentation.
func (b *binaries) build(ctx context.Context, t test) (path string, err error) {
	path = filepath.Join(b.dir, strings.ReplaceAll(t.pkgDir, "/", "-")+".test")
	args := []string{"test", "-c", "-tags=gate", fmt.Sprint("-race=", b.race)}
	if t.fuzz {
		path += "-fuzz"
		args = append(args, "-fuzz=.")
	}
	b.mu.Lock()
	once := b.built[path]
	if once == nil {
		once = sync.OnceValue(func() error {
			out, err := exec.CommandContext(ctx, "go", append(args, "-o", path, "./"+t.pkgDir)...).CombinedOutput()
			if err != nil {
				return fmt.Errorf("%w\n%s", err, out)
			}
			return nil
		})
		b.built[path] = once
	}
	b.mu.Unlock()
	return path, once()
}
