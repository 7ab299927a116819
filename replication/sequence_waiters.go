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
// Where that is not possible, waiters are served after the whole sequence. It then ends before a
// unit that could tell the difference.

// sequenceWakeups is the result of reserving the waiters for the leading units of a sequence.
type sequenceWakeups struct {
	*proposer
	cuts     bool            // the sequence can be cut into pieces
	late     []blocking.Wake // the data whose waiters may be served only after the sequence
	allLate  bool            // that may be any waiter
	affected []blocking.Wake // a buffer for noteUnpredicted
}

// reserveForSequence is reserveFor for a sequence, which is the last request of the batch.
func (p *proposer) reserveForSequence(b *batch, r *Request) {
	w := sequenceWakeups{proposer: p, cuts: r.Forwarded == nil && p.state.level.applied.Load() >= feature.Sequences}
	var added []*Request
	from, end := 0, 0
	r.KeepWhile(func(unit []*Request) bool {
		if w.allLate || p.state.observes(unit, w.late) {
			return false
		}
		end += len(unit)
		woken := w.reserve(unit)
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

// reserve returns the retries of the blocked requests that a unit may serve.
func (w *sequenceWakeups) reserve(unit []*Request) (woken []*Request) {
	for i, c := range unit {
		w.wakes = w.state.wakes(c, w.wakes[:0])
		w.noteUnpredicted(c, w.wakes)
		for k, wake := range w.wakes {
			if w.waits.isUnsettled(wake.Key) {
				w.addLate(wake)
			}
			queued, reads := w.waits.queuedFor(wake.Key)
			if !queued {
				continue
			}
			wake.Certain = wake.Certain && w.cuts && !w.state.observes(unit[i+1:], w.wakes[k:k+1])
			woken = append(woken, w.waits.allowed(w.waits.reserveFor(wake))...)
			if reads || !wake.Certain {
				w.addLate(wake)
			}
		}
	}
	for _, r := range woken {
		w.noteUnpredicted(r, nil) // such as BLMOVE, which may serve the next waiter
	}
	return woken
}

// noteUnpredicted records the waiters that a request may affect, other than by the given wakeups.
func (w *sequenceWakeups) noteUnpredicted(r *Request, predicted []blocking.Wake) {
	w.state.mu.RLock()
	affected, all := w.state.keyed.Affects(r, w.affected[:0])
	w.state.mu.RUnlock()
	w.affected, w.allLate = affected, w.allLate || all
	for _, wake := range affected {
		isPredicted := slices.ContainsFunc(predicted, func(p blocking.Wake) bool { return p.Key == wake.Key })
		if isPredicted || r.Woken && slices.Contains(r.waiter.Keys, wake.Key) {
			continue
		}
		if w.waits.isAwaited(wake.Key) {
			w.addLate(wake)
		}
	}
}

func (w *sequenceWakeups) addLate(wake blocking.Wake) {
	wake = blocking.Wake{Key: wake.Key, Kind: wake.Kind}
	if !slices.Contains(w.late, wake) {
		w.late = append(w.late, wake)
	}
}

// observes reports whether it matters to any of the commands when the waiters for some data are
// served. The caller must not hold the lock.
func (s *state) observes(commands []*Request, data []blocking.Wake) bool {
	if len(data) == 0 {
		return false
	}
	s.mu.RLock()
	defer s.mu.RUnlock()
	return slices.ContainsFunc(commands, func(c *Request) bool { return s.keyed.Observes(c, data) })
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
	a.answerExec(r, 0, wire.AppendSimple(nil, "OK"))
}
