package packs

import (
	"errors"
	iofs "io/fs"
	"path/filepath"
	"slices"
)

// A missing or corrupt pack is repaired by writing it again. Its Record then reads from the new file.

// RecordFor returns the record of a pack that a state references, even if no file contains the pack.
func (s *Store) RecordFor(k Key, size int64) *Record {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.recordLocked(k, size)
}

// NumberAbove makes the numbers of new files exceed n.
func (s *Store) NumberAbove(n uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.last = max(s.last, n)
}

// Unreadable reads the packs of a file, and returns those that must be rewritten.
func (s *Store) Unreadable(number uint64) []*Record {
	var records []*Record
	for _, of := range s.recordsOf(func(f *file) bool { return f.number == number }) {
		records = of
	}
	return slices.DeleteFunc(records, func(r *Record) bool {
		_, err := r.Copy()
		return !IsDamage(err)
	})
}

// Condemn marks a corrupt file for replacement by Compact. The file is removed once all its packs are in other files.
func (s *Store) Condemn(number uint64) error {
	s.mu.Lock()
	if f := s.files[number]; f != nil {
		f.condemned = true
	}
	s.mu.Unlock()
	_, err := s.removeEmpty()
	return err
}

// RemovedExternally returns the files that another program has removed.
func (s *Store) RemovedExternally() ([]File, error) {
	s.changing.Lock()
	defer s.changing.Unlock()
	files := s.Files() // call this before ReadDir: a file is created before the store registers it, so no new file can seem missing
	if len(files) == 0 {
		return nil, nil
	}
	names, err := s.fs.ReadDir(s.dir)
	if err != nil && !errors.Is(err, iofs.ErrNotExist) {
		return nil, err
	}
	slices.Sort(names)
	return slices.DeleteFunc(files, func(f File) bool {
		_, found := slices.BinarySearch(names, filepath.Base(f.Path))
		return found
	}), nil
}
