package replication

import (
	"encoding/binary"
	"io"
	"slices"

	"github.com/millrace-io/millrace/internal/state/decode"
)

// maxTerms is the number of terms that a termHistory retains.
const maxTerms = 1000

// termHistory records the term of each applied entry, and so outlives log compaction. Two logs with
// the same term at an index are equal up to that index. A replica can therefore check that a
// leader's snapshot includes the replica's own state, which is false only if the other nodes were
// rolled back.
type termHistory struct {
	first uint64     // the first index that spans covers
	spans []termSpan // terms and indexes ascend
}

// termSpan is a term with the index of its last applied entry.
type termSpan struct{ term, last uint64 }

// record adds an applied entry.
func (h *termHistory) record(term, index uint64) {
	newest := h.newest()
	switch {
	case len(h.spans) == 0 || term < newest.term || index <= newest.last: // a restored backup begins a new log
		h.first, h.spans = index, []termSpan{{term, index}}
	case term == newest.term:
		h.spans[len(h.spans)-1].last = index
	default:
		h.spans = append(h.spans, termSpan{term, index})
	}
	if len(h.spans) > maxTerms {
		h.first = h.spans[0].last + 1
		h.spans = slices.Delete(h.spans, 0, 1)
	}
}

// newest returns the last applied entry, or zeros if none is recorded.
func (h *termHistory) newest() termSpan {
	if len(h.spans) == 0 {
		return termSpan{}
	}
	return h.spans[len(h.spans)-1]
}

// lacks reports whether the history covers the index of another replica's applied entry, and has a
// different entry there.
func (h *termHistory) lacks(e termSpan) bool {
	i := slices.IndexFunc(h.spans, func(s termSpan) bool { return s.last >= e.last })
	return e.last >= h.first && i >= 0 && h.spans[i].term != e.term
}

// appendTo encodes the history for a snapshot, as uvarints: the first index, the number of spans,
// then the term and last index of each.
func (h *termHistory) appendTo(b []byte) []byte {
	b = binary.AppendUvarint(b, h.first)
	b = binary.AppendUvarint(b, uint64(len(h.spans)))
	for _, s := range h.spans {
		b = binary.AppendUvarint(b, s.term)
		b = binary.AppendUvarint(b, s.last)
	}
	return b
}

// readFrom replaces the history with one that appendTo has encoded.
func (h *termHistory) readFrom(r *decode.Reader) {
	*h = termHistory{first: r.Uvarint()}
	for count := r.Uvarint(); count > 0 && !r.Failed; count-- {
		h.spans = append(h.spans, termSpan{r.Uvarint(), r.Uvarint()})
	}
}

// rawSnapshots is a snapshot store that can decode a snapshot in the form that a leader sends.
type rawSnapshots interface {
	FirstSection(raw io.Reader, size int64) (kind uint8, body []byte, err error)
}

// missingFrom implements raftshim.Replica.MissingFrom.
func (p *Partition) missingFrom(snapshot io.Reader, size int64) bool {
	store, ok := p.stores.Snapshots.(rawSnapshots)
	if !ok {
		return false
	}
	kind, body, err := store.FirstSection(snapshot, size)
	if err != nil || kind != sectionTerms {
		return false // the store rejects a damaged snapshot
	}
	var leaders termHistory
	leaders.readFrom(&decode.Reader{Rest: body})
	p.state.mu.RLock()
	defer p.state.mu.RUnlock()
	return leaders.lacks(p.state.terms.newest())
}
