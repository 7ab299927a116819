package history

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/millrace-io/millrace/storage/vfs"
)

// journal is a sequence of frames in a few rotating files. Frames are appended to the newest file, and the oldest file is removed.
type journal struct {
	fs   vfs.FS
	dir  string
	name string

	files    int   // maximum number of files
	perFile  int   // maximum frames per file
	maxBytes int64 // maximum size of a file

	first, last int   // file numbers; last is 0 if there are no files
	frames      int   // number of frames in the last file
	size        int64 // size of the last file
}

// open finds the files.
func (j *journal) open() {
	names, _ := j.fs.ReadDir(j.dir) // a missing directory means an empty history
	for _, name := range names {
		digits, ok := strings.CutPrefix(name, j.name+"-")
		if n, err := strconv.Atoi(digits); ok && err == nil && n > 0 && j.path(n) == filepath.Join(j.dir, name) {
			if j.first == 0 || n < j.first {
				j.first = n
			}
			j.last = max(j.last, n)
		}
	}
	if j.last > 0 {
		b := j.read(j.last)
		j.size = int64(len(b))
		eachFrame(b, func([]byte, bool) { j.frames++ })
	}
}

func (j *journal) path(n int) string {
	return filepath.Join(j.dir, fmt.Sprintf("%s-%06d", j.name, n))
}

// isFull reports whether the next frame begins a new file.
func (j *journal) isFull() bool { return j.last == 0 || j.frames >= j.perFile || j.size >= j.maxBytes }

// append adds a frame. After an error the journal is unchanged, except that its oldest file may have been removed. The next append
// overwrites a partial write.
func (j *journal) append(payload []byte) error {
	if j.isFull() {
		return j.begin(payload)
	}
	b := appendFrame(nil, payload)
	err := j.write(j.last, os.O_RDWR, b, j.size)
	switch {
	case errors.Is(err, os.ErrNotExist):
		j.frames = j.perFile // the file was removed externally
	case err == nil:
		j.frames, j.size = j.frames+1, j.size+int64(len(b))
	}
	return err
}

// begin adds a file with one frame.
func (j *journal) begin(payload []byte) error {
	if err := j.fs.MkdirAll(j.dir, 0o700); err != nil {
		return err
	}
	if err := j.removeOldest(); err != nil {
		return err
	}
	b := appendFrame(nil, payload)
	err := j.write(j.last+1, os.O_RDWR|os.O_CREATE|os.O_TRUNC, b, 0)
	if err == nil {
		j.first, j.last, j.frames, j.size = max(j.first, 1), j.last+1, 1, int64(len(b))
	}
	return err
}

func (j *journal) write(n, flags int, b []byte, at int64) error {
	f, err := j.fs.OpenFile(j.path(n), flags, 0o600)
	if err != nil {
		return err
	}
	_, err = f.WriteAt(b, at)
	return errors.Join(err, f.Close())
}

// removeOldest removes the oldest files until one more file can be added.
func (j *journal) removeOldest() error {
	for ; j.last > 0 && j.last-j.first+1 >= j.files; j.first++ {
		if err := j.fs.Remove(j.path(j.first)); err != nil && !errors.Is(err, os.ErrNotExist) {
			return err
		}
	}
	return nil
}

// read returns the readable part of file n.
func (j *journal) read(n int) []byte {
	f, err := j.fs.OpenFile(j.path(n), os.O_RDONLY, 0)
	if err != nil {
		return nil
	}
	defer f.Close()
	size, err := f.Size()
	if err != nil {
		return nil
	}
	b := make([]byte, min(size, 2*j.maxBytes))
	got, _ := f.ReadAt(b, 0) // the frames before a read error are still valid
	return b[:got]
}

// each calls fn for each frame, oldest first, starting with file from. follows is false for the first frame of a file, and for a frame
// that comes after a gap.
func (j *journal) each(from int, fn func(payload []byte, follows bool)) {
	for n := max(from, j.first, 1); n <= j.last; n++ {
		eachFrame(j.read(n), fn)
	}
}
