package partitions

import (
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/blocking"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/resp"
	"github.com/millrace-io/millrace/server/host/memory"
	"github.com/millrace-io/millrace/server/observe/diagnostics"
	"github.com/millrace-io/millrace/server/partitions/fsm"
	"github.com/millrace-io/millrace/server/partitions/maintenance"
	"github.com/millrace-io/millrace/server/partitions/tiered"
	"github.com/millrace-io/millrace/server/routing"
)

// stateMachine extends fsm.Machine with what clients need: cache invalidation, timing and notifications.
type stateMachine struct {
	fsm.Machine
	diagnostics *diagnostics.Recorder
	memory      *memory.Footprint // notified when the size of the state changes
	packStore   *tiered.Store
	*watcher
	set   *Set
	pt    *Partition
	laps  *resp.Laps      // measures each command of an entry
	entry resp.Laps       // measures each entry
	users *commands.Users // the node's users; nil except in partition 0

	writes int // the commands of clients in the current entry
	steps  *maintenance.Steps
}

var _ interface {
	replication.StateMachine
	replication.Keyed
	replication.Maintainer
	replication.Versioned
	replication.Unpredictable
} = &stateMachine{}

// recordSize records the size of the state, and what else the node reads without the state's lock.
func (s *stateMachine) recordSize(bytes int64) {
	s.pt.packs.Update()
	s.pt.dataset.Store(bytes)
	if size := bytes + s.Commands.State().StreamSums().PackSize; size > s.pt.peakSize.Load() {
		s.pt.peakSize.Store(size)
	}
	s.memory.Counted()
	s.set.Modes.update(s.pt)
	s.set.noteBroadcast(s.pt)
	if s.Commands.State().HasTopics() {
		s.set.Router.Notify()
	}
}

func (s *stateMachine) Begin(index uint64, timeMs int64) {
	s.Commands.Begin(index, timeMs)
	s.recordSize(s.Commands.State().Memory())
	s.laps.Start()
	s.entry.Start()
	s.pt.applying.Store(int64(time.Since(s.set.o.Started)))
}

func (s *stateMachine) Apply(r *replication.Request, ordinal uint32, out []byte) ([]byte, *blocking.Wait) {
	if r.Kind == replication.Internal {
		defer s.enqueuePacks(s.Commands.State().StreamSums(), r.To == nil)
		if err := s.Commands.ApplyInternal(fsm.RequestOf(r), ordinal); err != nil {
			out = commands.AppendError(out, err)
		} else if s.users != nil {
			s.usersChanged(r)
		}
		s.set.ownershipChanged(s.pt)
		if took := s.laps.Lap(); r.To != nil {
			s.ranInternal(r.Args, took)
		}
		s.invalidate(r)
		return out, nil
	}
	s.writes++
	q := fsm.RequestOf(r)
	if q.Command != nil && q.Command.Scripts {
		began := time.Now()
		defer func() { s.pt.NoteScripts(time.Since(began)) }()
		s.watch(r, &q, true)
	}
	out, wait := s.Commands.Apply(q, ordinal, out)
	runsAgain := q.Stops && (wait != nil || q.Command.Class == commands.Read)
	if r.To != nil && !runsAgain { // there is no Replier during log replay
		s.ran(r, s.laps.Lap())
	}
	s.invalidate(r)
	if wait == nil && q.Reads == nil {
		s.remember(r)
	}
	return out, wait
}

// ranInternal records the duration of an internal command that this node has proposed.
func (s *stateMachine) ranInternal(args [][]byte, took time.Duration) {
	s.steps.Ran(args, took)
	if string(args[0]) == commands.InternalExpire {
		s.diagnostics.RecordExpiry(took)
	}
}

// enqueuePacks queues the packs (blocks of cold entries) that an internal command has created for writing to disk. before holds the
// stream size totals before the command. throttle is set for log replay and for other nodes' commands: these can create packs faster
// than they are written, and have no client that could be rejected.
func (s *stateMachine) enqueuePacks(before keyspace.StreamSums, throttle bool) {
	state := s.Commands.State()
	if made := state.TakePacks(); len(made) > 0 {
		s.recordSize(state.Memory()) // before Enqueue, so that the packs' memory is never counted both in the state and in the queue
		s.pt.packs.Enqueue(made, before.Recent-state.StreamSums().Recent, throttle)
	}
}

// watch sets up q so that the commands that a script runs are reported to the statistics and MONITOR, and the keys that it reads are
// tracked for client-side caching.
func (s *stateMachine) watch(r *replication.Request, q *commands.Request, applying bool) {
	if r.To == nil {
		return
	}
	q.Inner, _ = r.To.(commands.ScriptListener)
	q.Monitored = s.front().Monitored()
	if !r.Tracks {
		return
	}
	q.Reads = func(names [][]byte) {
		if applying {
			s.invalidate(r) // flush the script's earlier changes, so that only later ones invalidate this read
		}
		s.rememberKeys(r, names)
	}
}

// ran releases the packs of a request, and records its execution time.
func (s *stateMachine) ran(r *replication.Request, took time.Duration) {
	if r.Release != nil {
		r.Release()
	}
	cmd, _ := r.Op.(*commands.Command)
	if cmd == nil {
		return
	}
	if t, ok := r.To.(routing.Timed); ok {
		t.Took(took, r.Woken)
	}
	s.diagnostics.RecordCommand(cmd, r.Args, r.To, took)
}

func (s *stateMachine) Ready() ([]blocking.Signal, bool) {
	s.pt.applying.Store(0)
	if s.writes > 0 {
		s.set.o.Disk.Pacer.NoteWrites(s.writes)
		s.writes = 0
	}
	s.pt.worked.Add(int64(s.entry.Lap()))
	s.recordSize(s.Commands.State().Memory())
	s.set.space.applied()
	return s.Commands.Ready()
}

func (s *stateMachine) Read(r *replication.Request, timeMs int64, riding bool, out []byte) ([]byte, *blocking.Wait, replication.ReadOutcome) {
	var laps resp.Laps // reads run concurrently
	laps.Start()
	// While clients are paused no key is deleted, but expired keys are still hidden.
	paused := s.paused()
	q := fsm.RequestOf(r)
	if q.Command != nil && q.Command.Scripts {
		s.watch(r, &q, false)
	}
	reply, wait, outcome := s.Machine.ReadAs(q, timeMs, riding || paused, out)
	// A long script runs concurrently with later writes, so track all its declared keys for client-side caching before it starts.
	if wait == nil && (outcome == replication.ReadLong || outcome == replication.ReadDone && q.Reads == nil) {
		s.remember(r)
	}
	if outcome == replication.ReadDone {
		s.ran(r, laps.Lap())
	}
	return reply, wait, outcome
}

func (s *stateMachine) Maintenance(timeMs int64, leads bool) *replication.Request {
	if s.paused() {
		return nil
	}
	next := s.Commands.FlushSeen
	if leads && !s.pt.awaitsFloor() {
		next = s.steps.Next
	}
	args := next(timeMs)
	if args == nil {
		return nil
	}
	return &replication.Request{Args: args, Kind: replication.Internal}
}

func (s *stateMachine) NextMaintenance(leads bool) int64 {
	next := s.Commands.NextFlushSeen()
	if leads && !s.pt.awaitsFloor() {
		next = s.Commands.NextMaintenance()
	}
	if until, paused := s.front().Paused(); paused && next != 0 {
		next = max(next, s.pt.Now()+time.Until(until).Milliseconds()) // no maintenance runs while clients are paused; the end of the pause triggers another check
	}
	return next
}

func (s *stateMachine) View() replication.View { return view{fsm.LogView{View: s.Commands.View()}, s} }

func (s *stateMachine) Restore(r replication.SectionReader) error {
	var err error
	if state := s.pt.Ahead.Take(r); state != nil {
		s.Commands.Adopt(state)
	} else {
		s.Commands.Clear() // free the old state first, because two states may not fit in memory
		s.pt.packs.Reset()
		err = s.Commands.Restore(r)
	}
	if err == nil {
		err = s.pt.packs.Adopt(r)
	}
	s.pt.replaced.Store(s.pt.LastIndex() > 0 && s.packStore.Stats().Damaged > 0)
	s.ManyChanged()
	s.invalidate(nil)
	if err == nil {
		s.usersReplaced()
	}
	s.recordSize(s.Commands.State().Memory())
	s.pt.savedDataset.Store(s.pt.dataset.Load())
	s.pt.scripted.Store(0)
	s.set.ownershipChanged(s.pt)
	return err
}

func (s *stateMachine) Clear() {
	s.Commands.Clear()
	s.usersReplaced()
	s.recordSize(0)
}

type view struct {
	fsm.LogView
	of *stateMachine
}

// Secure implements replication.Referring.
func (v view) Secure(index uint64) error {
	return v.of.pt.packs.Pin(index, v.State())
}

func (v view) Read(r *replication.Request, timeMs int64, send func([]byte) bool) []byte {
	var laps resp.Laps
	var ran time.Duration // excludes the time that the client takes to read its reply
	part := send
	if send != nil {
		part = func(b []byte) bool {
			ran += laps.Lap()
			defer laps.Lap()
			return send(b)
		}
	}
	laps.Start()
	q := fsm.RequestOf(r)
	q.Monitored = q.Command.Scripts && v.of.front().Monitored()
	reply := v.View.Read(q, timeMs, part)
	v.of.ran(r, ran+laps.Lap())
	return reply
}

// waitForDisk calls load, a disk read that blocks a partition. If an event loop is applying the entry, the loop first hands off its
// connections and the other partitions to other goroutines, so that they are not blocked too.
func (s *Set) waitForDisk(load func()) {
	began := time.Now()
	s.front.HandOff()
	if s.Solo != nil {
		s.Solo.HandOff()
	}
	s.o.Disk.Await(load)
	s.o.Disk.Packs.Waited(time.Since(began))
}
