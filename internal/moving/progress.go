package moving

import (
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/internal/front/overview"
	"github.com/millrace-io/millrace/rdb"
)

// Bounds that keep a report smaller than a node allows, whatever the names hold.
const (
	maxName  = 80 // bytes
	maxError = 1000
	maxKinds = 8
)

// copying is one attempt to copy the Redis and to follow it.
type copying struct {
	began    time.Time
	position *position
	keys     atomic.Int64 // that were read of the snapshot

	// The lock of the Follower covers these.
	took   time.Duration // until the node had all keys; 0: it has not yet
	probes probes
}

// counting returns hooks that also count the keys.
func (c *copying) counting(h hooks) hooks {
	key := h.key
	h.key = func(k *rdb.FileKey) error {
		c.keys.Add(1)
		return key(k)
	}
	return h
}

// probed notes the offset that the history of the Redis has now.
func (f *Follower) probed(p probe) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.copying != nil {
		f.copying.probes.add(p)
	}
}

// describe fills in how far the node is.
func (f *Follower) describe(to *overview.MoveReport, now time.Time) {
	state := f.State()
	f.mu.Lock()
	defer f.mu.Unlock()
	to.Stage = overview.Copying
	c := f.copying
	if c == nil {
		return
	}
	size, taken := f.replica.snapshot.Load(), c.position.bytes()
	to.Keys, to.Size, to.Copied, to.Left = c.keys.Load(), size, taken, f.behind.listed()
	if size > 0 {
		to.Copied, to.Waiting = min(taken, size), max(state.Sent-max(taken, size), 0)
	}
	if size == 0 || taken < size {
		to.Copying = now.Sub(c.began).Seconds()
		to.Behind = to.Copying
		return
	}
	if c.took == 0 {
		c.took = now.Sub(c.began)
	}
	behind := c.probes.behind(f.replica.began+taken-size, now) // began is set before the size
	to.Stage, to.Copying, to.Behind = overview.Following, c.took.Seconds(), behind.Round(time.Millisecond).Seconds()
	to.InStep = state.Near() && behind < time.Second
}

// listed returns the first kinds for a report.
func (b Behind) listed() (all []overview.LeftBehind) {
	for i, kind := range slices.Sorted(maps.Keys(b)) {
		if i == maxKinds {
			all = append(all, overview.LeftBehind{Kind: "others"})
		}
		if i >= maxKinds {
			all[maxKinds].Count += b[kind].Count
			continue
		}
		left := overview.LeftBehind{Kind: cut(kind, maxName), Count: b[kind].Count}
		for _, name := range b[kind].Examples {
			left.Examples = append(left.Examples, cut(name, maxName))
		}
		all = append(all, left)
	}
	return all
}

// cut shortens a text to about that many bytes.
func cut(text string, size int) overview.Text {
	if len(text) > size {
		text = strings.ToValidUTF8(text[:size], "") + "…"
	}
	return overview.Text(text)
}
