package api

import (
	"context"
	"strings"

	"google.golang.org/grpc/codes"

	millracev1 "github.com/millrace-io/millrace/api/millrace/v1"
	"github.com/millrace-io/millrace/internal/redisconn"
)

func (s *streams) CreateTopic(ctx context.Context, r *millracev1.CreateTopicRequest) (*millracev1.CreateTopicResponse, error) {
	args := []any{r.Stream}
	if r.Shards != 0 {
		args = append(args, "SHARDS", r.Shards)
	}
	if r.Key != "" {
		args = append(args, "KEY", r.Key)
	}
	err := s.do(ctx, "XQ.TOPIC", args...).Err()
	return &millracev1.CreateTopicResponse{}, err
}

func (s *streams) ListShards(ctx context.Context, r *millracev1.ListShardsRequest) (*millracev1.ListShardsResponse, error) {
	args := []any{r.Stream}
	if r.Value != "" {
		args = append(args, r.Value)
	}
	list, err := s.do(ctx, "XQ.SHARDS", args...).Slice()
	if err != nil {
		return nil, err
	}
	response := new(millracev1.ListShardsResponse)
	for _, one := range list {
		f := redisconn.FieldsOf(one)
		response.Shards = append(response.Shards, &millracev1.Shard{
			Shard: int32(f.Int("shard")), Slot: int32(f.Int("slot")), Tag: f.Text("tag"), Partition: int32(f.Int("partition")), Length: f.Int("length"),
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
	reply, err := s.do(ctx, "XQ.LAYOUT", stream).Result()
	unknown := err != nil && strings.Contains(err.Error(), "XQ.LAYOUT") // a node of version 0.3.0 has the stream
	if c := code(err); unknown || c == codes.NotFound || c == codes.PermissionDenied || c == codes.InvalidArgument {
		return layout{hidden: err}, nil
	}
	if err != nil {
		return layout{}, err
	}
	f := redisconn.FieldsOf(reply)
	return layout{shards: int32(f.Int("shards")), key: f.Text("key")}, nil
}
