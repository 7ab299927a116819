package tiered

import (
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/storage/packs"
	"github.com/millrace-io/millrace/streams"
)

// damage is an unreadable pack, or a corrupt file whose packs may all be readable.
type damage struct {
	pack *packs.Record
	file uint64
}

// loss is what is unreadable of a pack that has no copy.
type loss struct {
	entries []packs.Range // may be empty, if only checksums or IDs are corrupt
	ids     bool
}

// damageSet is the set of packs and files that are known to be damaged.
type damageSet struct {
	found   syncx.Signal // notified when there is new damage
	changed syncx.Signal // notified when lost has changed

	mu      sync.Mutex // guards the fields below
	all     map[damage]struct{}
	lost    map[*packs.Record]loss // the packs in all that have no copy
	version uint64                 // counts the changes of lost

	declaration atomic.Pointer[declaration] // nil after lost has changed
}

func (s *damageSet) init() {
	s.found, s.changed = syncx.NewSignal(), syncx.NewSignal()
	s.all = map[damage]struct{}{}
	s.lost = map[*packs.Record]loss{}
}

// setLost records the loss of a damaged pack, and reports whether that is a change.
func (s *damageSet) setLost(r *packs.Record, l loss) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	_, damaged := s.all[damage{pack: r}]
	was, known := s.lost[r]
	if !damaged || known && was.ids == l.ids && slices.Equal(was.entries, l.entries) {
		return false
	}
	s.lost[r] = l
	s.lostChangedLocked()
	return true
}

func (s *damageSet) lostChangedLocked() {
	s.version++
	s.declaration.Store(nil)
	s.changed.Notify()
}

// losses returns a copy of the lost packs, and their version.
func (s *damageSet) losses() (map[*packs.Record]loss, uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.lost), s.version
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
	if _, lost := s.lost[d.pack]; lost {
		delete(s.lost, d.pack)
		s.lostChangedLocked()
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

// reported returns the number of damaged packs, plus that of the damaged files without any.
func (s *damageSet) reported() (n int) {
	all := s.list()
	withPacks := map[uint64]bool{}
	for _, d := range all {
		if d.pack != nil {
			withPacks[d.pack.FileOf()] = true
		}
	}
	for _, d := range all {
		if d.pack != nil || !withPacks[d.file] {
			n++
		}
	}
	return n
}

// IsDamage reports whether an error means that cold entries are corrupt or missing.
func IsDamage(err error) bool {
	unreadable, ok := errors.AsType[*streams.PackError](err)
	if !ok {
		return errors.Is(err, ErrMissing) || errors.As(err, new(*packs.DamageError))
	}
	cause := unreadable.Err
	return packs.IsDamage(cause) || errors.Is(cause, streams.ErrNoPlace) || errors.Is(cause, streams.ErrCorrupt)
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
