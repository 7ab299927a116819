//go:build gate

package web

import (
	"context"
	"testing"

	api "github.com/millrace-io/millrace/api/millrace/v1"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// The called node forwards the writes. It has a replica of the stream b, and none of the stream a.
func TestAPIQueuesAndEndsThroughAnotherNode(t *testing.T) {
	suite.Heavy(t, suite.Gate, "starts five nodes")
	t.Parallel()
	p := serveWithRemotePartition(t)[1]
	ctx, cancel := context.WithTimeout(t.Context(), waittest.Patience)
	defer cancel()
	streams := api.NewStreamsClient(grpcTo(t, p.Console()))
	for _, stream := range []string{"a", "b"} {
		playAPI(t, p, stream, settingsSteps)
		playAPI(t, p, stream, scheduleSteps)
		redrives(t, p, stream)
		follow := must.Get(streams.Follow(ctx, &api.FollowRequest{Stream: stream, After: "$", EndOnDelete: true}))(t)
		must.Get(follow.Recv())(t)
		must.Get(streams.Append(ctx, &api.AppendRequest{Stream: stream, Fields: fields("f", "v"), TtlMs: 50, Producer: "p", IdempotencyKey: "1"}))(t)
		if _, end := followToEnd(t, follow); end != "deleted" {
			t.Errorf("%s: the end is %q", stream, end)
		}
	}
}
