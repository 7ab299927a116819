package keyed

import (
	"fmt"

	"github.com/millrace-io/millrace/streams"
)

// Check verifies the invariants and the counters, and returns the first violation. It reads no cold entries.
func (x *Index) Check(s *streams.Stream) error {
	var counts [numStates]int64
	var previous entry
	bytes, heldWith := int64(0), map[uint32]uint64{}
	for _, b := range x.ledger.blocks {
		bytes += b.bytes()
		for i := range b.states {
			e := b.entry(i)
			switch {
			case e.state == gone:
				continue
			case !previous.id.Less(e.id) || !previous.id.IsZero() && e.position <= previous.position:
				return fmt.Errorf("entry %v follows entry %v", e.id, previous.id)
			case s.LastPacked().Less(e.id) && !s.Has(e.id):
				return fmt.Errorf("invariant 1: entry %v is not in the stream", e.id)
			case e.state == held:
				heldWith[e.tag]++
			}
			counts[e.state]++
			previous = e
		}
	}
	if counts != x.ledger.counts || bytes != x.ledger.bytes || len(heldWith) != x.ledger.held.rows {
		return fmt.Errorf("the ledger counts %v entries, %d bytes and %d held keys, but has %v, %d and %d",
			x.ledger.counts, x.ledger.bytes, x.ledger.held.rows, counts, bytes, len(heldWith))
	}
	return x.checkKeys()
}

func (x *Index) checkKeys() error {
	rows, live := 0, int64(0)
	for r := range x.keys.all {
		rows++
		if p, ok := x.ledger.find(r.value); ok && x.ledger.state(p).isLatest() {
			live++
		} else if ok {
			return fmt.Errorf("invariant 3: entry %v is replaced, but has a key", x.ledger.at(p).id)
		}
	}
	if rows != x.keys.rows || live != x.latestEntries() {
		return fmt.Errorf("invariant 2: %d rows of %d, and %d latest entries of %d", rows, x.keys.rows, live, x.latestEntries())
	}
	return nil
}
