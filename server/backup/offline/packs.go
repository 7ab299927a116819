package offline

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"slices"
	"strings"
	"sync"

	"github.com/millrace-io/millrace/internal/state/blocking"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/replication/raftstore"
	"github.com/millrace-io/millrace/server/backup"
	"github.com/millrace-io/millrace/server/partitions/fsm"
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

// LostEntries is a range of stream entries that a recovery could not read.
type LostEntries struct {
	Database    int
	Stream      string
	First, Last streams.ID
	Entries     uint64
	Why         string
	// BeforeReplay is true if the log had to be replayed without these entries.
	BeforeReplay bool
}

// maxBlockingPacks limits how often a recovery starts over for a single pack.
const maxBlockingPacks = 8

// blockingPacks lists the damaged packs on which a replay has halted. Once full, it stands for all packs.
type blockingPacks []streams.PackNumber

func (b blockingPacks) has(n streams.PackNumber) bool {
	return len(b) >= maxBlockingPacks || slices.Contains(b, n)
}

func everyPack(streams.PackNumber) bool { return true }

// salvageMachine is a state machine that copies its packs to a new directory. It drops unreadable blocks
// only after the replay, so that commands that failed on a declared loss fail again. The exception is
// blocking packs.
type salvageMachine struct {
	fsm.Machine
	id       replication.PartitionID
	from     *tiered.Store
	to       *tiered.Import
	packing  sync.Locker // guards the field to, which all partitions share
	blocking blockingPacks
	lost     []LostEntries
	err      error // first error from writing packs created during replay
}

// Restore implements replication.StateMachine.
func (m *salvageMachine) Restore(r replication.SectionReader) error {
	if err := m.Machine.Restore(r); err != nil {
		return err
	}
	m.Batches.Reached(uint32(m.id), m.Commands.Ownership().Version)
	m.packing.Lock()
	defer m.packing.Unlock()
	state := m.Commands.State()
	_ = m.from.Adopt(state.TakePacks()) // packs without a file are detected by salvage
	var err error
	m.lost, err = salvage(state, m.to, m.blocking.has)
	for i := range m.lost {
		m.lost[i].BeforeReplay = true
	}
	return err
}

// Salvage implements replication.Salvager.
func (m *salvageMachine) Salvage() error {
	if m.err != nil {
		return m.err
	}
	m.packing.Lock()
	defer m.packing.Unlock()
	m.to.AtLevel(m.Commands.Level())
	lost, err := salvage(m.Commands.State(), m.to, everyPack)
	m.lost = append(m.lost, lost...)
	return err
}

// salvage copies the selected packs of a state, and drops their unreadable blocks from it.
func salvage(state *keyspace.State, to *tiered.Import, selected func(streams.PackNumber) bool) (lost []LostEntries, err error) {
	var previous keyspace.NewPack
	err = copyPacks(state.View(), to, selected, func(of keyspace.StreamName, h streams.Held, why error) error {
		s, _ := state.DB(of.DB).GetForWrite([]byte(of.Name), 0).StreamForWrite()
		defer state.End(0)
		if unpack(s.Stream, h.First) == nil { // the damage is in another block
			previous = keyspace.NewPack{}
			return nil
		}
		s.DropPack(h.First)
		if n := len(lost); n > 0 && previous == (keyspace.NewPack{Pack: h.Pack, Of: of}) { // another block of the same pack
			lost[n-1].Last = h.Last
			lost[n-1].Entries += h.Entries
			return nil
		}
		previous = keyspace.NewPack{Pack: h.Pack, Of: of}
		lost = append(lost, LostEntries{
			Database: of.DB, Stream: topic.NameOf(of.Name), First: h.First, Last: h.Last, Entries: h.Entries, Why: errors.Unwrap(why).Error(),
		})
		return nil
	})
	return lost, err
}

// unpack moves the block that begins at first into memory. After an error, the stream is unchanged.
func unpack(s *streams.Stream, first streams.ID) (err error) {
	defer streams.Catch(&err)
	s.Unpack(first)
	return nil
}

// Apply implements replication.StateMachine. It writes new packs to the new directory at once, because the log may be long.
func (m *salvageMachine) Apply(r *replication.Request, ordinal uint32, out []byte) ([]byte, *blocking.Wait) {
	out, wait := m.Machine.Apply(r, ordinal, out)
	if made := m.Commands.State().TakePacks(); len(made) > 0 && m.err == nil {
		m.packing.Lock()
		defer m.packing.Unlock()
		m.to.AtLevel(m.Commands.Level())
		m.err = m.to.Keep(made)
	}
	return out, wait
}

// copyPacks copies the selected packs of a view, and calls unreadable for each use of a pack that it can't read.
func copyPacks(v *keyspace.View, to *tiered.Import, selected func(streams.PackNumber) bool,
	unreadable func(keyspace.StreamName, streams.Held, error) error,
) (err error) {
	var b []byte
	results := map[*streams.Pack]error{}
	v.EachPack(func(of keyspace.StreamName, h streams.Held) bool {
		if !selected(h.Pack.Number()) {
			return true
		}
		why, again := results[h.Pack]
		if !again {
			b, why = tiered.AppendPack(b[:0], h.Pack)
			results[h.Pack] = why
		}
		if why != nil {
			err = unreadable(of, h, why)
		} else if !again {
			err = to.Add(b)
		}
		return err == nil
	})
	return err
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
	if n := len(p.Unnamed); n > 0 {
		fmt.Fprintf(&b, "not referenced by any snapshot (not an error): %s, and %d more\n", p.Unnamed[0], n-1)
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
	if len(errs) > 0 {
		err = fmt.Errorf("%w. Restore a backup, or run millrace recover to create a new data directory with all readable entries", errs[0])
	}
	return errors.Join(err, tiered.Missing(missing))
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
