package replication

import (
	"encoding/json"
	"fmt"
	"math"
	"time"

	"github.com/millrace-io/millrace/internal/state/feature"
)

// After a crash, a replica does not know which of its stored entries it has applied, and a vote to
// skip one (skip.go) could discard an acknowledged write. So before it replies to a request that has
// read on-disk data without preloading, it saves an upper bound for the indexes of such requests. A
// request of that kind above the bound was never applied.
//
// The bound is exact while such requests are rare. Otherwise it is raised in steps, to limit the
// syncs. Without the file, any stored entry may have been applied.
const (
	readBoundFormat = 1

	exactBoundEvery = time.Second
	readBoundStep   = 256
)

// savedReadBound is the content of Options.ReadBound.
type savedReadBound struct {
	Format     int    `json:"format"`
	Index      uint64 `json:"index"`
	Standalone bool   `json:"standalone"`
}

// readBound maintains Options.ReadBound. After load, only the goroutine that applies entries uses it.
type readBound struct {
	p *Partition

	machine Unpredictable // nil while the file does not exist
	index   uint64        // the saved bound
	atStart uint64        // the bound for earlier processes
	raised  time.Time
	failed  bool // this process no longer maintains the file
}

// load reads the bound of earlier processes. It is void after a change of role, because replicas
// that have no vote now may have applied more.
func (b *readBound) load() error {
	b.machine, b.atStart = nil, math.MaxUint64
	m, ok := b.p.state.machine.(Unpredictable)
	if !ok || b.p.ReadBound == nil {
		return nil
	}
	content, err := b.p.ReadBound.Read()
	if err != nil || content == nil {
		return err
	}
	var saved savedReadBound
	err = json.Unmarshal(content, &saved)
	if saved.Format > readBoundFormat {
		return fmt.Errorf("format %d: %w", saved.Format, ErrNewer)
	}
	if err != nil || b.p.Follows() || saved.Standalone != (b.p.Solo != nil) {
		return b.p.ReadBound.Remove()
	}
	b.machine, b.index, b.atStart = m, saved.Index, saved.Index
	return nil
}

// isMissingLocked reports whether the state has on-disk data, but no bound. It is called after each entry.
func (b *readBound) isMissingLocked() bool {
	if b.machine != nil || b.failed || b.p.ReadBound == nil || b.p.Follows() || b.p.Level() < feature.SkipRecords {
		return false
	}
	m, ok := b.p.state.machine.(Unpredictable)
	return ok && m.HasFiles()
}

// create writes the missing file, before the next entry is applied.
func (b *readBound) create() error {
	last, err := b.p.stores.Log.LastIndex()
	if err != nil {
		return err
	}
	b.machine = b.p.state.machine.(Unpredictable)
	return b.save(last)
}

// cover raises the bound if necessary. It is called after each request, before the reply.
// It syncs under the state's lock: no client may see the request's effect earlier, and the request
// has just read the same disk under that lock.
func (b *readBound) cover(index uint64) error {
	if b.machine == nil || index <= b.index || !b.machine.ReadUnpredicted() {
		return nil
	}
	if time.Since(b.raised) < exactBoundEvery {
		index += readBoundStep
	}
	err := b.save(index)
	b.raised = time.Now()
	return err
}

// save replaces the bound. If it cannot, as on a full disk, it removes the file.
func (b *readBound) save(index uint64) error {
	content, err := json.Marshal(savedReadBound{readBoundFormat, index, b.p.Solo != nil})
	if err == nil {
		err = b.p.ReadBound.Write(content)
	}
	if err != nil {
		b.machine, b.failed = nil, true
		return b.p.ReadBound.Remove()
	}
	b.index = index
	return nil
}

// excludes reports whether no earlier process has applied the request that has just halted.
func (b *readBound) excludes(index uint64) bool {
	return b.machine != nil && index > b.atStart && b.machine.ReadUnpredicted()
}
