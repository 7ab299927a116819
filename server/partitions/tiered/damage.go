package tiered

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/storage/packs"
)

// damage is an unreadable pack, or a corrupt file whose packs may all be readable.
type damage struct {
	pack *packs.Record
	file uint64
}

// damageSet is the set of packs and files that are known to be damaged.
type damageSet struct {
	found syncx.Signal // notified when there is new damage

	mu   sync.Mutex // guards all and lost
	all  map[damage]struct{}
	lost map[*packs.Record]commands.Loss // the packs in all that have no copy

	declaration atomic.Pointer[[][]byte] // caches Store.Losses; nil after lost has changed
}

func (s *damageSet) init() {
	s.found = syncx.NewSignal()
	s.all = map[damage]struct{}{}
	s.lost = map[*packs.Record]commands.Loss{}
}

// add records a damaged pack or file, and reports whether it was not yet known.
func (s *damageSet) add(d damage) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, known := s.all[d]; known {
		return false
	}
	s.all[d] = struct{}{}
	s.found.Notify()
	return true
}

// remove forgets a damaged pack or file, and reports whether it was known.
func (s *damageSet) remove(d damage) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	_, known := s.all[d]
	delete(s.all, d)
	if known {
		delete(s.lost, d.pack)
		s.declaration.Store(nil)
	}
	return known
}

func (s *damageSet) has(d damage) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	_, known := s.all[d]
	return known
}

// findIntact returns the record of a pack that has a file and no known damage, or nil.
func (s *Store) findIntact(k packs.Key) *packs.Record {
	r := s.files.Find(k)
	if r == nil || s.damaged.has(damage{pack: r}) {
		return nil
	}
	return r
}

func (s *damageSet) list() []damage {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Keys(s.all))
}

func (s *damageSet) count() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.all)
}

func (s *Store) noteDamage(d damage, err error) {
	switch {
	case !s.damaged.add(d):
	case d.pack != nil:
		s.logger.Error("cannot read cold entries of a stream", "code", "pack-damaged", "err", err)
		if !s.hasCopies() {
			s.noteLost(d.pack)
		}
	default:
		s.logger.Error("pack file is damaged", "code", "pack-damaged", "err", err)
	}
}

// forgetGone drops the cache items and damage records of deleted packs and files.
func (s *Store) forgetGone() {
	gone := func(r *packs.Record) bool { return !s.files.IsLive(r) }
	s.cache.drop(gone)
	known, files := s.damaged.list(), map[uint64]bool{}
	for _, f := range s.files.Files() {
		files[f.Number] = true
	}
	for _, d := range known {
		if d.pack != nil && gone(d.pack) || d.pack == nil && !files[d.file] {
			s.damaged.remove(d)
		}
	}
}
