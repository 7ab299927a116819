package offline

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/blocking"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/hashslot"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/replication/raftstore"
	"github.com/millrace-io/millrace/server/backup"
	"github.com/millrace-io/millrace/server/backup/archive"
	"github.com/millrace-io/millrace/server/backup/chain"
	"github.com/millrace-io/millrace/server/partitions/fsm"
	"github.com/millrace-io/millrace/server/partitions/tiered"
	"github.com/millrace-io/millrace/storage/vfs"
)

// replay holds the states of all partitions in memory, and applies archived log entries to them. Their cold entries are in a temporary
// directory.
type replay struct {
	ctx      context.Context // aborts partitions that are waiting for each other
	head     backup.Head     // header of the base backup
	table    *commands.Table
	states   map[uint32]*replayState
	at       chain.Positions
	arranged bool
	batches  fsm.BatchStore

	dir     string
	cold    *tiered.Store
	packing sync.Mutex // guards packs while the partitions are applied concurrently
	packs   *tiered.Import
}

// replayState is the state of one partition in a replay.
type replayState struct {
	fsm.Machine
	log  *replication.Replay
	of   *replay
	time int64 // time of the last entry, in Unix ms
	err  error // first error from writing packs created during replay
}

func newReplay(ctx context.Context, b *archive.Backup, o PastOptions) (r *replay, err error) {
	if b.Level > feature.Newest {
		return nil, fmt.Errorf("backup %s was written by Millrace %s: use that version or a later one", b.Name, b.Version)
	}
	r = &replay{ctx: ctx, head: b.Head, table: o.Table, states: map[uint32]*replayState{}, at: chain.Positions{}, arranged: b.Log.Arranged}
	if r.dir, err = os.MkdirTemp(o.Scratch, "millrace-"); err != nil {
		return nil, fmt.Errorf("create a temporary directory for cold entries: %w", err)
	}
	if r.cold, err = tiered.Open(vfs.OS(), r.dir, silent); err != nil {
		return nil, errors.Join(err, os.RemoveAll(r.dir))
	}
	r.packs = tiered.NewImport(r.cold)
	r.packs.AtLevel(b.Level)
	return r, nil
}

func (r *replay) close() error { return errors.Join(r.packs.Close(), os.RemoveAll(r.dir)) }

// loadBackup initializes the states from the base backup.
func (r *replay) loadBackup(ctx context.Context, from *archive.Archive, b *archive.Backup) error {
	file, err := from.OpenBackup(ctx, b.Name)
	if err != nil {
		return err
	}
	defer file.Close()
	sections, err := from.NewReader(ctx, file, nil)
	if err == nil {
		err = sections.EachPartition(b.Log.Partitions, func(l backup.Linked) error {
			s, err := r.add(l.Number, r.packs.Without(sections, backup.KindPack))
			r.at[l.Number] = l.Index
			if err != nil {
				return err
			}
			return r.packs.Adopt(s.Commands.State())
		})
	}
	return err
}

// add adds a partition's state from the sections of a snapshot, or an empty state if from is nil.
func (r *replay) add(number uint32, from replication.SectionReader) (s *replayState, err error) {
	machine := commands.NewMachine(r.table, r.head.Databases, silent)
	machine.SetInitialSlots(hashslot.InitialRange(int(number), r.head.Log.Dealt), &r.batches)
	machine.SetGroup(uint32(raftstore.GroupOf(number)))
	s = &replayState{Machine: fsm.Machine{Table: r.table, Commands: machine, Batches: &r.batches}, of: r}
	r.states[number] = s
	s.log, err = replication.NewReplay(r.ctx, s, replication.Options{ID: replication.PartitionID(number), Knows: r.table.Level()}, from)
	return s, err
}

// Begin implements replication.Keyed.
func (s *replayState) Begin(index uint64, timeMs int64) {
	s.time = timeMs
	s.Machine.Begin(index, timeMs)
}

// StepClock implements replication.Stepping.
func (s *replayState) StepClock(r *replication.Request, ordinal uint32, ms int64, note []byte) {
	s.time += ms
	s.Machine.StepClock(r, ordinal, ms, note)
}

// Apply implements replication.StateMachine. It writes new packs to the directory at once, because the log may be long.
func (s *replayState) Apply(r *replication.Request, ordinal uint32, out []byte) ([]byte, *blocking.Wait) {
	out, wait := s.Machine.Apply(r, ordinal, out)
	if made := s.Commands.State().TakePacks(); len(made) > 0 && s.err == nil {
		s.of.packing.Lock()
		defer s.of.packing.Unlock()
		s.err = s.of.packs.Keep(made)
	}
	return out, wait
}

// expect announces a partition's entries up to the index of a recovery point. It adds the partition
// if it is new; other unknown partitions were removed before the backup.
func (r *replay) expect(number uint32, list []chain.Entry, index uint64) error {
	if r.states[number] == nil && index > 0 && len(list) > 0 && list[0].Index == 1 {
		if _, err := r.add(number, nil); err != nil {
			return err
		}
	}
	s := r.states[number]
	for i := 0; s != nil && i < len(list) && list[i].Index <= index; i++ {
		s.log.Expect(replication.LogEntry(list[i]))
	}
	return nil
}

// apply applies the entries of one recovery point. Partitions run concurrently, because one may wait for another's migration batch.
func (r *replay) apply(due map[uint32][]chain.Entry) error {
	for number, list := range due {
		if s := r.states[number]; s != nil && len(list) > 0 {
			r.batches.Reached(number, s.Commands.Ownership().Version)
			if list[0].Index != r.at[number]+1 {
				return fmt.Errorf("%w: partition %d is missing the log entries after index %d", chain.ErrDamaged, number, r.at[number])
			}
		}
	}
	errs := make(chan error, len(due))
	var running sync.WaitGroup
	for number, list := range due {
		if s := r.states[number]; s != nil && len(list) > 0 {
			r.at[number] = list[len(list)-1].Index
			running.Go(func() {
				defer r.batches.Gone(number)
				errs <- s.apply(list)
			})
		}
	}
	running.Wait()
	close(errs)
	r.batches.Drop(func(*keyspace.MigrationBatch) bool { return true }) // at a recovery point all batches have been imported
	var all error
	for err := range errs {
		all = errors.Join(all, err)
	}
	return errors.Join(all, r.ctx.Err())
}

func (s *replayState) apply(list []chain.Entry) error {
	for _, e := range list {
		if err := errors.Join(s.log.Apply(replication.LogEntry(e)), s.err); err != nil {
			return err
		}
	}
	return nil
}

// time returns the time of the last entry of partition 0.
func (r *replay) time() time.Time { return time.UnixMilli(r.states[0].time) }

// asBackup returns the states as a backup with the given time. Closing the result calls end.
func (r *replay) asBackup(moment time.Time, end func() error) (io.ReadCloser, error) {
	h := r.head
	h.Moment, h.Log, h.Key, h.PacksIn, h.Packs, h.Applied, h.Arranged = moment.UTC(), nil, "", "", true, 0, 0
	var states []replication.Checkpoint
	var ranges []hashslot.Range
	for _, number := range slices.Sorted(maps.Keys(r.states)) {
		s := r.states[number]
		ownership := s.Commands.Ownership()
		if ownership.Len() == 0 && number != 0 {
			continue
		}
		m, err := s.log.Moment()
		if err != nil {
			return nil, err
		}
		states, ranges = append(states, m), append(ranges, ownership.Range)
		h.Applied, h.Level, h.Arranged = h.Applied+m.Index(), max(h.Level, m.Position().Level), h.Arranged+commands.Yes(ownership.Len() > 0)
		r.arranged = r.arranged || s.Commands.State().Ownership() != keyspace.Ownership{}
	}
	h.Partitions, r.states = len(states), nil
	if !r.arranged {
		h.Arranged = 0
	}
	if !hashslot.CoverAll(ranges) {
		return nil, fmt.Errorf("%w: its partitions do not cover all hash slots", chain.ErrDamaged)
	}
	return cleanupCloser{backup.Piped(h, func(w *backup.Writer) error {
		for i, m := range states {
			if err := w.Partition(i, m.Index()); err != nil {
				return err
			}
			if err := tiered.WritePacks(m.View().(fsm.LogView).State(), nil, func(pack []byte) error { return w.Section(backup.KindPack, pack) }); err != nil {
				return err
			}
			if err := m.Write(w); err != nil {
				return err
			}
			states[i] = replication.Checkpoint{} // free the state
		}
		return nil
	}), end}, nil
}

// cleanupCloser is a reader that runs a cleanup function after it is closed.
type cleanupCloser struct {
	io.ReadCloser
	end func() error
}

func (c cleanupCloser) Close() error { return errors.Join(c.ReadCloser.Close(), c.end()) }
