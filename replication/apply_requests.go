package replication

import (
	"fmt"
	"runtime/debug"

	"github.com/millrace-io/millrace/internal/state/blocking"
	"github.com/millrace-io/millrace/resp/wire"
)

func (a *application) runAll(reqs []*Request) {
	for i := 0; i < len(reqs); {
		i = a.runFrom(reqs, i)
	}
}

// runFrom runs the requests starting at index i. It returns the index at which to resume: after the last request, or after a request
// that panicked before it changed anything.
func (a *application) runFrom(reqs []*Request, i int) (next int) {
	defer func() {
		if v := recover(); v != nil {
			a.panicked(reqs[i], v)
			reply := wire.AppendError(nil, internalError)
			a.keep(reqs[i], Ran, reply)
			if reqs[i].To != nil {
				reqs[i].To.Fill(Ran, reply)
			}
			next = i + 1
		}
	}()
	for ; i < len(reqs); i++ {
		if i%maxPrefetched == 0 {
			a.p.state.prefetch(reqs[i:])
		}
		if reqs[i].Run != nil {
			a.runRun(reqs[i])
			continue
		}
		if a.exec == nil && !a.p.waits.none() && reqs[i].logged() {
			a.serveReadsBefore(reqs[i])
		}
		switch r := reqs[i]; {
		case a.skips(r):
		case r.Exec != nil && r.logged() && !a.pieces.begin(r):
		case a.p.state.misrouted(r) && a.exec == nil:
			a.returnMisrouted(r)
		case a.exec != nil && r.Step.Has(Stops):
			if !a.runUnlessBlocked(r) {
				a.exec.Exec = reqs[:i]
				return i
			}
		case a.runSeal(r):
		case !r.logged():
			a.runPiggybacked(r)
		case r.Woken:
			a.runWoken(r)
		default:
			a.runLogged(r)
		}
	}
	return i
}

func (a *application) runLogged(r *Request) {
	if r.Exec != nil {
		a.runExec(r)
		return
	}
	if isCut(r) {
		a.ordinal++ // a cut marker takes a position in the entry, as in version 0.1.0: all replicas must number requests alike
		if len(r.Args) > 1 {
			a.cuts = append(a.cuts, string(r.Args[1]))
		} else {
			a.p.comparison.cutLocked(a.index)
		}
		a.answer(r, nil)
		return
	}
	if isClockStep(r) {
		a.answer(r, a.stepClock(r))
		return
	}
	if isSessionBegin(r) {
		a.p.state.sessions.begin(r)
		a.p.state.publishSessionsLocked()
		a.answer(r, nil)
		return
	}
	wait := a.log(r)
	if wait == nil {
		a.keep(r, Ran, a.p.applier.scratch.reply)
	}
	if r.Kind == Internal && a.p.state.refreshSlotsLocked() {
		a.p.waits.returnAll()
	}
	if wait != nil && r.To != nil {
		if a.exec != nil {
			r.detach(a.exec)
		}
		a.notes.add(nil, r.Caused)
		a.p.waits.add(r, wait)
		return
	}
	a.answer(r, a.p.applier.scratch.reply)
}

// answer replies to a request. Notifications caused by a command in a transaction or a run are emitted with the reply of that
// whole, because the command's own reply is only a part of it.
func (a *application) answer(r *Request, reply []byte) {
	if a.exec == nil && a.whole == nil {
		a.notes.answer(r, reply)
		return
	}
	a.notes.add(a.whole, r.Caused)
	if r.To != nil {
		r.To.Fill(Ran, reply)
	}
}

// log applies one request of a log entry to the state machine, and leaves the reply in the scratch buffer.
func (a *application) log(r *Request) *blocking.Wait {
	s := &a.p.applier.scratch
	var wait *blocking.Wait
	s.reply, wait = a.p.state.machine.Apply(r, a.ordinal, s.keeper.Keep(s.reply))
	a.ordinal++
	if err := a.p.skipper.bound.cover(a.index); err != nil {
		panic(halt{err})
	}
	return wait
}

// runPiggybacked runs a read that is part of a batch, at its position among the logged requests.
func (a *application) runPiggybacked(r *Request) {
	if r.override == inPieces {
		a.answerPieces(r)
		return
	}
	if r.Exec != nil {
		a.p.reader.readExec(r, a.time, true, a.notes)
		return
	}
	if r.Kind == Ask && !a.p.state.quiet(r, a.time) {
		r.To.Fill(WouldChange, nil)
		return
	}
	s := &a.p.applier.scratch
	reply, wait, outcome := a.p.state.machine.Read(r, a.time, true, s.reply[:0])
	s.reply = reply
	switch {
	case outcome == ReadLong:
		a.p.reader.readLong(r, a.p.state.machine.View(), a.time)
	case wait != nil:
		a.notes.add(nil, r.Caused)
		a.p.waits.add(r, wait)
	default:
		a.answer(r, reply)
	}
}

// runWoken retries a blocked request that was woken and written to the log.
func (a *application) runWoken(r *Request) {
	here := r.waitsHere()
	wait := a.logRecovering(r)
	if wait == nil {
		a.keep(r, Ran, a.p.applier.scratch.reply)
	}
	if !here || wait != nil {
		a.notes.add(nil, r.Caused)
	}
	var again []blocking.Signal
	switch {
	case !here:
	case wait != nil:
		again = a.p.waits.unserved(r, wait)
	default:
		again = a.p.waits.served(r, func(to Replier) { a.notes.answerTo(to, r.Caused, a.p.applier.scratch.reply) })
	}
	a.again = append(a.again, again...)
}

// logRecovering is like log, but converts a panic into an error reply.
func (a *application) logRecovering(r *Request) (wait *blocking.Wait) {
	defer func() {
		if v := recover(); v != nil {
			a.panicked(r, v)
			a.p.applier.scratch.reply = wire.AppendError(a.p.applier.scratch.reply[:0], internalError)
			wait = nil
		}
	}()
	return a.log(r)
}

// halt is the panic value with which a request aborts application.run.
type halt struct{ cause error }

// panicked handles a panic in a command. If the command has not changed anything yet, the state is intact and identical on all
// replicas. Otherwise the node must stop.
func (a *application) panicked(r *Request, v any) {
	if m, ok := a.p.state.machine.(OnDisk); ok {
		if err := m.Unreadable(v); err != nil {
			v = halt{unreadable{fmt.Errorf("command %s: %w", commandName(r), err)}}
		}
	}
	if _, halts := v.(halt); halts {
		panic(v)
	}
	a.ordinal++
	a.p.Logger.Error("command panicked", "code", "node-command-panic", "index", a.index, "command", commandName(r),
		"panic", v, "stack", string(debug.Stack()))
	if a.p.state.machine.Changed() {
		err := fmt.Errorf("partition %s, index %d: command %s panicked after changing data: %v", a.p.ID, a.index, commandName(r), v)
		a.p.Fatal(err)
		panic(err)
	}
}

// runExec runs a transaction at its position in the log: all of its commands, or none if a watched key has changed. A failing command
// does not roll back the others.
func (a *application) runExec(r *Request) {
	if reply := a.p.state.rejects(r, a.time); reply != nil {
		a.keep(r, NotRun, reply)
		if r.To != nil {
			r.To.Fill(NotRun, reply)
		}
		return
	}
	begin, planned := len(a.notes.list), len(r.Exec)
	a.exec, a.whole = r, r.To
	for i := 0; i < len(r.Exec); {
		i = a.runFrom(r.Exec, i)
	}
	a.exec, a.whole = nil, nil
	a.pieces = pieceProgress{commands: a.pieces.commands + len(r.Exec), complete: len(r.Exec) == planned}
	reply := wire.AppendSimple(a.p.applier.scratch.reply[:0], "OK")
	a.keep(r, Ran, reply)
	a.notes.answerWhole(r.To, begin, reply)
}
