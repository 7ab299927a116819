package sim

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"sync"
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/integration/chaos/history"
)

// maxTrace limits the memory for a run's trace. Later lines are dropped.
const maxTrace = 64 << 20

// trace holds the faults and the nodes' log lines, in order.
type trace struct {
	began  time.Time
	size   atomic.Int64 // of text, for the watchdog, which must not wait for mu
	mu     sync.Mutex
	text   []byte
	faults []string
	watch  func(line []byte) // called for each line, with mu held; may be nil
}

func newTrace() *trace { return &trace{began: time.Now()} }

// Write receives the output of the nodes' loggers.
func (tr *trace) Write(b []byte) (int, error) {
	tr.mu.Lock()
	defer tr.mu.Unlock()
	if tr.watch != nil {
		tr.watch(b)
	}
	if len(tr.text) < maxTrace {
		tr.text = append(tr.text, b...)
		tr.size.Store(int64(len(tr.text)))
	}
	return len(b), nil
}

func (tr *trace) setWatch(watch func(line []byte)) {
	tr.mu.Lock()
	defer tr.mu.Unlock()
	tr.watch = watch
}

// contains reports whether any node has logged words.
func (tr *trace) contains(words string) bool {
	tr.mu.Lock()
	defer tr.mu.Unlock()
	return bytes.Contains(tr.text, []byte(words))
}

// matches returns all matches of a pattern, with their groups.
func (tr *trace) matches(pattern string) [][]string {
	tr.mu.Lock()
	defer tr.mu.Unlock()
	return regexp.MustCompile(pattern).FindAllStringSubmatch(string(tr.text), -1)
}

func (tr *trace) note(format string, args ...any) {
	fmt.Fprintf(tr, "---- %v %s\n", time.Since(tr.began), fmt.Sprintf(format, args...))
}

// fault records a fault.
func (tr *trace) fault(what string) {
	tr.note("%s", what)
	tr.mu.Lock()
	defer tr.mu.Unlock()
	tr.faults = append(tr.faults, fmt.Sprintf("%v: %s", time.Since(tr.began).Round(time.Millisecond), what))
}

// logger returns the logger for a node. Its timestamps are relative to the start of the run.
func (tr *trace) logger(node string) *slog.Logger {
	o := &slog.HandlerOptions{Level: slog.LevelInfo, ReplaceAttr: func(groups []string, a slog.Attr) slog.Attr {
		if a.Key == slog.TimeKey && len(groups) == 0 {
			return slog.Duration("at", time.Since(tr.began))
		}
		return a
	}}
	return slog.New(slog.NewTextHandler(tr, o)).With("on", node)
}

// save writes all data needed to debug a failure to a new directory.
func (w *world) save(found []string) (dir string, err error) {
	if dir, err = os.MkdirTemp("", fmt.Sprintf("sim-%d-", w.seed)); err != nil {
		return "", err
	}
	w.trace.mu.Lock()
	defer w.trace.mu.Unlock()
	return dir, errors.Join(history.Save(dir, w.seed, w.ops, w.trace.faults, found),
		os.WriteFile(filepath.Join(dir, "trace.txt"), w.trace.text, 0o600))
}
