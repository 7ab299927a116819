package streamstats

import (
	"maps"
	"sync"

	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/streams"
)

const (
	// recentWindow is how long an entry counts as recently added, in ms.
	recentWindow = 60_000
	// minInterval is the shortest time from which a rate is derived, in ms.
	minInterval = 1000
	// maxSampleAge exceeds the interval of the metrics history, whose queries keep samples fresh.
	maxSampleAge = 150_000
	// maxSampled limits the streams with samples. Others have only an estimate from their entries.
	maxSampled = 20_000
)

// addedRecently returns the number of entries added within recentWindow. It is an estimate if some
// have been removed since, and never exceeds maxAdded.
func addedRecently(o *stats.StreamOptions, db int, name string, s *keyspace.StreamValue) uint64 {
	since := recentID(o.Now)
	if s.LastID().Less(since) {
		return 0
	}
	kept := s.Len()
	if !since.Less(s.FirstID()) {
		kept = countAfter(s, since)
	}
	if !lostRecent(s, o.Now) {
		return kept
	}
	var added uint64
	var elapsed int64
	if o.Growth != nil {
		added, elapsed = o.Growth(stats.StreamName{Database: db, Name: name}, s.EntriesAdded(), o.Now)
	}
	if elapsed < minInterval {
		added, elapsed = kept, min(max(o.Now-timeOfID(s.FirstID()), minInterval), recentWindow)
	}
	estimate := min(float64(added)*recentWindow/float64(elapsed), float64(maxAdded(s.Len(), s.EntriesAdded())))
	return max(kept, uint64(estimate))
}

// maxAdded returns an upper bound of addedRecently. It stays below the flags of a rank, and is exact as a float.
func maxAdded(length, addedEver uint64) uint64 { return max(length, min(addedEver, 1<<53)) }

func recentID(now int64) streams.ID { return streams.ID{Ms: uint64(max(now-recentWindow, 0))} }

// lostRecent reports whether entries that were added within recentWindow may have been removed.
func lostRecent(s *keyspace.StreamValue, now int64) bool {
	since := recentID(now)
	if s.EntriesAdded() <= s.Len() || s.LastID().Less(since) || timeOfID(s.FirstID()) > now+recentWindow {
		return false
	}
	return s.Len() == 0 || since.Less(s.FirstID()) || since.Less(s.MaxDeletedID())
}

// Rates remembers the counters of added entries that queries have seen. Only they reveal the rate of
// a stream whose retention removes entries at once. The zero value is ready for concurrent use.
type Rates struct {
	mu      sync.Mutex // covers the other fields
	samples map[stats.StreamName]samplePair
	purged  int64 // when stale samples were last removed
}

type sample struct {
	at    int64
	added uint64
}

// samplePair holds two samples that are at least half of recentWindow apart, or the same one twice.
type samplePair struct{ older, newer sample }

// Growth implements stats.StreamOptions.Growth.
func (r *Rates) Growth(name stats.StreamName, addedEver uint64, now int64) (added uint64, elapsed int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.samples == nil {
		r.samples = map[stats.StreamName]samplePair{}
	}
	isStale := func(_ stats.StreamName, p samplePair) bool { return max(now-p.newer.at, p.newer.at-now) > maxSampleAge }
	if max(now-r.purged, r.purged-now) > maxSampleAge {
		maps.DeleteFunc(r.samples, isStale)
		r.purged = now
	}
	p, known := r.samples[name]
	switch current := (sample{now, addedEver}); {
	case !known, isStale(name, p), addedEver < p.older.added: // the stream may have been replaced
		p = samplePair{current, current}
	case now-p.newer.at >= recentWindow/2:
		p = samplePair{p.newer, current}
	}
	if known || len(r.samples) < maxSampled {
		r.samples[name] = p
	}
	return addedEver - min(p.older.added, addedEver), now - p.older.at
}
