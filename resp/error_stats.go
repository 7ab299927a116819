package resp

import (
	"bytes"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/millrace-io/millrace/internal/stats"
)

// maxErrorKinds limits how many error codes are counted separately, as in Redis.
const maxErrorKinds = 128

// errorStats counts error replies by error code, which is their first word.
type errorStats struct {
	total atomic.Uint64

	mu     sync.RWMutex // protects the map, not the counters
	byCode map[string]*atomic.Uint64
}

// count counts an error reply. Any goroutine may call it.
func (e *errorStats) count(reply []byte) {
	e.total.Add(1)
	code := reply[1:]
	if end := bytes.IndexAny(code, " \r"); end >= 0 {
		code = code[:end]
	}
	e.mu.RLock()
	n := e.byCode[string(code)]
	e.mu.RUnlock()
	if n == nil {
		n = e.add(string(code))
	}
	n.Add(1)
}

// add creates the counter for a code. Beyond maxErrorKinds, a new code counts only toward the total.
func (e *errorStats) add(code string) *atomic.Uint64 {
	e.mu.Lock()
	defer e.mu.Unlock()
	n := e.byCode[code]
	if n != nil {
		return n
	}
	n = new(atomic.Uint64)
	if e.byCode == nil {
		e.byCode = make(map[string]*atomic.Uint64)
	}
	if len(e.byCode) < maxErrorKinds {
		e.byCode[code] = n
	}
	return n
}

func (e *errorStats) reset() {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.byCode = nil
	e.total.Store(0)
}

// Errors returns the number of error replies per error code, sorted by code.
func (srv *Server) Errors() (all []stats.Error) {
	e := &srv.errors
	e.mu.RLock()
	counts := maps.Clone(e.byCode)
	e.mu.RUnlock()
	for _, code := range slices.Sorted(maps.Keys(counts)) {
		all = append(all, stats.Error{Code: code, Count: counts[code].Load()})
	}
	return all
}
