package replication

import (
	"slices"

	"github.com/millrace-io/millrace/internal/state/blocking"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/resp/wire"
)

// In Redis, a blocked client is served right after the command that adds its data. So the proposer
// cuts a sequence into pieces, and puts the retries of blocked requests between them. Each piece is
// logged as a transaction, which runs only if the previous piece has run to its end. The sequence
// itself follows its pieces in the batch. It is not logged, and only receives the result.
//
// Where that is not possible, waiters are served after the whole sequence, and so are blocked reads.
// The sequence ends before a unit that could tell the difference.

// sequenceWakeups is the result of reserving the waiters for the leading units of a sequence.
type sequenceWakeups struct {
	*proposer
	pipeline uint64
	cuts     bool // the sequence can be cut into pieces
	// late has the keys that waiters use after the sequence: those with new data for blocked reads,
	// which may include blocking.AnyKey, and the destinations of moves.
	late map[blocking.Key]bool
}

func (w *sequenceWakeups) addLate(k blocking.Key) {
	if w.late == nil {
		w.late = map[blocking.Key]bool{}
	}
	w.late[k] = true
}

// reserveForSequence is reserveFor for a sequence, which is the last request of the batch.
func (p *proposer) reserveForSequence(b *batch, r *Request) {
	w := sequenceWakeups{proposer: p, pipeline: r.Pipeline, cuts: r.Forwarded == nil && p.state.level.applied.Load() >= feature.Sequences}
	var added []*Request
	from, end := 0, 0
	r.KeepWhile(func(unit []*Request) bool {
		if end > 0 && w.endsBefore(unit) {
			return false
		}
		end += len(unit)
		woken := w.reserveForUnit(unit)
		if w.cuts && len(woken) > 0 {
			added, from = append(added, r.piece(from, end)), end
		}
		added = append(added, woken...)
		return true
	})
	if from == 0 {
		b.reqs = append(b.reqs, added...)
		return
	}
	if from < end {
		added = append(added, r.piece(from, end))
	}
	r.override = inPieces
	b.reqs = slices.Insert(b.reqs, len(b.reqs)-1, added...)
}

// reserveForUnit returns the retries of the blocked requests that a unit may serve.
func (w *sequenceWakeups) reserveForUnit(unit []*Request) (woken []*Request) {
	for i, c := range unit {
		w.wakes = w.state.wakes(c, w.wakes[:0])
		for _, wake := range w.wakes {
			wake.Certain = wake.Certain && w.cuts && !w.uses(unit[i+1:], func(k blocking.Key) bool { return k == wake.Key })
			woken = append(woken, w.reserve(w.pipeline, wake)...)
			if wake.Key == blocking.AnyKey || w.waits.hasReads(wake.Key) {
				w.addLate(wake.Key)
			}
		}
	}
	for _, retry := range woken {
		if !w.cuts && retry.waiter.Kind != blocking.Streams {
			for _, move := range w.state.wakes(retry, nil) {
				w.addLate(move.Key)
			}
		}
	}
	return woken
}

// endsBefore reports whether a unit must wait for waiters that are served after the sequence.
func (w *sequenceWakeups) endsBefore(unit []*Request) bool {
	isLate := func(k blocking.Key) bool {
		return w.late[k] || w.late[blocking.AnyKey] && w.waits.hasReads(k)
	}
	if len(w.late) > 0 && w.uses(unit, isLate) {
		return true
	}
	if w.holds.none() {
		return false
	}
	w.state.mu.RLock()
	defer w.state.mu.RUnlock()
	return w.mustWaitLocked(w.pipeline, unit...)
}

// uses reports whether any of the commands may depend on the new data of a key that matches.
func (w *sequenceWakeups) uses(commands []*Request, matches func(blocking.Key) bool) bool {
	if len(commands) == 0 {
		return false
	}
	w.state.mu.RLock()
	defer w.state.mu.RUnlock()
	return slices.ContainsFunc(commands, func(c *Request) bool {
		u := &w.holds.usage
		w.state.keyed.Usage(c, u)
		return u.AllKeys || u.Script || slices.ContainsFunc(u.Keys, func(use blocking.Use) bool {
			return use.Keeps < blocking.MaxUnserved && matches(use.Key())
		})
	})
}

// piece returns the transaction for a range of a sequence's commands.
func (r *Request) piece(from, end int) *Request {
	p := &Request{Exec: r.Exec[from:end:end], SlotsVersion: r.SlotsVersion, Proto: r.Proto, Step: continues}
	if from == 0 {
		p.Step, p.Note = 0, r.Note
	}
	return p
}

// isPiece reports whether a request of this node's batch is the result of piece.
func (r *Request) isPiece() bool { return r.Exec != nil && r.To == nil }

// pieceProgress is how far the latest logged transaction of an entry and its earlier pieces have run.
type pieceProgress struct {
	commands int
	complete bool
}

// begin reports whether a logged transaction may run.
func (p *pieceProgress) begin(r *Request) bool {
	if !r.Step.Has(continues) {
		*p = pieceProgress{complete: true}
	}
	mayRun := p.complete
	p.complete = false
	return mayRun
}

// answerPieces answers a sequence whose pieces have had their turn.
func (a *application) answerPieces(r *Request) {
	r.Exec = r.Exec[:a.pieces.commands]
	a.notes.answerWhole(r.To, 0, wire.AppendSimple(nil, "OK"))
}
