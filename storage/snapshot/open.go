package snapshot

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/millrace-io/millrace/storage/vfs"
)

// dirName is the subdirectory of the data directory that contains a snapshot directory for each group.
const dirName = "snapshots"

// Open opens a group's snapshots in the data directory dir, which must exist, and removes unfinished files.
func Open(fsys vfs.FS, dir string, group uint32) (*Store, error) {
	s := newStore(fsys, dir, group)
	if err := s.prepare(); err != nil {
		return nil, fmt.Errorf("open snapshots of group %d: %w", group, err)
	}
	return s, nil
}

// OpenUnthrottled is like Open, for a directory that no node uses yet. There are no concurrent log writes, so its Writers are not throttled
// (invariant 7).
func OpenUnthrottled(fsys vfs.FS, dir string, group uint32) (*Store, error) {
	s, err := Open(fsys, dir, group)
	if err == nil {
		s.unthrottled = true
	}
	return s, err
}

// OpenReadOnly opens a group's snapshots without modifying anything. A group without a directory has no snapshots.
func OpenReadOnly(fsys vfs.FS, dir string, group uint32) (*Store, error) {
	s := newStore(fsys, dir, group)
	s.readOnly = true
	if err := s.scan(); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("open snapshots of group %d: %w", group, err)
	}
	return s, nil
}

// Groups returns the groups that have snapshots in the data directory dir, in ascending order.
func Groups(fsys vfs.FS, dir string) ([]uint32, error) {
	names, err := fsys.ReadDir(filepath.Join(dir, dirName))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	var groups []uint32
	for _, n := range names {
		if g, err := strconv.ParseUint(n, 10, 32); err == nil && strconv.FormatUint(g, 10) == n {
			groups = append(groups, uint32(g))
		}
	}
	slices.Sort(groups)
	return groups, nil
}

func newStore(fsys vfs.FS, dir string, group uint32) *Store {
	path := filepath.Join(dir, dirName, strconv.FormatUint(uint64(group), 10))
	s := &Store{fs: fsys, dir: path, group: group, files: map[name]*fileState{}, reserved: map[name]bool{}}
	s.verified.L = &s.mu
	return s
}

// makeDirs durably creates the store's directory and its parent.
func (s *Store) makeDirs() error {
	if err := s.fs.MkdirAll(s.dir, 0o700); err != nil {
		return err
	}
	parent := filepath.Dir(s.dir)
	if err := s.fs.SyncDir(filepath.Dir(parent)); err != nil {
		return err
	}
	return s.fs.SyncDir(parent)
}

// prepare creates the directories and syncs them, even if they exist. A killed process may have created them, or renamed a snapshot,
// without syncing. Those directory entries are only in the page cache, and a power failure would lose them.
func (s *Store) prepare() error {
	if err := s.makeDirs(); err != nil {
		return err
	}
	if err := s.removeTemps(); err != nil {
		return err
	}
	if err := s.fs.SyncDir(s.dir); err != nil {
		return err
	}
	return s.scan()
}

func (s *Store) removeTemps() error {
	names, err := s.fs.ReadDir(s.dir)
	if err != nil {
		return err
	}
	for _, n := range names {
		if strings.HasSuffix(n, tempSuffix) {
			if err := s.fs.Remove(filepath.Join(s.dir, n)); err != nil {
				return err
			}
		}
	}
	return nil
}

// scan records the snapshots in the directory.
func (s *Store) scan() error {
	names, err := s.fs.ReadDir(s.dir)
	if err != nil {
		return err
	}
	for _, file := range names {
		id, ok := strings.CutSuffix(file, fileSuffix)
		if n, valid := parseName(id); ok && valid {
			s.files[n] = &fileState{}
		}
	}
	return nil
}

// Remove deletes a group's snapshots and their directory. The group's Stores must not be used afterwards.
func Remove(fsys vfs.FS, dir string, group uint32) error {
	own := newStore(fsys, dir, group).dir
	names, err := fsys.ReadDir(own)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	for _, name := range names {
		err = errors.Join(err, fsys.Remove(filepath.Join(own, name)))
	}
	if err == nil {
		err = errors.Join(fsys.SyncDir(own), fsys.Remove(own))
	}
	return errors.Join(err, fsys.SyncDir(filepath.Dir(own)))
}
