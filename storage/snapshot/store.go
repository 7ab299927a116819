package snapshot

import (
	"fmt"
	"os"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/millrace-io/millrace/storage/steps"
	"github.com/millrace-io/millrace/storage/vfs"
)

// keep is how many usable snapshots are kept. When the newest turns out to be damaged, the one
// before it is used, with the log after that.
const keep = 2

// A snapshot that is slower than the log never ends, and a start has to run the whole log. So it hurries while it has less than
// minLead times what the log wrote beside it. Writes of the log wait for each other then anyway.
const minLead = 4

// Store holds the snapshots of one group. All methods may be called from
// several goroutines, also while a snapshot is being written.
type Store struct {
	fs       vfs.FS
	dir      string
	group    uint32
	readOnly bool
	alone    bool          // see OpenAlone
	logged   func() uint64 // see KeepUpWith

	// mu covers files and taken. It is held while a file is verified, so that no file is verified
	// twice at the same time. A Reader reads its file without it.
	mu    sync.Mutex
	files map[name]*known
	// taken has the names of snapshots that are being written.
	taken map[name]bool
}

// known is what this process knows about a file. The zero value says that the file was not read
// yet.
type known struct {
	info Info
	good bool
	err  error // why the file is not usable; final when it is damaged
	// readers counts the open Readers of the file.
	readers atomic.Int32
}

// Create begins a snapshot. The first Section or Write decides whether it is made from sections or
// from raw bytes.
func (s *Store) Create(meta Meta) (*Writer, error) {
	if s.readOnly {
		return nil, ErrReadOnly
	}
	if err := checkMeta(meta); err != nil {
		return nil, err
	}
	meta.Configuration = slices.Clone(meta.Configuration)
	n := s.take(meta.Index, meta.Term)
	w := &Writer{store: s, name: n, meta: meta, temp: s.path(n, tempSuffix)}
	f, err := s.fs.OpenFile(w.temp, os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		s.release(n)
		return nil, fmt.Errorf("create snapshot of group %d: %w", s.group, err)
	}
	w.out = steps.Writer{File: f, Alone: s.alone}
	if s.logged != nil {
		before := s.logged()
		w.out.Hurry = func(written int64) bool { return uint64(written) < minLead*(s.logged()-before) }
	}
	return w, nil
}

// KeepUpWith has Writers hurry when the log beside them grows fast (invariant 7). logged returns how many bytes the log
// has written so far. It must be called before the first Create.
func (s *Store) KeepUpWith(logged func() uint64) { s.logged = logged }

// CreateRaw begins a snapshot that is made from the raw bytes of another store's snapshot. Commit
// fails unless their index, term and configuration index are those of meta.
func (s *Store) CreateRaw(meta Meta) (*Writer, error) {
	w, err := s.Create(meta)
	if err == nil {
		w.form = raw
	}
	return w, err
}

// take reserves the next name for a snapshot at that entry. The name sorts after the names of all
// files and writers, so that a later snapshot is always the newer one.
func (s *Store) take(index, term uint64) name {
	s.mu.Lock()
	defer s.mu.Unlock()
	next := name{index: index, term: term}
	behind := func(n name) {
		if n.index == index && n.term == term {
			next.n = max(next.n, n.n+1)
		}
	}
	for n := range s.taken {
		behind(n)
	}
	for n := range s.files {
		behind(n)
	}
	s.taken[next] = true
	return next
}

func (s *Store) release(n name) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.taken, n)
}

// publish renames the synced file of w to its final name.
func (s *Store) publish(w *Writer) error {
	final := s.path(w.name, fileSuffix)
	if err := s.fs.Rename(w.temp, final); err != nil {
		return err
	}
	if err := s.fs.SyncDir(s.dir); err != nil {
		// The name is there now but may be lost at the next power loss, and a second sync might
		// succeed without having synced it. So Abort removes the file, which nobody has used.
		w.temp = final
		return err
	}
	if err := w.out.File.Close(); err != nil {
		w.temp = final
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.taken, w.name)
	s.files[w.name] = &known{good: true, info: Info{ID: w.ID(), Meta: w.meta, Bytes: w.out.Size()}}
	return nil
}

// removeLocked removes the name of a snapshot that nobody reads, and returns its file. It returns
// nil when that fails: the next Commit tries again.
func (s *Store) removeLocked(n name) vfs.File {
	path := s.path(n, fileSuffix)
	f, err := s.fs.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return nil
	}
	if err := s.fs.Remove(path); err != nil {
		f.Close()
		return nil
	}
	delete(s.files, n)
	return f
}

// Delete removes a snapshot, usable or not.
func (s *Store) Delete(id string) error {
	if s.readOnly {
		return ErrReadOnly
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	n, ok := parseName(id)
	if !ok || s.files[n] == nil {
		return fmt.Errorf("delete snapshot %q: %w", id, ErrNotFound)
	}
	delete(s.files, n)
	if err := s.fs.Remove(s.path(n, fileSuffix)); err != nil {
		return err
	}
	return s.fs.SyncDir(s.dir)
}

// Open opens a snapshot for reading; see Reader for what is checked when.
func (s *Store) Open(id string) (*Reader, error) {
	n, ok := parseName(id)
	if !ok {
		return nil, fmt.Errorf("open snapshot %q: %w", id, ErrNotFound)
	}
	s.mu.Lock()
	k := s.files[n]
	if k != nil {
		k.readers.Add(1)
	}
	s.mu.Unlock()
	if k == nil {
		return nil, fmt.Errorf("open snapshot %q: %w", id, ErrNotFound)
	}
	r, err := s.open(n)
	if err != nil {
		k.readers.Add(-1)
		return nil, err
	}
	r.store, r.name, r.known = s, n, k
	return r, nil
}

// Newest returns the ID of the newest snapshot, usable or not; "" when there is none. If the caller
// reads that snapshot to its end before the first List, List need not read it again.
func (s *Store) Newest() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if names := s.newestFirstLocked(); len(names) > 0 {
		return names[0].String()
	}
	return ""
}

func (s *Store) open(n name) (*Reader, error) {
	path := s.path(n, fileSuffix)
	f, err := s.fs.OpenFile(path, os.O_RDONLY, 0)
	if err != nil {
		return nil, err
	}
	r, err := openFile(f, path, s.group)
	if err != nil {
		f.Close()
		return nil, err
	}
	r.file = f
	return r, nil
}
