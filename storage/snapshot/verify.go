package snapshot

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/millrace-io/millrace/storage/steps"
	"github.com/millrace-io/millrace/storage/vfs"
)

// openFile reads the header of f, which must belong to the given group.
func openFile(f vfs.File, path string, group uint32) (*Reader, error) {
	size, err := f.Size()
	if err != nil {
		return nil, err
	}
	r, g, err := newReader(fileReader(f), path, size)
	if err != nil {
		return nil, err
	}
	if g != group {
		return nil, &CorruptionError{Path: path, Reason: fmt.Sprintf("belongs to group %d, not %d", g, group)}
	}
	return r, nil
}

// verifyFile reads and verifies all of f, using a fixed amount of memory.
func verifyFile(f vfs.File, path string, group uint32) (Meta, error) {
	r, err := openFile(f, path, group)
	if err != nil {
		return Meta{}, err
	}
	return r.meta, r.scan.verify(context.Background())
}

// List returns the usable snapshots, newest first. It reads each file that this process has not
// read before.
func (s *Store) List() []Info {
	s.verifyNewest(context.Background(), math.MaxInt)
	s.mu.Lock()
	defer s.mu.Unlock()
	var infos []Info
	for _, n := range s.newestFirstLocked() {
		if k := s.files[n]; k.good {
			infos = append(infos, k.info.clone())
		}
	}
	return infos
}

// Candidates returns the newest usable snapshot, followed by the older ones that are not known to be corrupt. It reads only the headers
// of the older ones, and does not wait for their verification. Call Verify before relying on one of them.
func (s *Store) Candidates() []Info {
	s.verifyNewest(context.Background(), 1)
	s.mu.Lock()
	defer s.mu.Unlock()
	var infos []Info
	for _, n := range s.newestFirstLocked() {
		if k := s.files[n]; k.good || len(infos) > 0 && s.readHeaderLocked(n) == nil {
			infos = append(infos, k.info.clone())
		}
	}
	return infos
}

// Damaged returns the error for each file that List omits, newest first.
func (s *Store) Damaged() []error {
	s.verifyNewest(context.Background(), math.MaxInt)
	s.mu.Lock()
	defer s.mu.Unlock()
	var errs []error
	for _, n := range s.newestFirstLocked() {
		if k := s.files[n]; !k.good {
			errs = append(errs, k.err)
		}
	}
	return errs
}

// VerifyAll reads the files that List and Damaged would have to read. It returns an error only if ctx has ended.
func (s *Store) VerifyAll(ctx context.Context) error {
	s.verifyNewest(ctx, math.MaxInt)
	return ctx.Err()
}

// Verify returns the description of a snapshot, or the reason why it is unusable. It reads no other file.
func (s *Store) Verify(id string) (Info, error) {
	n, ok := parseName(id)
	if !ok {
		return Info{}, ErrNotFound
	}
	return s.verify(context.Background(), n)
}

func (s *Store) newestFirstLocked() []name {
	return slices.SortedFunc(maps.Keys(s.files), func(a, b name) int { return b.compare(a) })
}

// verifyNewest verifies files, newest first, until it has found the wanted number of usable ones.
func (s *Store) verifyNewest(ctx context.Context, wanted int) {
	s.mu.Lock()
	names := s.newestFirstLocked()
	s.mu.Unlock()
	for _, n := range names {
		if _, err := s.verify(ctx, n); err == nil {
			wanted--
		}
		if wanted == 0 {
			return
		}
	}
}

// verify reads a file unless it is already known to be usable or corrupt. After a read error, the next call retries.
func (s *Store) verify(ctx context.Context, n name) (Info, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for s.files[n] != nil && s.files[n].verifying {
		s.verified.Wait()
	}
	k := s.files[n]
	if k == nil {
		return Info{}, ErrNotFound
	}
	if k.good || isFinal(k.err) {
		return k.info.clone(), k.err
	}
	k.verifying = true
	s.mu.Unlock()
	r, err := s.open(n)
	if err == nil {
		err = errors.Join(r.scan.verify(ctx), r.Close())
	}
	s.mu.Lock()
	k.verifying = false
	s.verified.Broadcast()
	s.recordResultLocked(k, n, r, err)
	return k.info.clone(), k.err
}

// markVerified records that r has read its whole file and found no corruption.
func (s *Store) markVerified(r *Reader) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !r.state.good {
		s.recordResultLocked(r.state, r.name, r, nil)
	}
}

// recordResultLocked records the result of verifying a file. r is nil if the file could not be opened.
func (s *Store) recordResultLocked(k *fileState, n name, r *Reader, err error) {
	if r != nil {
		k.info = Info{ID: n.String(), Meta: r.meta, Bytes: r.size}
		k.modified = r.modified
	}
	if err == nil && (k.info.Index != n.index || k.info.Term != n.term) {
		err = &CorruptionError{Path: s.path(n, fileSuffix), Reason: "index or term does not match the file name"}
	}
	k.good, k.err = err == nil, err
	k.lost = k.lost && !k.good
}

func isFinal(err error) bool {
	_, damaged := errors.AsType[*CorruptionError](err)
	return damaged || errors.Is(err, ErrNewerFormat)
}

// retire removes the files older than the second-newest usable snapshot. An unsynced removal may be undone by a power failure, and the
// file must then be intact, so its blocks are freed only after the directory is synced.
func (s *Store) retire() {
	s.verifyNewest(context.Background(), Retained)
	files := s.removeOld()
	if len(files) == 0 {
		return
	}
	gone := s.fs.SyncDir(s.dir) == nil
	for _, f := range files {
		if gone {
			_ = steps.Free(f, s.pacer) // on error, the system frees the blocks when the file is closed
		} else {
			f.Close()
		}
	}
}

// removeOld unlinks old snapshots and returns their open files.
func (s *Store) removeOld() (files []vfs.File) {
	s.mu.Lock()
	defer s.mu.Unlock()
	usable := 0
	for _, n := range s.newestFirstLocked() {
		switch {
		case usable < Retained:
			if s.files[n].good {
				usable++
			}
		case errors.Is(s.readHeaderLocked(n), ErrNewerFormat): // a file in a newer format is never removed
		case s.files[n].readers.Load() > 0 || s.files[n].verifying: // the file is being read, so a later Commit removes it
		default:
			if f := s.removeLocked(n); f != nil {
				files = append(files, f)
			}
		}
	}
	return files
}

// readHeaderLocked fills in a file's info from its header, once. It fails if the file is known to be unusable.
func (s *Store) readHeaderLocked(n name) error {
	k := s.files[n]
	if isFinal(k.err) || k.lost {
		return k.err
	}
	if k.info.ID != "" {
		return nil
	}
	r, err := s.open(n)
	if err != nil {
		return err
	}
	k.info = Info{ID: n.String(), Meta: r.meta, Bytes: r.size}
	return r.Close()
}
