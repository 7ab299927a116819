package client

import (
	"context"
	"iter"

	"github.com/millrace-io/millrace/internal/state/filter"
	"github.com/millrace-io/millrace/resp/wire"
	"github.com/millrace-io/millrace/streams"
)

// Range is an inclusive range of IDs in a stream.
type Range struct {
	Stream   string
	From, To streams.ID
	Reverse  bool
}

// Whole returns the range of all entries of a stream.
func Whole(stream string) Range { return Range{Stream: stream, To: streams.MaxID} }

// FirstCount is the COUNT of the first read, when the size of the entries is unknown.
const FirstCount = 10

// NextCount returns a COUNT for which the next reply has at most about a megabyte.
func NextCount(entries, bytes int) int {
	return min(max(entries<<20/bytes, 1), 10*entries+FirstCount, 2000)
}

// Pages returns the entries of a range in pages, none of which is empty. It ends after an error.
func (s *Session) Pages(ctx context.Context, r Range) iter.Seq2[[]Entry, error] {
	return func(yield func([]Entry, error) bool) {
		for count, more := FirstCount, true; more && !r.To.Less(r.From); {
			args := []any{"XRANGE", r.Stream, r.From, r.To, "COUNT", count}
			if r.Reverse {
				args[0], args[2], args[3] = "XREVRANGE", r.To, r.From
			}
			reply, err := s.Raw(ctx, args...)
			if err != nil {
				yield(nil, err)
				return
			}
			page := Entries(reply)
			if len(page) == 0 || !yield(page, nil) {
				return
			}
			if last := page[len(page)-1].ID; r.Reverse {
				r.To, more = last.Prev()
			} else {
				r.From, more = last.Next()
			}
			count = NextCount(len(page), len(reply))
		}
	}
}

// Search returns the entries of a range that pass a filter, the oldest first. It ends after an error.
// The server applies the filter, so Search needs Millrace.
func (s *Session) Search(ctx context.Context, r Range, f *filter.Filter) iter.Seq2[Entry, error] {
	options := []any{"COUNT", 100}
	for _, term := range f.Terms() {
		options = append(options, "FILTER", term.Field, term.Pattern)
	}
	return func(yield func(Entry, error) bool) {
		for more := true; more; more = !r.From.IsZero() {
			reply, err := s.Raw(ctx, append([]any{"XQ.RANGE", r.Stream, r.From, r.To}, options...)...)
			if err != nil {
				yield(Entry{}, err)
				return
			}
			_, rest := wire.Head(reply)
			size, cursor := wire.Head(rest)
			r.From, _ = streams.ParseID(cursor[:size], 0)
			for _, e := range Entries(rest[wire.Len(rest):]) {
				if !yield(e, nil) {
					return
				}
			}
		}
	}
}

// Newest returns the ID of the last entry, or zero if there is none.
func (s *Session) Newest(ctx context.Context, stream string) (id streams.ID, err error) {
	reply, err := s.Raw(ctx, "XREVRANGE", stream, "+", "-", "COUNT", 1)
	if err != nil {
		return id, err
	}
	for _, e := range Entries(reply) {
		id = e.ID
	}
	return id, nil
}
