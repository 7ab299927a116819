package console

import (
	"slices"

	"github.com/millrace-io/millrace/internal/redisconn"
)

// filteredPage lets the node search for field=pattern, and advances the search. It returns the raw matches. ok is false if the search
// is for a text, or if the node rejects XQ.RANGE: for an invalid pattern, a missing permission, or during an upgrade.
func (s *search) filteredPage(r *request, p subject, count int) (found []any, ok bool) {
	if !s.pair {
		return nil, false
	}
	bounds := []any{s.Next, "+"}
	options := []any{"COUNT", count, "FILTER", s.name, s.value}
	far := &bounds[1]
	if !s.Forward {
		bounds, options = []any{"-", s.Next}, append(options, "REV")
		far = &bounds[0]
	}
	var next string
	reply := r.do("XQ.RANGE", slices.Concat([]any{p.Stream}, bounds, options)...)
	err := redisconn.Scan(reply, &next, &found)
	s.byNode = err == nil
	if err != nil {
		return nil, false
	}
	s.Next = ""
	if next != "0-0" {
		s.Next, *far = next, "("+next
	}
	scanned, _ := r.do("MILLRACE", "COUNT", p.Stream, bounds[0], bounds[1]).Int() // only for the progress line
	s.Scanned += scanned
	return found, true
}
