package packs

import (
	"errors"
	iofs "io/fs"
	"maps"
	"slices"
)

// ErrErased is returned by reads of a swept pack after Purge.Erase.
var ErrErased = errors.New("millrace compact has removed the pack file: retry")

// Keys returns the keys of the live packs, in any order.
func (s *Store) Keys() []Key {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Keys(s.records))
}

// A Purge removes all files that hold a pack which Sweep dropped before the purge began.
type Purge struct {
	store *Store
	last  uint64          // the highest file number at that time
	stale map[uint64]bool // the numbers of those files
}

// BeginPurge starts a Purge. It waits for a running Compact, which may be copying such a pack.
func (s *Store) BeginPurge() *Purge {
	s.copying.Lock()
	defer s.copying.Unlock()
	s.mu.Lock()
	defer s.mu.Unlock()
	p := &Purge{store: s, last: s.last, stale: map[uint64]bool{}}
	for number, f := range s.files {
		if f.live < f.stored || f.tableErr != nil {
			p.stale[number] = true
		}
	}
	for number := range s.removals {
		p.stale[number] = true
	}
	return p
}

// Compact is like Store.Compact for the files of the purge.
func (p *Purge) Compact(pace Pace, maxBytes int64) (removed int, err error) {
	return p.store.compact(pace, maxBytes, func(f *file) bool { return p.stale[f.number] && f.tableErr == nil })
}

// Left returns the path of a file that Compact has not replaced, or "".
func (p *Purge) Left() string {
	for _, f := range p.store.Files() {
		if p.stale[f.Number] {
			return f.Path
		}
	}
	return ""
}

// Erase frees the unlinked files of the purge, even if their packs are still referenced.
func (p *Purge) Erase() {
	s := p.store
	s.mu.Lock()
	removals := maps.Clone(s.removals)
	s.mu.Unlock()
	for number, r := range removals {
		if !p.stale[number] {
			continue
		}
		if f := r.of.Value(); f != nil {
			f.mu.Lock()
			f.erased = true
			f.mu.Unlock()
		}
		s.free(number)
	}
}

// InUse returns the path of a file that is unlinked but still readable (invariant 3), or of an
// unfinished one that predates the purge. If it returns neither a path nor an error, all removals are durable.
func (p *Purge) InUse() (string, error) {
	s := p.store
	names, err := s.fs.ReadDir(s.dir)
	if errors.Is(err, iofs.ErrNotExist) {
		return p.inUse(nil), nil
	}
	if err != nil {
		return "", err
	}
	return p.inUse(names), s.fs.SyncDir(s.dir)
}

func (p *Purge) inUse(names []string) string {
	s := p.store
	s.mu.Lock()
	defer s.mu.Unlock()
	for number := range s.removals {
		if p.stale[number] {
			return s.path(number, fileSuffix)
		}
	}
	for _, name := range names {
		number, suffix := s.parseName(name)
		if (suffix == fileSuffix || suffix == tempSuffix) && number <= p.last && s.files[number] == nil {
			return s.path(number, suffix)
		}
	}
	return ""
}
