package redisimport

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/server/observe/overview"
)

// Limits that keep a report below the node's maximum size, whatever the names contain.
const (
	maxName  = 80 // bytes
	maxError = 1000
	maxKinds = 8
)

// addProbe records a timestamped sample of the sum of the masters' replication offsets, from which the lag is computed.
func (f *Follower) addProbe(a *attempt, p probe) {
	f.mu.Lock()
	defer f.mu.Unlock()
	a.probes.add(p)
}

// describe fills in the progress fields of a report for the web console.
func (f *Follower) describe(to *overview.ImportReport, now time.Time) {
	to.Stage = overview.Copying
	a := f.current()
	if a == nil {
		return
	}
	to.Keys, to.Size, to.Copied = 0, 0, 0
	left, offset := Skipped{}, int64(0)
	received, loaded := true, true
	for _, s := range a.shards {
		size := s.replica.snapshot.Load()
		_, read := s.replica.to.sizes()
		if size > 0 {
			read = min(read, size)
			offset += s.replica.began + s.replica.applied.Load()
			to.Waiting += s.replica.received.Load() - s.replica.applied.Load()
		}
		to.Keys += s.keys.Load()
		to.Size += size
		to.Copied += read
		received, loaded = received && size > 0, loaded && size > 0 && s.loaded.Load()
		s.leftOut.addTo(left)
	}
	to.Left = left.listed()
	if !received {
		to.Size = 0
	}
	if !loaded {
		to.Copying = now.Sub(a.began).Seconds()
		to.Behind = to.Copying
		return
	}
	caughtUp := f.State().CaughtUp()
	f.mu.Lock()
	defer f.mu.Unlock()
	if a.took == 0 {
		a.took = now.Sub(a.began)
	}
	lag := a.probes.lag(offset, now)
	to.Stage, to.Copying, to.Behind = overview.Following, a.took.Seconds(), lag.Round(time.Millisecond).Seconds()
	to.InStep = caughtUp && lag < time.Second
}

// probes are timestamped samples of the source's replication offset that the node has not reached yet, oldest first.
type probes []probe

type probe struct {
	at     time.Time
	offset int64
}

// maxProbes bounds probes. At the limit, every second sample is dropped.
const maxProbes = 4096

func (p *probes) add(next probe) {
	if len(*p) == maxProbes {
		for i := range maxProbes / 2 {
			(*p)[i] = (*p)[2*i]
		}
		*p = (*p)[:maxProbes/2]
	}
	*p = append(*p, next)
}

// lag returns the replication lag of a node that has applied everything up to offset: the age of the oldest later sample.
func (p *probes) lag(offset int64, now time.Time) time.Duration {
	*p = slices.DeleteFunc(*p, func(old probe) bool { return old.offset <= offset })
	if len(*p) == 0 {
		return 0
	}
	return now.Sub((*p)[0].at)
}

// listed converts the skipped data for a progress report: the first maxKinds categories, and the sum of the rest as "others".
func (s Skipped) listed() (all []overview.LeftBehind) {
	for i, kind := range slices.Sorted(maps.Keys(s)) {
		if i == maxKinds {
			all = append(all, overview.LeftBehind{Kind: "others"})
		}
		if i >= maxKinds {
			all[maxKinds].Count += s[kind].Count
			continue
		}
		left := overview.LeftBehind{Kind: truncate(kind, maxName), Count: s[kind].Count}
		for _, name := range s[kind].Examples {
			left.Examples = append(left.Examples, truncate(name, maxName))
		}
		all = append(all, left)
	}
	return all
}

// truncate shortens text to about size bytes.
func truncate(text string, size int) display.Text {
	if len(text) > size {
		text = strings.ToValidUTF8(text[:size], "") + "…"
	}
	return display.Text(text)
}
