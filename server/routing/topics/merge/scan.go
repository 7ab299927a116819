package merge

import (
	"cmp"
	"slices"

	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/streams"
)

// Cursor is the position from which some shards have not been read.
type Cursor struct {
	topic.Span
	Next streams.ID
}

// Scan merges a range that is complete in all shards. It reads them in growing pages, so that it reads
// little more than it returns. Until it is Done, the caller reads a page at each cursor that Wanted
// returns, and calls Add.
type Scan struct {
	Count    int64
	Reverse  bool
	MaxBytes int64 // it stops once its entries are larger
	Budgeted bool  // it stops once a page ends early, because a filter has examined too many entries
	Cursors  []Cursor

	found   Entries // in reading order, with at most one entry beyond Count
	size    int64   // of the last pages
	stopped bool
}

// compare orders IDs in the direction of the scan.
func (s *Scan) compare(a, b streams.ID) int {
	if s.Reverse {
		return b.Compare(a)
	}
	return a.Compare(b)
}

// Wanted removes and returns the cursors that are not beyond the last entry that the result can have.
func (s *Scan) Wanted() (cursors []Cursor, pageSize int64) {
	const spare, largestPage = 4, 1 << 20
	most := LowerLimit(s.Count, largestPage)
	s.size = min(max(most, 1), cmp.Or(4*s.size, 2*most/int64(max(len(s.Cursors), 1))+spare))
	n, bytes := len(s.Cursors), int64(0)
	for i, e := range s.found {
		bytes += int64(len(e.Value))
		if int64(i+1) == s.Count || bytes > s.MaxBytes {
			n, _ = slices.BinarySearchFunc(s.Cursors, e.ID, func(c Cursor, id streams.ID) int { return s.compare(c.Next, id) })
			break
		}
	}
	cursors, s.Cursors = s.Cursors[:n], s.Cursors[n:]
	return cursors, s.size
}

// Add takes the page of each span. The spans cover the shards of the wanted cursors, but may be smaller.
func (s *Scan) Add(spans []topic.Span, pages []Page) {
	for i, p := range pages {
		s.found = append(s.found, p.Entries...)
		if !p.Next.IsZero() {
			s.Cursors = append(s.Cursors, Cursor{spans[i], p.Next})
			s.stopped = s.stopped || s.Budgeted && p.Entries.Len() < s.size
		}
	}
	slices.SortFunc(s.Cursors, func(a, b Cursor) int { return s.compare(a.Next, b.Next) })
	slices.SortFunc(s.found, func(a, b Entry) int { return s.compare(a.ID, b.ID) })
	if n := len(s.found.cut(s.Count)); n < len(s.found) {
		s.found = slices.Delete(s.found, n+1, len(s.found))
	}
}

// Done reports whether Result is final. At least one round precedes that.
func (s *Scan) Done() bool {
	found := s.Result().Entries
	return s.size > 0 && (len(s.Cursors) == 0 || s.stopped || found.Len() == s.Count || found.Size() > s.MaxBytes)
}

// Result returns the entries that no unread entry precedes.
func (s *Scan) Result() Page {
	p := Page{Entries: s.found}
	if len(s.Cursors) > 0 {
		p.Next = s.Cursors[0].Next
		n, _ := slices.BinarySearchFunc(s.found, p.Next, func(e Entry, id streams.ID) int { return s.compare(e.ID, id) })
		p.Entries = s.found[:n]
	}
	if kept := p.Entries.cut(s.Count); len(kept) < len(p.Entries) {
		return Page{kept, p.Entries[len(kept)].ID}
	}
	return p
}
