package offline

import (
	"errors"
	"fmt"
	iofs "io/fs"
	"path/filepath"
	"slices"
	"time"

	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/replication/raftstore"
	"github.com/millrace-io/millrace/server/partitions/fsm"
	"github.com/millrace-io/millrace/server/partitions/tiered"
	"github.com/millrace-io/millrace/storage"
	"github.com/millrace-io/millrace/storage/snapshot"
	"github.com/millrace-io/millrace/storage/vfs"
)

// newDir is the data directory for the first node of a new cluster, while it is being seeded with existing partition states.
type newDir struct {
	*storage.DataDir
	node  uint64
	packs *tiered.Import
}

// createDir creates the data directory dir, and calls fill to seed its partitions. dir must be absent or empty.
// After an error, or a crash before completion, dir does not exist, unless it is a mount point.
func createDir(fs vfs.FS, dir string, partitions int, fill func(*newDir) error) error {
	dir = filepath.Clean(dir)
	if err := checkEmpty(fs, dir); err != nil {
		return err
	}
	if err := fs.Remove(dir); err != nil && !errors.Is(err, iofs.ErrNotExist) {
		return createInPlace(fs, dir, func(part string) error { return fillDir(fs, part, partitions, fill) })
	}
	part := dir + ".part"
	if err := removeUnfinished(fs, part); err != nil {
		return err
	}
	err := fillDir(fs, part, partitions, fill)
	if err == nil {
		err = fs.Rename(part, dir)
	}
	if err != nil {
		return errors.Join(err, removeAll(fs, part))
	}
	return fs.SyncDir(filepath.Dir(dir))
}

// CheckNew returns the error that Restore would return for a non-empty directory.
func CheckNew(dir string) error { return checkEmpty(vfs.OS(), filepath.Clean(dir)) }

// checkEmpty returns an error if dir has files, other than those of the file system or of an interrupted attempt.
func checkEmpty(fs vfs.FS, dir string) error {
	names, err := fs.ReadDir(dir)
	if errors.Is(err, iofs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("%w: specify a new directory", err)
	}
	interrupted := slices.Contains(names, inPlaceName)
	for _, name := range names {
		isLeftover := interrupted && slices.Contains(inPlaceLeftovers, name)
		if !isLeftover && name != lockName && name != "lost+found" {
			return fmt.Errorf("%s is not empty: specify a new directory", dir)
		}
	}
	return nil
}

func fillDir(fs vfs.FS, dir string, partitions int, fill func(*newDir) error) (err error) {
	dataDir, err := storage.Open(fs, dir, storage.Options{Identity: storage.NewIdentity, Now: time.Now(), Partitions: partitions})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, dataDir.Close()) }()
	node, err := dataDir.Node().Number()
	if err != nil {
		return err
	}
	// The log is empty until the first start. Without the log directory, check would report the log as lost.
	if err := errors.Join(fs.MkdirAll(filepath.Join(dir, storage.LogDirName), 0o700), fs.SyncDir(dir)); err != nil {
		return err
	}
	into, err := tiered.Open(fs, dir, silent)
	if err != nil {
		return err
	}
	f := &newDir{dataDir, node, tiered.NewImport(into)}
	defer func() { err = errors.Join(err, f.packs.Close()) }()
	return fill(f)
}

// seed creates a partition's initial snapshot from the sections that write produces. index is the snapshot's last log index. seed
// reads the snapshot back and returns its state, so that a new directory never holds an unreadable snapshot.
func (d *newDir) seed(partition int, index uint64, write func(replication.SectionWriter) error) (*keyspace.State, error) {
	store, err := snapshot.OpenUnthrottled(d.FS(), d.Dir(), uint32(raftstore.GroupOf(replication.PartitionID(partition))))
	if err != nil {
		return nil, err
	}
	if err := replication.Seed(raftstore.NewSnapshots(store, nil), d.node, index, write); err != nil {
		return nil, err
	}
	written, err := store.Open(store.Newest())
	if err != nil {
		return nil, err
	}
	defer written.Close()
	return fsm.StateIn(written)
}

// removeUnfinished removes what a killed attempt has left at a path, but nothing else of that name.
func removeUnfinished(fs vfs.FS, path string) error {
	names, err := fs.ReadDir(path)
	if errors.Is(err, iofs.ErrNotExist) {
		return nil
	}
	segments, _ := fs.ReadDir(filepath.Join(path, storage.LogDirName)) // there are none until the first start
	if err != nil || len(segments) > 0 || len(names) > 0 && !slices.Contains(names, lockName) {
		return fmt.Errorf("%s is needed as a temporary directory, but already exists: rename it, or specify another directory", path)
	}
	return removeAll(fs, path)
}

// removeAll removes a file or a directory tree, if it exists.
func removeAll(fs vfs.FS, path string) error {
	st, err := fs.Stat(path)
	if errors.Is(err, iofs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	if st.IsDir() {
		names, err := fs.ReadDir(path)
		if err != nil {
			return err
		}
		for _, name := range slices.Backward(names) { // LOCK is last, so that removeUnfinished recognizes a remainder
			if err := removeAll(fs, filepath.Join(path, name)); err != nil {
				return err
			}
		}
	}
	return fs.Remove(path)
}
