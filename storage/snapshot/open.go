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

// folder is in the data folder, and has a folder for the snapshots of each group.
const folder = "snapshots"

// Open opens the snapshots of a group in the data folder dir, which must exist, and removes the
// files of unfinished writers.
func Open(fsys vfs.FS, dir string, group uint32) (*Store, error) {
	s := newStore(fsys, dir, group)
	if err := s.prepare(dir); err != nil {
		return nil, fmt.Errorf("open snapshots of group %d: %w", group, err)
	}
	return s, nil
}

// OpenAlone is Open for a folder that no node uses yet. No log is written beside its snapshots, so a
// Writer takes the whole disk (invariant 7).
func OpenAlone(fsys vfs.FS, dir string, group uint32) (*Store, error) {
	s, err := Open(fsys, dir, group)
	if err == nil {
		s.alone = true
	}
	return s, err
}

// OpenReadOnly opens the snapshots of a group and changes nothing. A group without a folder has no
// snapshots.
func OpenReadOnly(fsys vfs.FS, dir string, group uint32) (*Store, error) {
	s := newStore(fsys, dir, group)
	s.readOnly = true
	if err := s.scan(); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("open snapshots of group %d: %w", group, err)
	}
	return s, nil
}

// Groups returns the groups that have snapshots in the data folder dir, ascending.
func Groups(fsys vfs.FS, dir string) ([]uint32, error) {
	names, err := fsys.ReadDir(filepath.Join(dir, folder))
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
	path := filepath.Join(dir, folder, strconv.FormatUint(uint64(group), 10))
	return &Store{fs: fsys, dir: path, group: group, files: map[name]*known{}, taken: map[name]bool{}}
}

// prepare makes the folders and syncs them, also when they exist. A process that was killed may
// have made them, or renamed a snapshot, and not have synced that. Then the names are in the page
// cache only, and would be lost at a power cut.
func (s *Store) prepare(dir string) error {
	if err := s.fs.MkdirAll(s.dir, 0o700); err != nil {
		return err
	}
	if err := s.fs.SyncDir(dir); err != nil {
		return err
	}
	if err := s.fs.SyncDir(filepath.Join(dir, folder)); err != nil {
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

// scan notes which snapshots the folder has.
func (s *Store) scan() error {
	names, err := s.fs.ReadDir(s.dir)
	if err != nil {
		return err
	}
	for _, file := range names {
		id, ok := strings.CutSuffix(file, fileSuffix)
		if n, valid := parseName(id); ok && valid {
			s.files[n] = &known{}
		}
	}
	return nil
}

// Remove deletes all snapshots of a group, and their folder. No Store of it may be used any more.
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
