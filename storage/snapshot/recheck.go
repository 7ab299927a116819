package snapshot

import (
	"context"
	"errors"
	"io/fs"
	"syscall"
	"time"

	"github.com/millrace-io/millrace/storage/vfs"
)

// A file that was verified can still be deleted or damaged from outside the process. It is then
// lost: Damaged reports it in place of List, until newer snapshots displace it.

// CheckFiles verifies the usable snapshots whose files have disappeared, were modified, or were sent
// to another node, and returns the error of each damaged one. It reads no other file.
func (s *Store) CheckFiles(ctx context.Context) (lost []error) {
	for _, one := range s.usable() {
		stat, err := s.fs.Stat(s.path(one.name, fileSuffix))
		changed := err == nil && (stat.Size() != one.bytes || !stat.ModTime().Equal(one.modified))
		if one.state.sent.Swap(false) || changed || errors.Is(err, fs.ErrNotExist) {
			lost = append(lost, s.recheck(ctx, one)...)
		}
	}
	return lost
}

// RecheckNewest verifies the newest usable snapshot again. If that is damaged, it continues with
// the next. It returns the error of each damaged one.
func (s *Store) RecheckNewest(ctx context.Context) (lost []error) {
	for _, one := range s.usable() {
		errs := s.recheck(ctx, one)
		if errs == nil {
			break
		}
		lost = append(lost, errs...)
	}
	return lost
}

// NeedsReplacement reports whether a lost snapshot has not yet been displaced by newer ones.
func (s *Store) NeedsReplacement() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	newer := 0
	for _, n := range s.newestFirstLocked() {
		switch k := s.files[n]; {
		case k.good:
			newer++
		case k.lost:
			return newer < Retained
		}
	}
	return false
}

// LostTerm returns the term of a lost snapshot whose last entry has this index. The log may lack
// that entry, and the snapshot that replaces the lost one needs its term.
func (s *Store) LostTerm(index uint64) (term uint64, known bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for n, k := range s.files {
		if k.lost && n.index == index {
			return n.term, true
		}
	}
	return 0, false
}

// DeleteLost deletes what is left of the lost snapshots. It is for a group that restarts from an
// earlier index, whose new snapshots would not displace them.
func (s *Store) DeleteLost() (err error) {
	var lost []name
	s.mu.Lock()
	for n, k := range s.files {
		if k.lost {
			lost = append(lost, n)
		}
	}
	s.mu.Unlock()
	for _, n := range lost {
		err = errors.Join(err, s.Delete(n.String()))
	}
	return err
}

type usableFile struct {
	name     name
	bytes    int64
	modified time.Time
	state    *fileState
}

// modTime returns a file's modification time. After an error it returns the zero time, so that
// CheckFiles verifies the file.
func (s *Store) modTime(path string) time.Time {
	stat, err := s.fs.Stat(path)
	if err != nil {
		return time.Time{}
	}
	return stat.ModTime()
}

// usable returns the files that were verified, newest first.
func (s *Store) usable() (files []usableFile) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, n := range s.newestFirstLocked() {
		if k := s.files[n]; k.good {
			files = append(files, usableFile{n, k.info.Bytes, k.modified, k})
		}
	}
	return files
}

// recheck reads a file, which stays usable meanwhile. If the file is lost, it returns one error.
func (s *Store) recheck(ctx context.Context, one usableFile) []error {
	r, err := s.open(one.name)
	if err == nil {
		err = r.scan.verify(ctx)
		_ = r.Close() // it was only read
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	k := s.files[one.name]
	if k == nil || !k.good { // the store has removed it, or a concurrent call has reported it
		return nil
	}
	if err == nil {
		k.modified = r.modified
	}
	if !showsLoss(err) {
		return nil
	}
	k.good, k.lost, k.err = false, true, err
	return []error{err}
}

// showsLoss reports whether the error of a read means that the next start could not use the file.
func showsLoss(err error) bool {
	unreadable := errors.As(err, new(syscall.Errno)) && !vfs.IsTransient(err)
	return unreadable || isFinal(err) || errors.Is(err, fs.ErrNotExist)
}
