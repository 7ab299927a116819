package storage

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/millrace-io/millrace/storage/vfs"
)

// LogDirName is the name of the log's subdirectory in the data directory.
const LogDirName = "log"

const lockFile = "LOCK"

// Options configure a new data directory. They are ignored for an existing one.
type Options struct {
	// Identity generates the IDs of a new node. It is called once, under the lock, and only for a new directory. Neither ID may be
	// empty.
	Identity func() (nodeID, clusterID string, err error)
	// Now is the creation time of a new directory.
	Now time.Time
	// Partitions is the number of partitions in a new directory. 0 means one.
	Partitions int
	// Rules020 makes FromBefore030 true for a new directory, whose node joins nodes with such directories.
	Rules020 bool
}

// DataDir is an open data directory. It stays locked until Close is called or the process exits.
type DataDir struct {
	fs   vfs.FS
	dir  string
	node Node

	created bool
	running bool
	nodeErr error

	lock      io.Closer // nil if OpenReadOnly found no LOCK file, or if a server holds the lock
	closeOnce sync.Once
}

// Open locks dir and reads the node's identity. A missing or empty directory is initialized as a new node. All errors are of type
// *DirError.
func Open(fsys vfs.FS, dir string, o Options) (*DataDir, error) {
	if _, err := fsys.Stat(filepath.Join(dir, nodeFile)); err != nil { // the directory must be durable before node.json is written
		if err := vfs.MakeFolder(fsys, dir); err != nil {
			return nil, writeError(dir, err)
		}
	}
	lock, err := fsys.Lock(filepath.Join(dir, lockFile))
	if errors.Is(err, vfs.ErrLocked) {
		return nil, &DirError{Dir: dir, Kind: ErrInUse, Advice: adviceInUse}
	}
	if err != nil {
		return nil, writeError(dir, err)
	}
	f := &DataDir{fs: fsys, dir: dir, lock: lock}
	err = checkRejected(fsys, dir)
	if err == nil {
		err = f.identify(o)
	}
	if err != nil {
		lock.Close()
		return nil, err
	}
	return f, nil
}

// identify reads node.json, or writes it in a new directory, and makes it durable.
func (d *DataDir) identify(o Options) error {
	node, err := readNode(d.fs, d.dir)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		if err := d.create(o); err != nil {
			return err
		}
	case err != nil:
		return err
	default:
		d.node = node
		if err := probe(d.fs, d.dir); err != nil {
			return err
		}
	}
	// The sync is needed even if the file already existed: a process killed between rename and sync leaves a directory entry that is
	// only in the page cache.
	if err := d.fs.SyncDir(d.dir); err != nil {
		return writeError(d.dir, err)
	}
	return nil
}

func (d *DataDir) create(o Options) error {
	for _, name := range []string{"log", "snapshots", "segments"} {
		if _, err := d.fs.Stat(filepath.Join(d.dir, name)); err == nil {
			return damaged(d.dir, "%s exists but %s is missing", name, nodeFile)
		}
	}
	id, cluster, err := o.Identity()
	if err != nil {
		return &DirError{Dir: d.dir, Cause: fmt.Errorf("generate IDs: %w", err)}
	}
	if o.Rules020 { // before node.json, so that no crash leaves a node without the file
		if err := d.WriteAtomic(rules020File, nil); err != nil {
			return err
		}
	}
	d.node = Node{ID: id, ClusterID: cluster, Created: o.Now.UTC().Truncate(time.Second), Partitions: max(o.Partitions, 1)}
	d.created = true
	return writeNode(d.fs, d.dir, d.node)
}

// probe creates and removes a file, so that an unwritable directory fails at startup rather than at a later append. It uses the
// temporary name of node.json, so the next start overwrites a file left by a crash.
func probe(fsys vfs.FS, dir string) error {
	path := filepath.Join(dir, nodeTemp)
	f, err := fsys.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return writeError(dir, err)
	}
	if err := errors.Join(f.Close(), fsys.Remove(path)); err != nil {
		return writeError(dir, err)
	}
	return nil
}

// FS returns the directory's file system.
func (d *DataDir) FS() vfs.FS { return d.fs }

// Dir returns the directory's path, as passed to Open.
func (d *DataDir) Dir() string { return d.dir }

// LogDir returns the path of the directory that storage/log uses.
func (d *DataDir) LogDir() string { return filepath.Join(d.dir, "log") }

// Node returns the node's identity.
func (d *DataDir) Node() Node { return d.node }

// Created reports whether Open initialized the directory as a new node.
func (d *DataDir) Created() bool { return d.created }

// Close releases the lock. The directory must not be used afterwards.
func (d *DataDir) Close() error {
	err := ErrClosed
	d.closeOnce.Do(func() {
		err = nil
		if d.lock != nil {
			err = d.lock.Close()
		}
	})
	return err
}
