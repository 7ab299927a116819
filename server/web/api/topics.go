package api

import (
	"context"

	"google.golang.org/grpc/codes"

	millracev1 "github.com/millrace-io/millrace/api/millrace/v1"
	"github.com/millrace-io/millrace/internal/state/topic"
)

func (s *streams) CreateTopic(ctx context.Context, r *millracev1.CreateTopicRequest) (*millracev1.CreateTopicResponse, error) {
	err := s.xq(ctx).CreateTopic(r.Stream, int(r.Shards), r.Key)
	return &millracev1.CreateTopicResponse{}, err
}

func (s *streams) ListShards(ctx context.Context, r *millracev1.ListShardsRequest) (*millracev1.ListShardsResponse, error) {
	list, err := s.xq(ctx).Shards(r.Stream, r.Value)
	if err != nil {
		return nil, err
	}
	response := new(millracev1.ListShardsResponse)
	for _, one := range list {
		response.Shards = append(response.Shards, &millracev1.Shard{
			Shard: int32(one.Shard), Slot: int32(one.Slot), Tag: one.Tag, Partition: int32(one.Partition), Length: one.Length,
		})
	}
	return response, nil
}

// layout is the SHARDS and KEY of a topic. The zero value is a plain stream.
type layout struct {
	topic.Spec
	hidden error // why XQ.LAYOUT failed, if the stream only counts as plain
}

// layoutOf returns the layout of a stream. A stream counts as plain if it does not exist, or if the user may not run XQ.LAYOUT.
func (s *streams) layoutOf(ctx context.Context, stream string) (layout, error) {
	spec, err := s.xq(ctx).Layout(stream)
	if c := code(err); c == codes.NotFound || c == codes.PermissionDenied {
		return layout{hidden: err}, nil
	}
	return layout{Spec: spec}, err
}
