package servertest

import (
	"strings"
	"sync"
	"testing"
)

// Log is a log that a test can wait on.
type Log struct {
	mu   sync.Mutex // covers text
	text strings.Builder
}

// PrintOnFailure prints the last lines at the end of a test that has failed.
func (h *Log) PrintOnFailure(t testing.TB) {
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("the log of a node:\n%s", h.End())
		}
	})
}

func (h *Log) Write(b []byte) (int, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.text.Write(b)
}

// String returns the whole log.
func (h *Log) String() string {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.text.String()
}

// Has reports whether the log contains a text.
func (h *Log) Has(words string) bool { return strings.Contains(h.String(), words) }

// End returns the last lines.
func (h *Log) End() string {
	text := h.String()
	return text[max(0, len(text)-8<<10):]
}
