package snapshot

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/internal/pacer"
	"github.com/millrace-io/millrace/storage/steps"
	"github.com/millrace-io/millrace/storage/vfs"
)

// Retained is the number of usable snapshots to retain. If the newest turns out to be corrupt, recovery uses the previous one and replays
// the log from there.
const Retained = 2

// Store holds the snapshots of one group. It is safe for concurrent use, also while a snapshot is being written.
type Store struct {
	fs          vfs.FS
	dir         string
	group       uint32
	readOnly    bool
	unthrottled bool         // see OpenUnthrottled
	pacer       *pacer.Pacer // may be nil

	// mu protects files and reserved. It is not held while sections are read.
	mu       sync.Mutex
	verified sync.Cond // signaled when the verification of a file ends
	files    map[name]*fileState
	// reserved holds the names of the snapshots being written.
	reserved map[name]bool
}

// fileState is what this process knows about a file. The zero value means that the file has not been read yet.
type fileState struct {
	info Info
	good bool
	err  error // why the file is unusable; corruption is permanent, and other errors are retried
	// lost is set if the file was usable, and CheckFiles or RecheckNewest has found that it no longer is.
	lost bool
	// modified is the file's modification time when it was last verified.
	modified time.Time
	// sent is set if the file was read in raw form, and so unchecked, since it was last verified.
	sent atomic.Bool
	// verifying is set while a goroutine verifies the file. Others wait for its result.
	verifying bool
	// readers counts the open Readers of the file.
	readers atomic.Int32
}

// Create starts a snapshot. The first call of Section or Write determines whether it is built from sections or from raw bytes.
func (s *Store) Create(meta Meta) (*Writer, error) {
	if s.readOnly {
		return nil, ErrReadOnly
	}
	if err := checkMeta(meta); err != nil {
		return nil, err
	}
	meta.Configuration = slices.Clone(meta.Configuration)
	n := s.reserveName(meta.Index, meta.Term)
	w := &Writer{store: s, name: n, meta: meta, temp: s.path(n, tempSuffix)}
	f, err := s.createFile(w.temp)
	if err != nil {
		s.release(n)
		return nil, fmt.Errorf("create snapshot of group %d: %w", s.group, err)
	}
	w.out = steps.Writer{File: f, Alone: s.unthrottled, Run: s.pacer.Begin(pacer.Snapshots)}
	return w, nil
}

// createFile creates a file, and the store's directory if that was deleted from outside the process.
func (s *Store) createFile(path string) (vfs.File, error) {
	const flag = os.O_RDWR | os.O_CREATE | os.O_TRUNC
	f, err := s.fs.OpenFile(path, flag, 0o600)
	if !errors.Is(err, os.ErrNotExist) || !s.NeedsReplacement() {
		return f, err
	}
	if err := s.makeDirs(); err != nil {
		return nil, err
	}
	return s.fs.OpenFile(path, flag, 0o600)
}

// SetPacer sets the pacer for writing and freeing snapshots (invariant 7). It must be called before the first Create.
func (s *Store) SetPacer(p *pacer.Pacer) { s.pacer = p }

// CreateRaw starts a snapshot from the raw bytes of another store's snapshot. Commit fails unless their index, term and configuration
// index match meta.
func (s *Store) CreateRaw(meta Meta) (*Writer, error) {
	w, err := s.Create(meta)
	if err == nil {
		w.form = raw
	}
	return w, err
}

// reserveName reserves the next name for a snapshot at the given index and term. The name sorts after those of existing and unfinished
// snapshots at that entry, so a later snapshot always counts as newer.
func (s *Store) reserveName(index, term uint64) name {
	s.mu.Lock()
	defer s.mu.Unlock()
	next := name{index: index, term: term}
	sortAfter := func(n name) {
		if n.index == index && n.term == term {
			next.n = max(next.n, n.n+1)
		}
	}
	for n := range s.reserved {
		sortAfter(n)
	}
	for n := range s.files {
		sortAfter(n)
	}
	s.reserved[next] = true
	return next
}

func (s *Store) release(n name) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.reserved, n)
}

// publish renames the synced file of w to its final name.
func (s *Store) publish(w *Writer) error {
	final := s.path(w.name, fileSuffix)
	if err := s.fs.Rename(w.temp, final); err != nil {
		return err
	}
	if err := s.fs.SyncDir(s.dir); err != nil {
		// The new name may be lost in a power failure, and a second sync might succeed without persisting it. So let Abort remove the
		// file, which nobody has used yet.
		w.temp = final
		return err
	}
	if err := w.out.File.Close(); err != nil {
		w.temp = final
		return err
	}
	modified := s.modTime(final)
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.reserved, w.name)
	s.files[w.name] = &fileState{good: true, modified: modified, info: Info{ID: w.ID(), Meta: w.meta, Bytes: w.out.Size()}}
	return nil
}

// removeLocked unlinks a snapshot that has no readers, and returns its open file. On failure it returns nil, and the next Commit
// retries.
func (s *Store) removeLocked(n name) vfs.File {
	path := s.path(n, fileSuffix)
	f, err := s.fs.OpenFile(path, os.O_RDWR, 0)
	if errors.Is(err, os.ErrNotExist) {
		delete(s.files, n)
	}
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
	switch err := s.fs.Remove(s.path(n, fileSuffix)); {
	case errors.Is(err, os.ErrNotExist): // it was deleted from outside the process
		return nil
	case err != nil:
		return err
	}
	return s.fs.SyncDir(s.dir)
}

// Open opens a snapshot for reading. See Reader for when its content is verified.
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
	r.store, r.name, r.state = s, n, k
	return r, nil
}

// Newest returns the ID of the newest snapshot, usable or not, or "" if there is none. If the caller reads that snapshot to the end
// before the first List, List need not read it again.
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
	r.file, r.modified = f, s.modTime(path)
	return r, nil
}
