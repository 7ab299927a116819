package console

// filteredPage lets the node search for field=pattern, and advances the search. It returns the raw matches. ok is false if the search
// is for a text, or if the node rejects XQ.RANGE: for an invalid pattern or a missing permission.
func (s *search) filteredPage(r *request, p subject, count int) (found []any, ok bool) {
	if !s.pair {
		return nil, false
	}
	bounds := []string{s.Next, "+"}
	options := []any{"COUNT", count, "FILTER", s.name, s.value}
	far := &bounds[1]
	if !s.Forward {
		bounds, options = []string{"-", s.Next}, append(options, "REV")
		far = &bounds[0]
	}
	found, next, err := r.xq().Range(append([]any{p.Stream, bounds[0], bounds[1]}, options...)...)
	s.byNode = err == nil
	if err != nil {
		return nil, false
	}
	s.Next = next
	if next != "" {
		*far = "(" + next
	}
	scanned, _ := r.xq().Count(string(p.Stream), bounds[0], bounds[1]) // only for the progress line
	s.Scanned += scanned
	return found, true
}
