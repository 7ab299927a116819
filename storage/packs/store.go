package packs

import (
	"cmp"
	"errors"
	"fmt"
	iofs "io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/millrace-io/millrace/internal/pacer"
	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/storage/vfs"
)

// DirName is the name of the store's subdirectory in the data directory. It is created with the first file.
const DirName = "packs"

const (
	fileSuffix = ".packs"
	tempSuffix = ".tmp"
)

// ErrReadOnly is returned for a write to a store opened with OpenReadOnly.
var ErrReadOnly = errors.New("the pack store is open read-only")

// Store holds a node's packs, which are blocks of cold stream entries on disk. It is safe for concurrent use.
type Store struct {
	pacer    *pacer.Pacer // may be nil
	fs       vfs.FS
	dir      string
	readOnly bool
	open     openFiles
	prepared atomic.Bool // the directory is durable

	changing sync.Mutex  // held while files are removed
	copying  syncx.Mutex // held while live packs are copied to a new file

	mu       sync.Mutex // protects the fields below
	records  map[Key]*Record
	files    map[uint64]*file
	last     uint64 // highest file number
	size     int64  // sum of the sizes of all records, as passed to Add
	missing  int    // number of records without a file
	sweeps   uint64
	removals map[uint64]removal // by file number
	unlinked uint64             // the number of removals so far
}

// Open opens the packs in the data directory dir, and removes unfinished files.
func Open(fs vfs.FS, dir string) (*Store, error) { return open(fs, dir, false) }

// SetPacer sets the pacer for writing and freeing files. It must be called before the store is used.
func (s *Store) SetPacer(p *pacer.Pacer) { s.pacer = p }

// OpenReadOnly opens the packs in the data directory dir without modifying anything.
func OpenReadOnly(fs vfs.FS, dir string) (*Store, error) { return open(fs, dir, true) }

func open(fs vfs.FS, dir string, readOnly bool) (*Store, error) {
	s := &Store{
		fs: fs, dir: filepath.Join(dir, DirName), readOnly: readOnly,
		open:    openFiles{shared: map[*file]*descriptor{}, kept: map[*file]*descriptor{}},
		records: map[Key]*Record{}, files: map[uint64]*file{}, removals: map[uint64]removal{}, copying: syncx.NewMutex(),
	}
	names, err := fs.ReadDir(s.dir)
	if errors.Is(err, iofs.ErrNotExist) {
		return s, nil
	}
	for i := 0; err == nil && i < len(names); i++ {
		err = s.scanFile(names[i])
	}
	if err == nil && !readOnly {
		err = s.prepare() // a killed process may have left directory entries that are not durable yet
	}
	if err != nil {
		return nil, fmt.Errorf("open packs: %w", err)
	}
	return s, nil
}

// scanFile loads a pack file or removes an unfinished one. It ignores unrelated files.
func (s *Store) scanFile(name string) error {
	number, suffix := s.parseName(name)
	switch {
	case suffix == fileSuffix:
		s.last = max(s.last, number)
		return s.load(number)
	case suffix == tempSuffix && !s.readOnly:
		return s.fs.Remove(s.path(number, suffix))
	}
	return nil
}

// parseName is the inverse of path. It returns no suffix for an unrelated name.
func (s *Store) parseName(name string) (number uint64, suffix string) {
	suffix = filepath.Ext(name)
	number, err := strconv.ParseUint(strings.TrimSuffix(name, suffix), 10, 63)
	if err != nil || s.path(number, suffix) != filepath.Join(s.dir, name) {
		return 0, ""
	}
	return number, suffix
}

func (s *Store) path(number uint64, suffix string) string {
	return filepath.Join(s.dir, fmt.Sprintf("%06d%s", number, suffix))
}

// load reads the table of contents of a file, and registers its packs.
func (s *Store) load(number uint64) error {
	f := &file{fs: s.fs, open: &s.open, path: s.path(number, fileSuffix), number: number}
	info, err := s.fs.Stat(f.path)
	if err != nil {
		return err
	}
	f.size = info.Size()
	var rows []row
	err = f.read(func(r *reader) (err error) {
		if b, err := r.bytes(0, headerBytes); err == nil && isNewer(b) {
			return fmt.Errorf("%s: %w", f.path, ErrNewer)
		}
		rows, _, f.tableErr = r.table()
		if !IsDamage(f.tableErr) {
			return f.tableErr
		}
		rows, err = r.scan()
		return err
	})
	if IsDamage(err) { // the file cannot be opened
		f.tableErr, err = err, nil
	}
	if err == nil {
		s.add(f, rows)
	}
	return err
}

// add registers the packs of a file, and returns their records.
func (s *Store) add(f *file, rows []row) []*Record {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.files[f.number] = f
	records := make([]*Record, len(rows))
	for i, row := range rows {
		r := s.recordLocked(row.key, row.size)
		records[i] = r
		f.stored += row.bytes()
		switch old := r.at.Load(); {
		case old == nil:
			s.missing--
		case old.file.number > f.number:
			continue
		default:
			old.file.live -= old.bytes()
		}
		r.at.Store(&location{file: f, extent: row.extent})
		f.live += row.bytes()
	}
	return records
}

// recordLocked returns the record of a pack, creating it as missing if necessary.
func (s *Store) recordLocked(k Key, size int64) *Record {
	r := s.records[k]
	if r == nil {
		r = &Record{key: k, size: size}
		s.records[k] = r
		s.size, s.missing = s.size+size, s.missing+1
	}
	return r
}

// prepare creates the directory if necessary, and syncs it.
func (s *Store) prepare() error {
	if s.readOnly {
		return ErrReadOnly
	}
	if err := vfs.MakeFolder(s.fs, s.dir); err != nil {
		return err
	}
	return s.fs.SyncDir(s.dir)
}

// ensureDirectory is like prepare, but skips the syncs if an earlier call has made them, and no other
// program has removed the directory since.
func (s *Store) ensureDirectory() error {
	if _, err := s.fs.Stat(s.dir); err == nil && s.prepared.Load() {
		return nil
	}

	s.prepared.Store(false)
	err := s.prepare()
	s.prepared.Store(err == nil)
	return err
}

// Find returns the record of a pack that has a file, or nil.
func (s *Store) Find(k Key) *Record {
	s.mu.Lock()
	defer s.mu.Unlock()
	if r := s.records[k]; r != nil && r.at.Load() != nil {
		return r
	}
	return nil
}

// IsLive reports whether a record is still live, meaning that no Sweep has dropped it.
func (s *Store) IsLive(r *Record) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.records[r.key] == r
}

// Stats holds the totals of a store.
type Stats struct {
	Files, Packs int
	Bytes        int64 // size of the files
	DeadBytes    int64 // space in the files used by packs that Sweep has dropped
	Size         int64 // sum of the packs' sizes, as passed to Add

	LargestFile int64 // in bytes
}

// Stats returns the current totals.
func (s *Store) Stats() Stats {
	s.mu.Lock()
	defer s.mu.Unlock()
	sum := Stats{Files: len(s.files), Packs: len(s.records), Size: s.size}
	for _, f := range s.files {
		sum.Bytes += f.size
		sum.LargestFile = max(sum.LargestFile, f.size)
		if dead := f.size - f.live; dead > maxOverhead {
			sum.DeadBytes += dead
		}
	}
	return sum
}

// maxOverhead is the maximum size of a file apart from its packs.
const maxOverhead = headerBytes + partBytes + vfs.DirectAlign + trailerBytes

// File describes a file.
type File struct {
	Path     string
	Number   uint64
	Bytes    int64
	TableErr error // error from reading the file's table of contents, in which case some packs may not have been found
}

// Files returns the files, sorted by number.
func (s *Store) Files() (all []File) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, f := range slices.SortedFunc(maps.Values(s.files), func(a, b *file) int { return cmp.Compare(a.number, b.number) }) {
		all = append(all, File{f.path, f.number, f.size, f.tableErr})
	}
	return all
}

// Verify checks a whole file, unless it was removed. It calls found for each corruption. lost is the pack whose entries the corruption
// destroyed, or nil.
func (s *Store) Verify(number uint64, found func(err error, lost *Record)) {
	s.mu.Lock()
	f := s.files[number]
	s.mu.Unlock()
	if f == nil {
		return
	}
	var reports []func() // found may read packs, so it runs after the descriptor is released
	err := f.read(func(r *reader) error {
		r.from = vfs.Once(r.from.(vfs.File))
		r.verify(true, func(err error, of *row) {
			var lost *Record
			if of != nil {
				lost = s.Find(of.key)
				if lost != nil && lost.FileOf() != f.number {
					lost = nil
				}
			}
			reports = append(reports, func() { found(err, lost) })
		})
		return nil
	})
	for _, report := range reports {
		report()
	}
	if err != nil {
		found(err, nil)
	}
}
