package replication

import (
	"errors"
	"time"

	"github.com/hashicorp/raft"

	"github.com/millrace-io/millrace/internal/recycle"
	"github.com/millrace-io/millrace/internal/state/blocking"
	"github.com/millrace-io/millrace/replication/entry"
)

// slowApply is how long one entry may take to apply before the node logs a warning: clients notice the delay then.
const slowApply = 100 * time.Millisecond

// slowApplyEvery is the minimum interval between slow-apply warnings.
const slowApplyEvery = 10 * time.Second

// decodedAtOnce is how many requests of an entry are decoded before they run. Thousands of decoded requests would not stay in the CPU
// cache until they run.
const decodedAtOnce = 64

const internalError = "ERR internal error"

// applyScratch holds the buffers that the apply goroutine reuses for every entry.
type applyScratch struct {
	reqs   []*Request // decoded from the current entry
	reply  []byte
	keeper recycle.Buffer // of reply
	ready  []blocking.Signal
	notes  notifier
	warned time.Time // when a slow entry was last logged
}

// applier applies committed log entries to the state machine.
type applier struct {
	p       *Partition
	scratch applyScratch
	bound   commitBound
}

// apply runs one committed entry. Raft calls it on its own goroutine, in order.
func (ap *applier) apply(l *raft.Log) {
	started := time.Now()
	e, err := entry.Read(l.Data)
	if err == nil {
		err = ap.p.state.checkLevel(e.Level)
	}
	ap.p.group.notifyCommit(l.Term, l.Index)
	exported, skipFrom := int64(0), uint64(0)
	if err == nil {
		skipFrom, err = ap.p.skipper.filter(l, &e)
	}
	if err == nil {
		exported, err = ap.await(e)
	}
	ap.p.state.mu.Lock()
	if err != nil && (ap.p.state.halted == nil || errors.Is(err, ErrStartAgain)) {
		ap.haltLocked(l, err)
	}
	if ap.p.state.halted != nil {
		ap.p.skipper.received(l.Index)
		ap.p.state.mu.Unlock()
		return
	}
	if e.More() && ap.p.term.applied(l.Term) { // an entry without batches comes from proposeNothing, not from the proposer
		ap.p.proposer.free()
	}
	ap.p.state.index = l.Index
	ap.p.skipper.reached = max(ap.p.skipper.reached, l.Index)
	ap.p.state.enterLocked(l, &e, exported)
	if e.Time > 0 && ap.p.ready.Load() && ap.isOfAnotherLeader(l) {
		ap.p.state.clock.Follow(ap.p.state.time)
	}
	a := &application{p: ap.p, notes: &ap.scratch.notes, began: started, time: ap.p.state.time, index: l.Index, skipFrom: skipFrom}
	err = a.run(&e)
	stepped := ap.p.state.alignClockLocked()
	if err == nil {
		ap.p.state.closeLocked()
		err = ap.withdrawVoteLocked(l.Index)
	} else if errors.As(err, new(unreadable)) {
		err = errors.Join(err, ap.voteLocked(l.Index, a.requests, err))
	}
	if err != nil {
		ap.haltLocked(l, err)
		ap.p.state.mu.Unlock()
		return
	}
	keys, all := ap.p.state.readyLocked()
	ready := append(append(ap.scratch.ready[:0], keys...), a.again...)
	ap.p.state.published.Store(l.Index)
	cuts := a.arriveLocked()
	needsBound := ap.p.skipper.bound.isMissingLocked()
	ap.p.state.mu.Unlock()

	if needsBound {
		ap.createBound(l)
	}
	a.notes.deliver(ap.p.emit)
	ap.p.Sessions.answered.Store(l.Index)
	if stepped {
		ap.p.waits.pollAll()
	}
	if all {
		ready = ap.p.waits.everyKey()
	}
	ap.p.waits.serveReady(ready)
	ap.p.proposer.settle()
	ap.scratch.ready = ready[:0]
	ap.p.proposer.finishRound() // before Flush, or a client's next write would count as that of another client
	ap.p.Flush()
	if wanted := ap.p.readIndexer.wanted.Load(); wanted > 0 && l.Index >= wanted {
		ap.p.readIndexer.wake()
	}
	took := time.Since(started) // waiting at a cut is not a slow command
	for _, k := range cuts {
		k.pause(ap.bound.timeOf(l.Index, ap.p.CommitIndex()), ap.p.stop)
	}
	ap.p.state.mu.RLock() // Rebuild may be changing the state by now
	ap.p.maintenance.reschedule()
	ap.p.state.mu.RUnlock()
	if took > slowApply && ap.p.ready.Load() && !ap.p.Follows() && started.Sub(ap.scratch.warned) > slowApplyEvery {
		ap.scratch.warned = started
		ap.p.Logger.Warn("slow commands delayed other clients: see SLOWLOG GET",
			"code", "client-slow-commands", "index", l.Index, "took", took, "bytes", len(l.Data))
	}
}

// isOfAnotherLeader reports whether an entry belongs to the current term and another node leads that term. An entry of an earlier term
// may be arbitrarily old, as after an outage, so its timestamp does not indicate the current time.
func (ap *applier) isOfAnotherLeader(l *raft.Log) bool {
	return ap.p.term.ours.Load() != l.Term && !ap.p.Follows() && ap.p.group.opened.Load() && ap.p.group.raft.CurrentTerm() == l.Term
}

// application holds the state that is needed while one log entry is applied.
type application struct {
	p        *Partition
	notes    *notifier
	exec     *Request // the running transaction, or nil
	whole    Replier  // that of the running transaction or run, if it has one
	pieces   pieceProgress
	unserved unservedReads
	began    time.Time
	time     int64
	index    uint64
	ordinal  uint32
	cuts     []string          // the names of the consistent-cut markers in the entry (cut.go)
	again    []blocking.Signal // keys whose blocked requests must be polled again after the woken requests in this entry have run

	requests uint64 // the logged requests so far; a transaction counts as one
	skipFrom uint64 // the first of them that is skipped (skip.go), or 0
}

// skips counts a request, and reports whether it must not run.
func (a *application) skips(r *Request) bool {
	if a.exec != nil || !r.logged() {
		return false
	}
	a.requests++
	return a.skipFrom != 0 && a.requests >= a.skipFrom
}

// run runs the entry's batches. If this node proposed a batch and still has it in its outbox, run uses those requests, because they
// include reads that are not in the log. Otherwise it decodes the requests from the entry. After an error, the rest of the entry
// cannot be applied.
func (a *application) run(e *entry.Reader) (err error) {
	defer func() {
		switch v := recover().(type) {
		case nil:
		case halt:
			err = v.cause
		default:
			panic(v)
		}
	}()
	var b entry.Batch
	for {
		more, err := e.Next(&b)
		if err == nil && more {
			err = a.runBatch(&b)
		}
		if err != nil || !more {
			return err
		}
	}
}

func (a *application) runBatch(b *entry.Batch) error {
	p := a.p
	if !b.Old && !p.state.origins.next(b.Origin, b.Number) {
		// The proposing node resent the batch because it could not know that the batch was already in the log.
		p.Logger.Debug("skipped a batch that was already applied", "index", a.index, "node", b.Origin.Node, "number", b.Number)
		return nil
	}
	if b.Origin == p.Origin && !b.Old {
		if own := p.outbox.applied(b.Number); own != nil {
			if own.encoded == nil {
				took := a.began.Sub(own.made)
				p.Committed(took)
				p.proposer.forwardWindow.committed(took)
				a.runAll(own.reqs)
				p.outbox.recycle(own)
				p.proposer.free()
				return nil
			}
			p.proposer.free()
		}
	}
	return a.runDecoded(b)
}

// runDecoded decodes a batch's requests from the log entry and runs them. It is for batches whose requests this node does not hold.
func (a *application) runDecoded(b *entry.Batch) error {
	s := &a.p.applier.scratch
	for b.Count > 0 {
		s.reqs = s.reqs[:0]
		for len(s.reqs) < decodedAtOnce && b.Count > 0 {
			var err error
			if s.reqs, err = decodeRequest(s.reqs, b); err != nil {
				return err
			}
		}
		if err := a.p.state.resolve(s.reqs); err != nil {
			return err
		}
		a.runAll(s.reqs)
	}
	return nil
}

// arriveLocked records that the partition has applied the entry's consistent-cut markers. It returns the cuts at which the partition
// must wait for the other partitions, or none during startup.
func (a *application) arriveLocked() (cuts []*cut) {
	if a.p.Cuts == nil || !a.p.ready.Load() || a.p.Follows() {
		return nil
	}
	for _, name := range a.cuts {
		cuts = append(cuts, a.p.Cuts.arriveLocked(a.p, name))
	}
	return cuts
}

// applyEarly is a bug that tests inject (broken.ReplyBeforeCommit): a leader runs its own batch and replies to the clients before any
// replica has the batch in its log.
func (ap *applier) applyEarly(own *batch) {
	ap.p.state.mu.Lock()
	ap.p.state.origins.next(own.origin, own.number)
	ap.p.outbox.applied(own.number)
	a := &application{p: ap.p, notes: new(notifier), time: ap.p.state.time, index: ap.p.state.index}
	a.runAll(own.reqs)
	ap.p.state.mu.Unlock()
	a.notes.deliver(ap.p.emit)
	ap.p.Flush()
}
