package offline

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"strings"

	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/replication/raftstore"
	"github.com/millrace-io/millrace/server/backup"
	"github.com/millrace-io/millrace/server/partitions/tiered"
	"github.com/millrace-io/millrace/storage/packs"
	"github.com/millrace-io/millrace/storage/snapshot"
	"github.com/millrace-io/millrace/storage/vfs"
	"github.com/millrace-io/millrace/streams"
)

// silent discards log output. It is passed to tiered storage where the caller reports errors itself.
var silent = slog.New(slog.DiscardHandler)

// readStates is like readBackup, for callers that read stream entries. It keeps the packs in a temporary directory meanwhile. It calls
// finish when the whole backup has been verified, while the packs are still readable.
func readStates(from io.Reader, use func(*keyspace.State) error, finish func() error) (_ *BackupContent, err error) {
	head, from, err := backup.Peek(from)
	if err != nil {
		return nil, err
	}
	var temporary *tiered.Store
	if head.Packs {
		dir, err := os.MkdirTemp("", "millrace-")
		if err != nil {
			return nil, fmt.Errorf("create a temporary directory for the backup's cold entries (TMPDIR sets its location): %w", err)
		}
		defer os.RemoveAll(dir)
		if temporary, err = tiered.Open(vfs.OS(), dir, silent); err != nil {
			return nil, err
		}
	}
	into := tiered.NewImport(temporary)
	defer func() { err = errors.Join(err, into.Close()) }()
	content, err := readBackup(from, readOptions{packs: into, use: func(state *keyspace.State) (err error) {
		defer streams.Catch(&err)
		return use(state)
	}})
	if err != nil {
		return nil, err
	}
	return content, finish()
}

// FoundPacks describes the cold entries in the directory.
type FoundPacks struct {
	Files   int      `json:"files"`
	Bytes   int64    `json:"bytes"`
	Damage  []string `json:"damage"`  // one message per corruption, with its file and offset
	Missing []string `json:"missing"` // packs that a snapshot references but no file contains
	// Unnamed lists the pack files that no snapshot references. The node removes them unless the log needs them.
	Unnamed []string `json:"unnamed"`
}

func (p *FoundPacks) lines() string {
	var b strings.Builder
	if p.Files > 0 {
		fmt.Fprintf(&b, "pack files (cold entries): %d files, %d bytes, %d errors\n", p.Files, p.Bytes, len(p.Damage))
	}
	for _, text := range p.Damage {
		fmt.Fprintf(&b, "damaged pack file: %s\n", text)
	}
	for _, text := range p.Missing {
		fmt.Fprintf(&b, "missing: %s\n", text)
	}
	if n := len(p.Unnamed); n > 0 && len(p.Missing) == 0 { // a file that has lost all its packs looks unreferenced too
		fmt.Fprintf(&b, "not referenced by any snapshot (not an error): %s", p.Unnamed[0])
		if n > 1 {
			fmt.Fprintf(&b, ", and %d more", n-1)
		}
		b.WriteByte('\n')
	}
	return b.String()
}

// readPacks verifies the pack files, and checks that every pack referenced by a snapshot exists.
func (f *Findings) readPacks(dir string) error {
	s, err := tiered.OpenReadOnly(vfs.OS(), dir, silent)
	if err != nil {
		return err
	}
	defer s.Close()
	missing, named, err := f.findReferenced(dir, s)
	if err != nil {
		return err
	}
	errs := s.Verify(func(file packs.File) bool {
		f.Packs.Files, f.Packs.Bytes = f.Packs.Files+1, f.Packs.Bytes+file.Bytes
		if !named[file.Number] {
			f.Packs.Unnamed = append(f.Packs.Unnamed, file.Path)
		}
		return true
	})
	for _, packErr := range errs {
		f.Packs.Damage = append(f.Packs.Damage, packErr.Error())
	}
	err = tiered.DescribeMissing(missing)
	switch {
	case len(errs) == 0 && err == nil:
		return nil
	case err == nil:
		err = errs[0]
	case len(errs) > 0:
		err = fmt.Errorf("%w, and %w", errs[0], err)
	}
	return fmt.Errorf("%w. Put the files back if you can. Otherwise start the node, and run millrace drop-lost: it lists the entries that are "+
		"still lost, and offers to delete them. If the node does not start, restore a backup, or run millrace recover", err)
}

// findReferenced returns the packs that snapshots reference but no file contains, and the numbers of the files that contain the other
// referenced packs.
func (f *Findings) findReferenced(dir string, s *tiered.Store) (missing []keyspace.NewPack, files map[uint64]bool, err error) {
	files = map[uint64]bool{}
	reported := map[streams.PackNumber]bool{}
	for _, found := range f.Snapshots {
		named, err := packsIn(dir, found)
		if err != nil {
			return nil, nil, err
		}
		for _, p := range named {
			if file, ok := s.FileOf(p.Pack); ok {
				files[file] = true
			} else if !reported[p.Number()] {
				reported[p.Number()], missing = true, append(missing, p)
				f.Packs.Missing = append(f.Packs.Missing, fmt.Sprintf("pack %v of stream %.200q in database %d", p.Number(), topic.NameOf(p.Of.Name), p.Of.DB))
			}
		}
	}
	return missing, files, nil
}

func packsIn(dir string, found FoundSnapshot) ([]keyspace.NewPack, error) {
	if found.ID == "" || found.Group == uint32(raftstore.GroupOf(replication.Meta)) {
		return nil, nil
	}
	store, err := snapshot.OpenReadOnly(vfs.OS(), dir, found.Group)
	if err != nil {
		return nil, err
	}
	r, err := store.Open(found.ID)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	if _, err := replication.ReadHead(r); err != nil {
		return nil, err
	}
	return keyspace.NamedPacks(r)
}
