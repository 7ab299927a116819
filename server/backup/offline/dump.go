package offline

import (
	"fmt"
	"io"
	"path/filepath"

	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/storage"
	"github.com/millrace-io/millrace/storage/log"
	"github.com/millrace-io/millrace/storage/vfs"
)

// DumpOptions select the entries that DumpLog prints.
type DumpOptions struct {
	Group    int64  // number of the Raft group, -1 for all
	From, To uint64 // indexes of log entries, both inclusive
}

// DumpLog writes the commands in the log of a data directory as text, in on-disk order. It does not modify the directory.
func DumpLog(dir string, o DumpOptions, w io.Writer) error {
	skipped := skippedIn(dir)
	return eachInLog(dir, func(dataDir *storage.DataDir, group log.GroupID, e replication.LogEntry) error {
		if o.Group >= 0 && int64(group) != o.Group || e.Index < o.From || e.Index > o.To {
			return nil
		}
		if o.Group < 0 && dataDir.Node().Partitions > 1 {
			fmt.Fprintf(w, "group %s, ", group)
		}
		return replication.DumpEntry(w, e, skipped[group])
	})
}

// skippedIn returns the discarded ranges of each group's log. It leaves errors to the dump, which
// first prints what is readable.
func skippedIn(dir string) map[log.GroupID]replication.Skipped {
	skipped := map[log.GroupID]replication.Skipped{}
	_ = eachInLog(dir, func(_ *storage.DataDir, group log.GroupID, e replication.LogEntry) error {
		skipped[group] = skipped[group].With(e)
		return nil
	})
	return skipped
}

// eachInLog visits the log entries of a data directory in on-disk order.
func eachInLog(dir string, visit func(*storage.DataDir, log.GroupID, replication.LogEntry) error) error {
	dataDir, err := openReadOnly(dir)
	if err != nil {
		return err
	}
	defer dataDir.Close()
	_, err = log.Inspect(vfs.OS(), filepath.Join(dir, storage.LogDirName), func(f log.Frame) error {
		for i := range f.Entries {
			e := &f.Entries[i]
			if err := visit(dataDir, f.Group, replication.LogEntry{Index: e.Index, Term: e.Term, Type: e.Type, Data: e.Data}); err != nil {
				return err
			}
		}
		return nil
	})
	return err
}
