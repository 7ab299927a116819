package api

import (
	"context"
	"strings"

	"github.com/redis/go-redis/v9"

	millracev1 "github.com/millrace-io/millrace/api/millrace/v1"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/server/observe/overview"
)

// streams implements the Streams service. The calls for entries are in append.go, batch.go, read.go and follow.go.
type streams struct {
	millracev1.UnimplementedStreamsServer
	*API
}

// defaultCount is the number of elements in a response if the request has no count.
const defaultCount = 100

// countOr validates a requested count. It returns fallback if the count is 0.
func countOr(count, fallback int32) (int, error) {
	if count < 0 {
		return 0, invalid("count must be positive")
	}
	if count == 0 {
		return int(fallback), nil
	}
	return int(count), nil
}

func (s *streams) List(ctx context.Context, r *millracev1.ListStreamsRequest) (*millracev1.ListStreamsResponse, error) {
	count, err := countOr(r.Count, defaultCount)
	if err != nil {
		return nil, err
	}
	pattern := r.Pattern
	if !strings.ContainsAny(pattern, `*?[\`) {
		pattern = "*" + pattern + "*"
	}
	var found overview.Streams
	if err := s.xq(ctx).Report(&found, "STREAMS", "MATCH", pattern, "BY", "name", "SKIP", r.Skip, "COUNT", count); err != nil {
		return nil, err
	}
	response := &millracev1.ListStreamsResponse{Total: int64(found.InAll)}
	for i := range found.Streams {
		one := &found.Streams[i]
		response.Streams = append(response.Streams, &millracev1.StreamSummary{
			Stream: textOf(string(one.Name)), Length: int64(one.Length), Groups: int64(one.InAll),
		})
	}
	return response, nil
}

func (s *streams) Info(ctx context.Context, r *millracev1.StreamInfoRequest) (*millracev1.StreamInfo, error) {
	info, err := s.streamInfo(ctx, r.Stream)
	if err != nil {
		return nil, err
	}
	l, err := s.layoutOf(ctx, r.Stream)
	info.Shards, info.Key = int32(l.Shards), textOf(l.Key)
	return info, err
}

// streamInfo returns what XINFO STREAM reports.
func (s *streams) streamInfo(ctx context.Context, stream string) (*millracev1.StreamInfo, error) {
	cmd := redis.NewXInfoStreamCmd(ctx, stream)
	if err := s.process(ctx, cmd); err != nil {
		return nil, err
	}
	info := cmd.Val()
	return &millracev1.StreamInfo{
		Length: info.Length, LastGeneratedId: info.LastGeneratedID, EntriesAdded: info.EntriesAdded, Groups: info.Groups,
		FirstId: info.FirstEntry.ID, LastId: info.LastEntry.ID,
	}, nil
}

func (s *streams) Trim(ctx context.Context, r *millracev1.TrimRequest) (*millracev1.TrimResponse, error) {
	args := []any{r.Stream}
	switch {
	case r.MaxLength != nil && r.Before == "":
		args = append(args, "MAXLEN", "=", *r.MaxLength)
	case r.MaxLength == nil && r.Before != "":
		if _, err := pastPosition(r.Before); err != nil {
			return nil, err
		}
		before, err := rangeEnd(r.Before)
		if err != nil {
			return nil, err
		}
		args = append(args, "MINID", "=", before)
	default:
		return nil, invalid("specify exactly one of max_length and before")
	}
	if r.AcknowledgedOnly {
		args = append(args, "ACKED")
	}
	deleted, err := s.do(ctx, "XTRIM", args...).Int64()
	return &millracev1.TrimResponse{Deleted: deleted}, err
}

func (s *streams) DeleteEntries(ctx context.Context, r *millracev1.DeleteEntriesRequest) (*millracev1.DeleteEntriesResponse, error) {
	deleted, err := s.do(ctx, "XDEL", appendTexts([]any{r.Stream}, r.Ids)...).Int64()
	return &millracev1.DeleteEntriesResponse{Deleted: deleted}, err
}

func (s *streams) Delete(ctx context.Context, r *millracev1.DeleteStreamRequest) (*millracev1.DeleteStreamResponse, error) {
	kind, err := s.do(ctx, "TYPE", r.Stream).Text()
	if err != nil {
		return nil, err
	}
	if kind != "stream" && kind != "none" {
		return nil, redisconn.Error("WRONGTYPE the key holds a " + kind + ", not a stream")
	}
	deleted, err := s.do(ctx, "DEL", r.Stream).Int64()
	return &millracev1.DeleteStreamResponse{Deleted: deleted == 1}, err
}

// appendTexts appends strings to a command's arguments.
func appendTexts(args []any, texts []string) []any {
	for _, text := range texts {
		args = append(args, text)
	}
	return args
}
