package fsm

import (
	"errors"
	"fmt"
	"slices"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/blocking"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/streams"
)

// Machine is a replication.StateMachine that only applies a log, and has no clients.
type Machine struct {
	Table    *commands.Table
	Commands *commands.Machine
	Batches  *BatchStore // shared by the node's partitions; may be nil for a log without migrations
}

var _ interface {
	replication.StateMachine
	replication.Keyed
	replication.Tenured
	replication.Admitting
	replication.Versioned
	replication.Prefetching
	replication.OnDisk
	replication.Sharing
	replication.Stepping
} = Machine{}

// RequestOf converts a request to a commands.Request. It is just small enough to be inlined, which
// saves 1% of a GET.
func RequestOf(r *replication.Request) commands.Request {
	cmd, _ := r.Op.(*commands.Command)
	r.Caused = nil
	return commands.Request{
		Command: cmd, Args: r.Args, DBIndex: r.DB, Proto: r.Proto, InExec: r.InExec, Woken: r.Woken, Note: r.Note, EffectsOut: &r.Caused,
		DiscardReply: !r.Heard(), Stops: r.Step&replication.Stops != 0, Detaches: r.Step&replication.Detaches != 0,
	}
}

// commandOf is like RequestOf for a request that is only examined, so another goroutine may be running it.
func commandOf(r *replication.Request) commands.Request {
	cmd, _ := r.Op.(*commands.Command)
	return commands.Request{Command: cmd, Args: r.Args, DBIndex: r.DB}
}

func (m Machine) Begin(index uint64, timeMs int64) { m.Commands.Begin(index, timeMs) }

func (m Machine) SetTenure(since int64, ended bool) { m.Commands.SetTenure(since, ended) }

func (m Machine) AtLevel(level uint32) { m.Commands.AtLevel(level) }

func (m Machine) Resolve(r *replication.Request) (err error) {
	if r.Kind == replication.Internal {
		return m.Table.ResolveInternal(r.Args)
	}
	r.Op, err = m.Table.Resolve(r.Args)
	return err
}

func (m Machine) Apply(r *replication.Request, ordinal uint32, out []byte) ([]byte, *blocking.Wait) {
	if r.Kind != replication.Internal {
		return m.Commands.Apply(RequestOf(r), ordinal, out)
	}
	if err := m.Commands.ApplyInternal(RequestOf(r), ordinal); err != nil {
		out = commands.AppendError(out, err)
	}
	return out, nil
}

// StepClock implements replication.Stepping.
func (m Machine) StepClock(r *replication.Request, ordinal uint32, ms int64, note []byte) {
	m.Commands.StepClock(RequestOf(r), ordinal, ms, note)
}

// Prefetch prefetches the first key of each request that uses the same database as the first request.
func (m Machine) Prefetch(reqs []*replication.Request) {
	db := m.Commands.State().DB(reqs[0].DB)
	switch cmd, _ := reqs[0].Op.(*commands.Command); {
	case cmd == nil:
	case cmd.Categories&(commands.CatSet|commands.CatHash) != 0:
		prefetchElements(db, reqs, 2)
	case cmd.Name == "zadd", cmd.Name == "zincrby":
		prefetchElements(db, reqs, 3) // after the score, unless there are options
	}
	if !db.Large() {
		return
	}
	names := make([][]byte, 0, keyspace.MaxPrefetch)
	for _, r := range reqs {
		switch cmd, _ := r.Op.(*commands.Command); {
		case cmd == nil || r.DB != reqs[0].DB:
		case cmd.Scripts && len(r.Args) > 3:
			names = append(names, r.Args[3]) // the script's first key, if it has any
		case len(cmd.Keys) > 0 && cmd.Keys[0].Begin == 1 && len(r.Args) > 1:
			names = append(names, r.Args[1])
		}
	}
	db.Prefetch(names)
}

// prefetchElements prefetches the members or fields in argument arg of the leading requests, if several have the same key.
func prefetchElements(db *keyspace.DB, reqs []*replication.Request, arg int) {
	names := make([][]byte, 0, keyspace.MaxPrefetch)
	for _, r := range reqs {
		if len(r.Args) <= arg || string(r.Args[1]) != string(reqs[0].Args[1]) {
			break
		}
		names = append(names, r.Args[arg])
	}
	if len(names) > 1 {
		db.PrefetchElements(reqs[0].Args[1], names)
	}
}

func (m Machine) Unreadable(panicked any) error {
	if err, ok := panicked.(*streams.PackError); ok {
		if errors.Is(err, streams.ErrTransient) {
			return err
		}
		return fmt.Errorf("%w; repair the file, restore a backup or the archive, or run millrace recover to create a new data directory without these entries", err)
	}
	return nil
}

// HasFiles implements replication.Unpredictable.
func (m Machine) HasFiles() bool { return m.Commands.State().StreamSums().Packs > 0 }

// ReadUnpredicted implements replication.Unpredictable.
func (m Machine) ReadUnpredicted() bool { return m.Commands.ScriptReadPack() }

// Missing implements replication.Preloading.
func (m Machine) Missing(r *replication.Request, timeMs int64) func() error {
	return m.Commands.Missing(RequestOf(r), timeMs)
}

// Rejects implements replication.Admitting.
func (m Machine) Rejects(r *replication.Request) []byte { return m.Commands.Misrouted(RequestOf(r)) }

// TransactionNote implements replication.Admitting.
func (m Machine) TransactionNote(reqs []*replication.Request, level uint32) []byte {
	if !slices.ContainsFunc(reqs, returnsRanges) {
		return nil
	}
	queued := make([]commands.Request, len(reqs))
	for i, r := range reqs {
		queued[i] = commandOf(r)
	}
	return commands.TransactionNote(queued, level)
}

func returnsRanges(r *replication.Request) bool {
	cmd, _ := r.Op.(*commands.Command)
	return cmd.ReturnsRanges()
}

// RejectsNote implements replication.Admitting.
func (m Machine) RejectsNote(note []byte, timeMs int64) []byte {
	return m.Commands.Oversized(note, timeMs)
}

// ReturnsData implements replication.Admitting.
func (m Machine) ReturnsData(r *replication.Request) bool {
	return r.Op.(*commands.Command).ReturnsData()
}

// ReplySize implements replication.Admitting.
func (m Machine) ReplySize(r *replication.Request, timeMs int64) int64 {
	q := commandOf(r)
	q.Proto, q.InExec = r.Proto, r.InExec
	return m.Commands.ReplySize(q, timeMs)
}

func (m Machine) Changed() bool { return m.Commands.Changed() }

func (m Machine) Ready() ([]blocking.Signal, bool) { return m.Commands.Ready() }

func (m Machine) Signaled() []blocking.Signal { return m.Commands.Signaled() }

func (m Machine) Unchanged(w *replication.Watched, timeMs int64) bool {
	return m.Commands.Version(w.DB, w.Key, timeMs) == keyspace.Version{Index: w.Index, Ordinal: w.Ordinal}
}

func (m Machine) Quiet(r *replication.Request, timeMs int64) bool {
	return m.Commands.Quiet(RequestOf(r), timeMs)
}

func (m Machine) Wakes(r *replication.Request, to []blocking.Wake) []blocking.Wake {
	return m.Commands.Wakes(commandOf(r), to)
}

func (m Machine) Usage(r *replication.Request, u *blocking.Usage) { m.Commands.Usage(commandOf(r), u) }

func (m Machine) IsScript(r *replication.Request) bool {
	cmd := commandOf(r).Command
	return cmd != nil && cmd.Scripts
}

func (m Machine) Stepwise(db int, key []byte) bool { return m.Commands.Stepwise(db, key) }

func (m Machine) AnyStepwise() bool { return m.Commands.AnyStepwise() }

func (m Machine) Has(k blocking.Key) blocking.Wake { return m.Commands.Has(k) }

func (m Machine) Read(r *replication.Request, timeMs int64, riding bool, out []byte) ([]byte, *blocking.Wait, replication.ReadOutcome) {
	return m.ReadAs(RequestOf(r), timeMs, riding, out)
}

// ReadAs is like Read, for a request that the caller has converted and modified.
func (m Machine) ReadAs(r commands.Request, timeMs int64, riding bool, out []byte) ([]byte, *blocking.Wait, replication.ReadOutcome) {
	reply, wait, err := m.Commands.Read(r, timeMs, riding, out)
	switch err {
	case nil:
		return reply, wait, replication.ReadDone
	case commands.ErrLong:
		return reply, nil, replication.ReadLong
	default: // ErrExpired is the only other error
		return reply, nil, replication.ReadExpired
	}
}

func (m Machine) View() replication.View { return LogView{m.Commands.View()} }

func (m Machine) Restore(r replication.SectionReader) error { return m.Commands.Restore(r) }

func (m Machine) Clear() { m.Commands.Clear() }

// LogView is a replication.View of the state.
type LogView struct{ *commands.View }

func (v LogView) Snapshot(w replication.SectionWriter) error { return v.View.Snapshot(w) }

func (v LogView) Read(r *replication.Request, timeMs int64, send func([]byte) bool) []byte {
	return v.View.Read(RequestOf(r), timeMs, send)
}

// StateIn restores the state of a partition from the sections of a snapshot.
func StateIn(r replication.SectionReader) (*keyspace.State, error) {
	if _, err := replication.ReadHead(r); err != nil {
		return nil, err
	}
	return keyspace.Restore(r)
}
