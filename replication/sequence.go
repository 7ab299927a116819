package replication

import (
	"iter"

	"github.com/millrace-io/millrace/internal/broken"
	"github.com/millrace-io/millrace/resp/wire"
)

// A sequence is a part of one connection's pipeline, submitted as one request (Request.Sequence).
// It consists of units: single commands, and transactions without WATCH. It is logged as one
// transaction, so nothing can come between its units or reorder them.
//
// Unlike a transaction, a sequence need not run to its end. Any layer may shorten Request.Exec to
// its leading units before it fills the request's reply. The outcome then applies to the commands
// that remain, and the others have not run.

// Step describes a command's part in a sequence. It is 0 outside a sequence.
type Step uint8

const (
	// Begins marks the first command of a unit.
	Begins Step = 1 << iota
	// Single marks a command that its client has sent outside a transaction.
	Single
	// Stops marks a single command before which the sequence ends if the command would block. It is
	// logged, and needs feature.Sequences.
	Stops
	// Detaches marks a single command that may be answered after the sequence: a long read, or a
	// group's read that takes several log entries. That needs a replica on the client's node.
	Detaches

	// continues marks a piece of a sequence, other than the first. It is logged: see sequence_waiters.go.
	continues
)

// Has reports whether s has any of the given flags.
func (s Step) Has(flags Step) bool { return s&flags != 0 }

// Units returns the commands of each unit of a sequence. A transaction is one unit.
func (r *Request) Units() iter.Seq[[]*Request] {
	return func(yield func([]*Request) bool) {
		for rest := r.Exec; len(rest) > 0; {
			n := 1
			for n < len(rest) && !rest[n].Step.Has(Begins) {
				n++
			}
			if !yield(rest[:n:n]) {
				return
			}
			rest = rest[n:]
		}
	}
}

// KeepWhile shortens a sequence to the leading units for which keep returns true.
func (r *Request) KeepWhile(keep func(unit []*Request) bool) {
	n := 0
	for unit := range r.Units() {
		if !keep(unit) {
			break
		}
		n += len(unit)
	}
	r.Exec = r.Exec[:n]
}

// logStops marks the reads at which a logged sequence may stop, because every replica must decide
// whether the later writes run.
func (r *Request) logStops() {
	for _, c := range r.Exec {
		if c.Step.Has(Stops) {
			c.log()
		}
	}
}

// stopsAtOnce reports whether a sequence begins with a write that would block, or change nothing
// for another reason. Such a sequence is not worth logging. The caller holds the lock.
func (s *state) stopsAtOnce(r *Request, now int64) bool {
	return len(r.Exec) > 0 && r.Exec[0].Step.Has(Stops) && s.keyed.Quiet(r.Exec[0], now)
}

// runUnlessBlocked runs a command that Stops, and reports whether the sequence continues.
func (a *application) runUnlessBlocked(r *Request) bool {
	if wait := a.log(r); wait != nil {
		if broken.Is(broken.RunsPastBlocked) {
			a.answer(r, wire.AppendNullArray(nil, r.Proto))
			return true
		}
		a.notes.add(nil, r.Caused)
		return false
	}
	if r.override == toLog { // the logged read has only looked for data, and has no reply
		a.runPiggybacked(r)
		return true
	}
	a.keep(r, Ran, a.p.applier.scratch.reply)
	a.answer(r, a.p.applier.scratch.reply)
	return true
}

// detach makes a command that waits independent of its sequence.
func (r *Request) detach(from *Request) {
	r.InExec = false
	r.SlotsVersion, r.RouteState = from.SlotsVersion, from.RouteState
}

// readSequence runs a sequence without logging it. It ends before the first unit that would block,
// is long, needs the log, or follows large replies. For a sequence with writes, that is the first: see stopsAtOnce.
func (re *reader) readSequence(r *Request, timeMs int64, piggybacked bool, notes *notifier) {
	begin, total := len(notes.list), 0
	r.KeepWhile(func(unit []*Request) bool {
		if r.Kind == Change || total >= maxSequenceReplies {
			return false
		}
		size, ok := re.readUnit(unit, r.To, timeMs, piggybacked, notes)
		total += size
		return ok
	})
	notes.answerWhole(r.To, begin, wire.AppendSimple(nil, "OK"))
}
