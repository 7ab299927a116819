package api

import (
	"context"

	millracev1 "github.com/millrace-io/millrace/api/millrace/v1"
)

const (
	// maxRead is the approximate limit on the entry bytes in a response; gRPC clients accept 4 MB by default. A single entry may
	// exceed it.
	maxRead = 1 << 20
	// firstPage is the number of entries that Read fetches first, while their size is unknown.
	firstPage = 8
)

func (s *streams) Read(ctx context.Context, r *millracev1.ReadRequest) (*millracev1.ReadResponse, error) {
	count, err := countOr(r.Count, defaultCount)
	if err != nil {
		return nil, err
	}
	from, to, err := rangeOf(r)
	if err != nil {
		return nil, err
	}
	read := s.readPlain
	if len(r.Filter) > 0 {
		read = s.readFiltered
	}
	response, err := read(ctx, r, from, to, count)
	if err == nil && !r.NewestFirst {
		response.TrimmedAfter = s.compactedAfter(ctx, r.Stream, from)
	}
	return response, err
}

func (s *streams) readPlain(ctx context.Context, r *millracev1.ReadRequest, from, to string, count int) (*millracev1.ReadResponse, error) {
	response := new(millracev1.ReadResponse)
	for page, size := firstPage, 0; ; {
		page = min(page, count-len(response.Entries)+1) // one extra entry reveals whether there are more
		entries, err := s.readPage(ctx, r, from, to, page)
		if err != nil {
			return nil, err
		}
		for _, e := range entries {
			if len(response.Entries) == count || size >= maxRead {
				response.Next = "(" + response.Entries[len(response.Entries)-1].Id
				return response, nil
			}
			response.Entries = append(response.Entries, e)
			size += sizeOf(e.Fields)
		}
		if len(entries) < page {
			return response, nil
		}
		last := "(" + entries[len(entries)-1].Id
		if r.NewestFirst {
			to = last
		} else {
			from = last
		}
		page = max(1, (maxRead-size)*len(response.Entries)/max(size, 1))
	}
}

func (s *streams) readPage(ctx context.Context, r *millracev1.ReadRequest, from, to string, count int) ([]*millracev1.Entry, error) {
	name, first, last := "XRANGE", from, to
	if r.NewestFirst {
		name, first, last = "XREVRANGE", to, from
	}
	return entriesOf(s.do(ctx, name, r.Stream, first, last, "COUNT", count).Slice())
}
