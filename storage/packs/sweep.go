package packs

import (
	"cmp"
	"context"
	"errors"
	"os"
	"slices"
	"syscall"
	"weak"

	"github.com/millrace-io/millrace/storage/steps"
	"github.com/millrace-io/millrace/storage/vfs"
)

// Sweep garbage-collects packs: it drops those that are not in referenced, except for those that the function young protects by
// returning true. It then removes the files that have no live packs left, and returns their number.
func (s *Store) Sweep(referenced [][]*Record, young func(Key) bool) (removed int, err error) {
	if s.readOnly {
		return 0, ErrReadOnly
	}
	s.mu.Lock()
	s.markLocked(referenced)
	for k, r := range s.records {
		if r.lastReferenced != s.sweeps && !young(k) {
			if at := r.at.Load(); at != nil {
				at.file.live -= at.bytes()
			} else {
				s.missing--
			}
			s.size -= r.size
			delete(s.records, k)
		}
	}
	s.mu.Unlock()
	return s.removeEmpty()
}

// markLocked begins a sweep.
func (s *Store) markLocked(referenced [][]*Record) {
	s.sweeps++
	for _, list := range referenced {
		for _, r := range list {
			r.lastReferenced = s.sweeps
		}
	}
}

// Evict removes the files that Sweep would, but only if they have at least that many bytes. It frees
// their space at once, so their packs become missing for any state that still references them.
func (s *Store) Evict(referenced [][]*Record, young func(Key) bool, bytes int64) error {
	numbers := s.detach(referenced, young, bytes)
	_, err := s.removeEmpty()
	for _, number := range numbers {
		s.free(number)
	}
	return err
}

// detach marks the packs of the files for Evict as missing, and returns the numbers of those files.
func (s *Store) detach(referenced [][]*Record, young func(Key) bool, bytes int64) (numbers []uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.markLocked(referenced)
	needed := map[uint64]bool{}
	for k, r := range s.records {
		if r.lastReferenced == s.sweeps || young(k) {
			needed[r.FileOf()] = true
		}
	}
	for number, f := range s.files {
		if !needed[number] {
			numbers = append(numbers, number)
			bytes -= f.size
		}
	}
	if bytes > 0 {
		return nil
	}
	for _, r := range s.records {
		if at := r.at.Load(); at != nil && !needed[at.file.number] {
			at.file.live -= at.bytes()
			r.at.Store(nil)
			s.missing++
		}
	}
	return numbers
}

// removeEmpty removes the files that have no live packs.
func (s *Store) removeEmpty() (removed int, err error) {
	s.changing.Lock()
	defer s.changing.Unlock()
	s.mu.Lock()
	var empty []*file
	for _, f := range s.files {
		if f.live == 0 && (f.tableErr == nil || f.condemned && s.missing == 0) {
			empty = append(empty, f)
		}
	}
	s.mu.Unlock()
	for _, f := range empty {
		if err := s.remove(f); err != nil {
			return removed, err
		}
		removed++
	}
	if removed > 0 {
		err = s.fs.SyncDir(s.dir)
	}
	return removed, err
}

// removal is an unlinked file that may still be read.
type removal struct {
	f  vfs.File
	of weak.Pointer[file]
}

// remove unlinks a file. Views and backups may still read it, so its blocks are freed by FreeUnreachable, once the garbage
// collector has found it unreachable.
func (s *Store) remove(f *file) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	s.open.drop(f)
	open, err := s.fs.OpenFile(f.path, os.O_RDWR, 0)
	switch {
	case err == nil:
		if err = s.fs.Remove(f.path); err != nil {
			return errors.Join(err, open.Close())
		}
	case errors.Is(err, syscall.EIO): // no view can read it
		if err := s.fs.Remove(f.path); err != nil {
			return err
		}
	case !errors.Is(err, os.ErrNotExist):
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.files, f.number)
	if err == nil {
		f.removed = open
		s.removals[f.number] = removal{open, weak.Make(f)}
		s.unlinked++
	}
	return nil
}

// Unlinked returns how many files were unlinked so far, and how many of them are not freed yet.
func (s *Store) Unlinked() (total uint64, left int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.unlinked, len(s.removals)
}

// FreeUnreachable frees the unlinked files that nothing can read any more, until ctx ends. It returns their number.
func (s *Store) FreeUnreachable(ctx context.Context) (freed int) {
	s.mu.Lock()
	var numbers []uint64
	for number, r := range s.removals {
		if r.of.Value() == nil {
			numbers = append(numbers, number)
		}
	}
	s.mu.Unlock()
	for ; freed < len(numbers) && ctx.Err() == nil; freed++ {
		s.free(numbers[freed])
	}
	return freed
}

func (s *Store) free(number uint64) {
	s.mu.Lock()
	r, ok := s.removals[number]
	delete(s.removals, number)
	s.mu.Unlock()
	if ok {
		_ = steps.Free(r.f, s.pacer) // on error, the system frees the remaining blocks when the process exits
	}
}

// Close closes the files. The records of unlinked ones become unreadable.
func (s *Store) Close() (err error) {
	s.KeepOpen(0)
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range s.removals {
		err = errors.Join(err, r.f.Close())
	}
	clear(s.removals)
	return err
}

// Compact copies the live packs of files that are corrupt (see Condemn) or have more than the given share of garbage into one new
// file of about maxBytes at most, and removes the old files. It skips files with unreadable packs. It returns the number of files
// removed; 0 means that there is nothing left to do.
func (s *Store) Compact(pace Pace, garbage float64, maxBytes int64) (removed int, err error) {
	return s.compact(pace, maxBytes, func(f *file) bool { return f.sparse(garbage) })
}

func (s *Store) compact(pace Pace, maxBytes int64, wanted func(*file) bool) (removed int, err error) {
	s.copying.Lock()
	defer s.copying.Unlock()
	var w *Writer
	var copied []*Record
	for _, records := range s.recordsOf(func(f *file) bool { return wanted(f) && f.live <= maxBytes }) {
		if w != nil && w.out.Size()+bytesOf(records) > maxBytes {
			break
		}
		copies, err := copiesOf(records)
		if err != nil {
			continue // the next read of these packs returns the error, and Verify finds it
		}
		if w == nil {
			if w, err = s.Create(pace); err != nil {
				return 0, err
			}
		}
		for _, c := range copies {
			if err := w.AddCopy(c); err != nil {
				return 0, errors.Join(err, w.Abort())
			}
		}
		copied = append(copied, records...)
		if w.Full() {
			break
		}
	}
	if w == nil {
		return 0, nil
	}
	f, err := w.publish()
	if err != nil {
		return 0, errors.Join(err, w.Abort())
	}
	s.move(copied, f, w.rows)
	return s.removeEmpty()
}

// sparse reports whether Compact should copy the file.
func (f *file) sparse(garbage float64) bool {
	return f.condemned || f.tableErr == nil && float64(f.live) < (1-garbage)*float64(f.size-maxOverhead)
}

// bytesOf returns the space that records occupy in their files.
func bytesOf(records []*Record) (bytes int64) {
	for _, r := range records {
		if at := r.at.Load(); at != nil {
			bytes += at.bytes()
		}
	}
	return bytes
}

// recordsOf returns the live records of each non-empty file for which wanted is true, in file order.
func (s *Store) recordsOf(wanted func(*file) bool) (files [][]*Record) {
	s.mu.Lock()
	defer s.mu.Unlock()
	of := map[*file][]*Record{}
	for _, f := range s.files {
		if f.live > 0 && wanted(f) {
			of[f] = nil
		}
	}
	if len(of) == 0 {
		return nil
	}
	for _, r := range s.records {
		if at := r.at.Load(); at != nil {
			if records, is := of[at.file]; is {
				of[at.file] = append(records, r)
			}
		}
	}
	for _, records := range of {
		slices.SortFunc(records, func(a, b *Record) int { return cmp.Compare(a.at.Load().offset, b.at.Load().offset) })
		files = append(files, records)
	}
	slices.SortFunc(files, func(a, b []*Record) int { return cmp.Compare(a[0].FileOf(), b[0].FileOf()) })
	return files
}

func copiesOf(records []*Record) (copies []Copy, err error) {
	copies = make([]Copy, len(records))
	for i := 0; i < len(records) && err == nil; i++ {
		copies[i], err = records[i].Copy()
	}
	return copies, err
}

// move points records at the file to which they were copied, unless Sweep or Evict has dropped them in the meantime.
func (s *Store) move(records []*Record, to *file, rows []row) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.files[to.number] = to
	for i, r := range records {
		to.stored += rows[i].bytes()
		if s.records[r.key] == r && r.at.Load() != nil {
			old := r.at.Swap(&location{file: to, extent: rows[i].extent})
			old.file.live -= old.bytes()
			to.live += rows[i].bytes()
		}
	}
}
