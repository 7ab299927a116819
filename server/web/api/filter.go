package api

import (
	"context"
	"strconv"
	"strings"

	millracev1 "github.com/millrace-io/millrace/api/millrace/v1"
)

// maxSearches limits how often one Read calls XQ.RANGE while it has found nothing.
const maxSearches = 16

// appendFilters appends a FILTER option for each filter of the form field=pattern.
func appendFilters(args []any, filters []string) ([]any, error) {
	for _, f := range filters {
		field, pattern, ok := strings.Cut(f, "=")
		if !ok {
			return nil, invalid("filter " + strconv.Quote(f) + " must have the form field=pattern")
		}
		args = append(args, "FILTER", field, pattern)
	}
	return args, nil
}

// search calls XQ.RANGE with these arguments and filters. next is empty at the end of the range.
func (s *streams) search(ctx context.Context, filters []string, args ...any) (found []*millracev1.Entry, next string, err error) {
	args, err = appendFilters(args, filters)
	if err != nil {
		return nil, "", err
	}
	entries, next, err := s.xq(ctx).Range(args...)
	found, err = entriesOf(entries, err)
	return found, next, err
}

// readFiltered implements Read with filters.
func (s *streams) readFiltered(ctx context.Context, r *millracev1.ReadRequest, from, to string, count int) (_ *millracev1.ReadResponse, err error) {
	args, resume := []any{r.Stream, from, to, "COUNT", count}, 1
	if r.NewestFirst {
		args, resume = append(args, "REV"), 2
	}
	response := new(millracev1.ReadResponse)
	for range maxSearches {
		response.Entries, response.Next, err = s.search(ctx, r.Filter, args...)
		if len(response.Entries) > 0 || response.Next == "" {
			break
		}
		args[resume] = response.Next
	}
	return response, err
}

// followFiltered is followPlain with filters. The position also advances over entries that do not match.
func (s *streams) followFiltered(ctx context.Context, r *millracev1.FollowRequest, position string) (page followPage, err error) {
	last, err := s.lastID(ctx, r.Stream)
	if err != nil {
		return page, err
	}
	after := "(" + position
	entries, next, err := s.search(ctx, r.Filter, r.Stream, after, last, "COUNT", maxFollowed)
	switch {
	case next != "":
		position = idBefore(next)
	case isHigher(last, position):
		position = last
	}
	page = followPage{entries: entries, position: position, more: next != ""}
	if err != nil || r.EndField == "" {
		return page, err
	}
	return s.endFiltered(ctx, r, after, page)
}

// idBefore returns the highest possible ID below that of an entry.
func idBefore(id string) string {
	n := numbersOf(id)
	if n[1] == 0 {
		n[0]--
	}
	return strconv.FormatUint(n[0], 10) + "-" + strconv.FormatUint(n[1]-1, 10)
}
