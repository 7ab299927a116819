package api

import (
	"context"
	"strings"

	"github.com/gomodule/redigo/redis"
	"google.golang.org/grpc/codes"

	millracev1 "github.com/millrace-io/millrace/api/millrace/v1"
)

func (s *streams) CreateTopic(ctx context.Context, r *millracev1.CreateTopicRequest) (*millracev1.CreateTopicResponse, error) {
	args := []any{r.Stream}
	if r.Shards != 0 {
		args = append(args, "SHARDS", r.Shards)
	}
	if r.Key != "" {
		args = append(args, "KEY", r.Key)
	}
	_, err := s.do(ctx, "XQ.TOPIC", args...)
	return &millracev1.CreateTopicResponse{}, err
}

func (s *streams) ListShards(ctx context.Context, r *millracev1.ListShardsRequest) (*millracev1.ListShardsResponse, error) {
	args := []any{r.Stream}
	if r.Value != "" {
		args = append(args, r.Value)
	}
	list, err := redis.Values(s.do(ctx, "XQ.SHARDS", args...))
	if err != nil {
		return nil, err
	}
	response := new(millracev1.ListShardsResponse)
	for _, one := range list {
		f, err := readInfo(one)
		if err != nil {
			return nil, err
		}
		response.Shards = append(response.Shards, &millracev1.Shard{
			Shard: int32(f.int("shard")), Slot: int32(f.int("slot")), Tag: f.text("tag"), Partition: int32(f.int("partition")), Length: f.int("length"),
		})
	}
	return response, nil
}

// layout is the SHARDS and KEY of a topic. The zero value is a plain stream.
type layout struct {
	shards int32
	key    string
	hidden error // why XQ.LAYOUT failed, if the stream only counts as plain
}

// layoutOf returns the layout of a stream. A stream counts as plain if it does not exist, or if the user's permissions or the cluster's
// feature level do not allow XQ.LAYOUT.
func (s *streams) layoutOf(ctx context.Context, stream string) (layout, error) {
	reply, err := s.do(ctx, "XQ.LAYOUT", stream)
	unknown := err != nil && strings.Contains(err.Error(), "XQ.LAYOUT") // a node of version 0.3.0 has the stream
	if c := code(err); unknown || c == codes.NotFound || c == codes.PermissionDenied || c == codes.InvalidArgument {
		return layout{hidden: err}, nil
	}
	if err != nil {
		return layout{}, err
	}
	f, err := readInfo(reply)
	return layout{shards: int32(f.int("shards")), key: f.text("key")}, err
}
