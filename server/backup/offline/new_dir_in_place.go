package offline

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/millrace-io/millrace/storage"
	"github.com/millrace-io/millrace/storage/vfs"
)

const (
	lockName = "LOCK"
	nodeName = "node.json"
	// inPlaceName is the subdirectory in which createInPlace works.
	inPlaceName = "restore.part"
)

// inPlaceLeftovers is what an interrupted createInPlace can leave, in the order of removal.
var inPlaceLeftovers = []string{"snapshots", "segments", storage.LogDirName, inPlaceName}

// createInPlace creates a data directory in an empty directory that cannot be replaced, such as a mount point.
// Until it has finished, dir has a log but no node.json, so no node starts on it.
func createInPlace(fs vfs.FS, dir string, fill func(part string) error) (err error) {
	lock, err := fs.Lock(filepath.Join(dir, lockName))
	if err != nil {
		return fmt.Errorf("%w: specify a writable directory that no node uses", err)
	}
	defer func() { err = errors.Join(err, lock.Close()) }()
	if err := checkEmpty(fs, dir); err != nil { // a node may have used it before it was locked
		return err
	}
	if err := removeLeftovers(fs, dir); err != nil {
		return err
	}
	part := filepath.Join(dir, inPlaceName)
	for _, path := range []string{part, filepath.Join(dir, storage.LogDirName)} {
		if err := errors.Join(fs.MkdirAll(path, 0o700), fs.SyncDir(dir)); err != nil {
			return err
		}
	}
	if err := fill(part); err != nil {
		return errors.Join(err, removeLeftovers(fs, dir))
	}
	return moveUp(fs, part, dir)
}

func removeLeftovers(fs vfs.FS, dir string) error {
	for _, name := range inPlaceLeftovers {
		if err := errors.Join(removeAll(fs, filepath.Join(dir, name)), fs.SyncDir(dir)); err != nil {
			return err
		}
	}
	return nil
}

// moveUp moves a finished data directory from part to dir. node.json moves last.
func moveUp(fs vfs.FS, part, dir string) error {
	names, err := fs.ReadDir(part)
	if err != nil {
		return err
	}
	stays := func(name string) bool { return name == lockName || name == storage.LogDirName || name == nodeName }
	for _, name := range append(slices.DeleteFunc(names, stays), nodeName) {
		if err := fs.Rename(filepath.Join(part, name), filepath.Join(dir, name)); err != nil {
			return err
		}
		if err := errors.Join(fs.SyncDir(dir), fs.SyncDir(part)); err != nil {
			return err
		}
	}
	return removeAll(fs, part)
}
