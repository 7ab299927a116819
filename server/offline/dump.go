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

// DumpOptions choose what DumpLog shows.
type DumpOptions struct {
	Group    int64  // number of the Raft group, -1 for all
	From, To uint64 // indexes of log entries, both inclusive
}

// DumpLog writes the commands in the log of a data folder as text, in the order in which they are
// on disk. It changes nothing in the folder.
func DumpLog(dir string, o DumpOptions, w io.Writer) error {
	return eachInLog(dir, func(folder *storage.Folder, group log.GroupID, e replication.LogEntry) error {
		if o.Group >= 0 && int64(group) != o.Group || e.Index < o.From || e.Index > o.To {
			return nil
		}
		if o.Group < 0 && folder.Node().Partitions > 1 {
			fmt.Fprintf(w, "group %s, ", group)
		}
		return replication.DumpEntry(w, e)
	})
}

// eachInLog visits the entries in the log of a data folder, in the order in which they are on disk.
func eachInLog(dir string, visit func(*storage.Folder, log.GroupID, replication.LogEntry) error) error {
	folder, err := openReadOnly(dir)
	if err != nil {
		return err
	}
	defer folder.Close()
	_, err = log.Inspect(vfs.OS(), filepath.Join(dir, storage.LogFolder), func(f log.Frame) error {
		for i := range f.Entries {
			e := &f.Entries[i]
			if err := visit(folder, f.Group, replication.LogEntry{Index: e.Index, Term: e.Term, Type: e.Type, Data: e.Data}); err != nil {
				return err
			}
		}
		return nil
	})
	return err
}
