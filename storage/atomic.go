package storage

import (
	"errors"
	"io"
	"io/fs"
	"math"
	"os"
	"path/filepath"

	"github.com/millrace-io/millrace/storage/vfs"
)

const tempSuffix = ".tmp"

// WriteAtomic atomically replaces a small file in the directory. After an error or a crash, the file has either the old or the new
// content. On success, the new content is durable.
func (d *DataDir) WriteAtomic(name string, b []byte) error { return WriteAtomic(d.fs, d.dir, name, b) }

// WriteAtomic is like DataDir.WriteAtomic, for a directory that is still being created.
func WriteAtomic(fsys vfs.FS, dir, name string, b []byte) error {
	if err := replaceFile(fsys, dir, name, b); err != nil {
		return err
	}
	if err := fsys.SyncDir(dir); err != nil {
		return writeError(dir, err)
	}
	return nil
}

// File is a small, optional file in a data directory.
type File struct {
	dir  *DataDir
	name string
}

// File returns the file with that name, which need not exist.
func (d *DataDir) File(name string) File { return File{d, name} }

// Read returns the content, or nil if the file does not exist.
func (f File) Read() ([]byte, error) {
	file, err := f.dir.fs.OpenFile(filepath.Join(f.dir.dir, f.name), os.O_RDONLY, 0)
	if err != nil {
		return nil, ignoreMissing(err)
	}
	defer file.Close()
	return io.ReadAll(io.NewSectionReader(file, 0, math.MaxInt64))
}

// Write replaces the content, like DataDir.WriteAtomic.
func (f File) Write(b []byte) error { return f.dir.WriteAtomic(f.name, b) }

// Remove deletes the file durably, if it exists.
func (f File) Remove() error {
	if err := ignoreMissing(f.dir.fs.Remove(filepath.Join(f.dir.dir, f.name))); err != nil {
		return err
	}
	return f.dir.fs.SyncDir(f.dir.dir)
}

// replaceFile writes a temporary file and renames it to name. The caller must sync the directory.
func replaceFile(fsys vfs.FS, dir, name string, b []byte) error {
	temp := filepath.Join(dir, name+tempSuffix)
	if err := writeFile(fsys, temp, b); err != nil {
		return writeError(dir, errors.Join(err, ignoreMissing(fsys.Remove(temp))))
	}
	if err := fsys.Rename(temp, filepath.Join(dir, name)); err != nil {
		return writeError(dir, err)
	}
	return nil
}

func writeFile(fsys vfs.FS, path string, b []byte) error {
	f, err := fsys.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_, err = f.WriteAt(b, 0)
	if err == nil {
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}

func ignoreMissing(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}
