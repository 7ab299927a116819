package web

import (
	"context"
	"strings"
	"testing"

	api "github.com/millrace-io/millrace/api/millrace/v1"
	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// A large backlog is split over several responses. Each response is sent without waiting for a new entry.
func TestAPIFollowContinuesAfterAFullAnswer(t *testing.T) {
	t.Parallel()
	p := node.NewServer(t, t.TempDir())
	streams := api.NewStreamsClient(grpcTo(t, p.Console()))
	for name, c := range map[string]struct{ entries, size int }{"by count": {2500, 1}, "by size": {5, 300 << 10}, "by small values": {5, 70 << 10}} {
		t.Run(name, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), waittest.Patience)
			defer cancel()
			batch := make([]*api.NewEntry, c.entries)
			for i := range batch {
				batch[i] = &api.NewEntry{Fields: fields("f", strings.Repeat("x", c.size))}
			}
			must.Get(streams.AppendBatch(ctx, &api.AppendBatchRequest{Stream: name, Entries: batch}))(t)
			follow := must.Get(streams.Follow(ctx, &api.FollowRequest{Stream: name}))(t)
			for seen := 0; seen < c.entries; {
				answer, err := follow.Recv()
				if err != nil {
					t.Fatalf("after %d of %d entries: %v", seen, c.entries, err)
				}
				seen += len(answer.Entries)
			}
		})
	}
}
