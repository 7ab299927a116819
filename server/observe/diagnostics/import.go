package diagnostics

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/millrace-io/millrace/server/observe/overview"
)

const (
	// maxSilence is how long an import, which reports every second, may be silent and still count as running. A request to switch over
	// from Redis expires after the same time, so that a frozen import does not switch unexpectedly when it resumes.
	maxSilence = 5 * time.Second
	// maxImportAge is how long an import is kept after its last report.
	maxImportAge = 24 * time.Hour
	// The lag history of an import has at most maxLagBuckets buckets. Their width starts at minLagBucket and doubles whenever the
	// history is full.
	maxLagBuckets = 240
	minLagBucket  = 2 * time.Second
)

// ErrNoImport is returned by Import.RequestAction if the node knows no import with the given ID.
var ErrNoImport = errors.New("ERR no import with this ID")

// Import tracks an import from Redis into this node, as reported by the importer. A node tracks one import at a time.
type Import struct {
	mu          sync.Mutex // guards the fields below
	last        *overview.Import
	requestedAt time.Time // when last.Action was requested
}

// Report records a progress report from the importer, and returns the operator's pending request, if any. The request is repeated
// until a report shows its effect.
func (i *Import) Report(text []byte, now time.Time) (overview.Action, error) {
	var r overview.ImportReport
	if err := json.Unmarshal(text, &r); err != nil || r.ID == "" || !slices.Contains(overview.Stages, r.Stage) {
		return "", errors.New("ERR an import report must be JSON with an id and a stage")
	}
	i.mu.Lock()
	defer i.mu.Unlock()
	i.expireLocked(now)
	if i.last == nil || i.last.ID != r.ID {
		if i.last != nil && i.last.Runs() {
			return "", errors.New("ERR another import is already reporting to this node")
		}
		i.last = &overview.Import{Began: now, Every: minLagBucket.Seconds()}
	}
	last := i.last
	last.ImportReport, last.Heard, last.Silent = r, now, false
	if last.Ended() || last.Stage == overview.Switching {
		last.Action = ""
	} else {
		recordLag(last, max(r.Behind, -1), now)
	}
	if !last.Accepts(last.Action) {
		return "", nil
	}
	return last.Action, nil
}

// recordLag adds a sample to the lag history of an import. A value of -1 only extends the history to now.
func recordLag(m *overview.Import, behind float64, now time.Time) {
	step := func() int { return int(max(now.Sub(m.Began).Seconds(), 0) / m.Every) }
	for step() >= maxLagBuckets {
		var halved []float64
		for pair := range slices.Chunk(m.Past, 2) {
			halved = append(halved, slices.Max(pair))
		}
		m.Past, m.Every = halved, 2*m.Every
	}
	for len(m.Past) <= step() {
		m.Past = append(m.Past, -1)
	}
	m.Past[step()] = max(m.Past[step()], behind)
}

// expireLocked applies the timeouts: it drops an old import, marks a silent one, and cancels a stale switch request.
func (i *Import) expireLocked(now time.Time) {
	if i.last == nil || now.Sub(i.last.Heard) > maxImportAge {
		i.last = nil
		return
	}
	i.last.Silent = !i.last.Ended() && now.Sub(i.last.Heard) > maxSilence
	if i.last.Action == overview.Switch && now.Sub(i.requestedAt) > maxSilence {
		i.last.Action = ""
	}
}

// Get returns a copy of the import's state, or nil. The slices in the report are shared and must not be modified.
func (i *Import) Get(now time.Time) *overview.Import {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.expireLocked(now)
	if i.last == nil {
		return nil
	}
	got := *i.last
	got.Past = slices.Clone(got.Past)
	if got.Silent {
		recordLag(&got, -1, now)
	}
	return &got
}

// RequestAction queues an action for the import with the given ID. The action Forget drops the import instead.
func (i *Import) RequestAction(o overview.Action, id string, now time.Time) error {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.expireLocked(now)
	switch {
	case i.last == nil || i.last.ID != id:
		return ErrNoImport
	case !i.last.Accepts(o):
		f := i.last.Finding(now)
		return fmt.Errorf("ERR cannot %s now: the import %s", o, f.Says)
	case o == overview.Forget:
		i.last = nil
	default:
		i.last.Action, i.requestedAt = o, now
	}
	return nil
}
