package store

import (
	"bufio"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/millrace-io/millrace/storage/vfs"
)

const (
	// part is the name suffix of a file that is being written.
	part = ".part"
	// syncChunk is the number of bytes per sync. One large sync at the end would stall the log on the same disk.
	syncChunk = 128 << 10
)

// dirStore is a directory that several writers may share. Each writes under its own temporary name until the file is complete.
type dirStore struct {
	Options
	location, dir string      // dir is location, or its subdirectory Below
	preparing     sync.Mutex  // keeps one write's cleanup from removing the temporary file of another
	prepared      atomic.Bool // dir exists, and this writer's leftover temporary files were removed
}

func (s *dirStore) Write(ctx context.Context, name string, from io.Reader) (bytes int64, err error) {
	if err := s.prepare(); err != nil {
		return 0, err
	}
	path := filepath.Join(s.dir, name)
	// A call that was abandoned while the disk hung may resume at any time. A random name keeps that call from touching this file.
	written := path + "." + strings.ToLower(rand.Text()[:8]) + s.tempSuffix()
	bytes, err = s.fill(ctx, written, from)
	if err == nil {
		err = s.publish(written, path)
	}
	if err != nil {
		s.prepared.Store(errors.Is(err, fs.ErrExist))
		if left := s.FS.Remove(written); !errors.Is(left, fs.ErrNotExist) {
			err = errors.Join(err, left)
		}
		return 0, err
	}
	return bytes, nil
}

// prepare creates the directory and removes leftovers. The directory may hold very many files, so this is not repeated for each write.
func (s *dirStore) prepare() error {
	s.preparing.Lock()
	defer s.preparing.Unlock()
	if s.prepared.Load() {
		return nil
	}
	if s.Below != "" {
		if _, err := s.FS.Stat(s.location); err != nil { // never create the location itself: its disk may not be mounted
			return err
		}
		if err := errors.Join(s.FS.MkdirAll(s.dir, 0o700), s.FS.SyncDir(s.location)); err != nil {
			return err
		}
	}
	err := s.removeParts()
	s.prepared.Store(err == nil)
	return err
}

func (s *dirStore) tempSuffix() string { return "." + s.Writer + part }

// removeParts removes the temporary files that this writer left when its process was killed.
func (s *dirStore) removeParts() error {
	names, err := s.FS.ReadDir(s.dir)
	if err != nil {
		return err
	}
	for _, name := range names {
		if strings.HasSuffix(name, s.tempSuffix()) {
			err = errors.Join(err, s.FS.Remove(filepath.Join(s.dir, name)))
		}
	}
	return err
}

func (s *dirStore) fill(ctx context.Context, path string, from io.Reader) (bytes int64, err error) {
	file, err := s.FS.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	buffered := bufio.NewWriterSize(&syncWriter{file: file, watchdog: watchdogOf(ctx)}, syncChunk)
	if bytes, err = io.Copy(buffered, from); err != nil {
		return 0, err
	}
	return bytes, buffered.Flush()
}

// publish gives a complete file its final name.
func (s *dirStore) publish(written, path string) error {
	err := vfs.Publish(s.FS, written, path)
	if errors.Is(err, errors.ErrUnsupported) {
		err = s.rename(written, path)
	}
	if err != nil {
		return err
	}
	err = s.FS.SyncDir(s.dir)
	if err != nil && !s.Strict {
		err = errors.Join(err, s.FS.Remove(path))
	}
	return err
}

// rename is the fallback for file systems without hard links. If two writers race, the later file wins, and it is complete too.
func (s *dirStore) rename(written, path string) error {
	if s.Strict {
		return fmt.Errorf("%s: %w: its file system has no hard links", s.location, ErrOverwrites)
	}
	if _, err := s.FS.Stat(path); err == nil {
		return &fs.PathError{Op: "write", Path: path, Err: fs.ErrExist}
	}
	return s.FS.Rename(written, path)
}

// syncWriter writes a file sequentially, and syncs every write.
type syncWriter struct {
	file vfs.File
	at   int64
	*watchdog
}

func (s *syncWriter) Write(b []byte) (int, error) {
	n, err := s.file.WriteSync(b, s.at)
	s.at += int64(n)
	s.reset()
	return n, err
}

func (s *dirStore) List(ctx context.Context, after string) (files []File, err error) {
	names, err := s.FS.ReadDir(s.dir)
	if errors.Is(err, fs.ErrNotExist) && s.Below != "" {
		_, err = s.FS.Stat(s.location)
	}
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		if name <= after {
			continue
		}
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		watchdogOf(ctx).reset()
		info, err := s.FS.Stat(filepath.Join(s.dir, name))
		if errors.Is(err, fs.ErrNotExist) {
			continue // removed concurrently by another node
		}
		if err != nil {
			return nil, err
		}
		if !info.IsDir() && !strings.HasSuffix(name, part) {
			files = append(files, File{Name: name, Bytes: info.Size(), Written: info.ModTime()})
		}
	}
	return files, nil
}

func (s *dirStore) Open(_ context.Context, name string) (Reader, error) {
	file, err := s.FS.OpenFile(filepath.Join(s.dir, name), os.O_RDONLY, 0)
	if err != nil {
		return nil, err
	}
	size, err := file.Size()
	if err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return struct {
		*io.SectionReader
		io.Closer
	}{io.NewSectionReader(file, 0, size), file}, nil
}

func (s *dirStore) Remove(_ context.Context, name string) error {
	if err := s.FS.Remove(filepath.Join(s.dir, name)); err != nil {
		return err
	}
	return s.FS.SyncDir(s.dir)
}
