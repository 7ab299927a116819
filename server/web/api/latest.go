package api

import (
	"context"

	millracev1 "github.com/millrace-io/millrace/api/millrace/v1"
)

func (s *streams) GetLatest(ctx context.Context, r *millracev1.GetLatestRequest) (*millracev1.GetLatestResponse, error) {
	if r.Value != "" && len(r.RawValue) > 0 {
		return nil, invalid("specify only one of value and raw_value")
	}
	reply, err := s.xq(ctx).Latest(r.Stream, r.Value+string(r.RawValue))
	if err != nil || reply == nil {
		return &millracev1.GetLatestResponse{}, err
	}
	entries, err := entriesOf([]any{reply}, nil)
	if err != nil {
		return nil, err
	}
	return &millracev1.GetLatestResponse{Entry: entries[0]}, nil
}
