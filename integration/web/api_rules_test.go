package web

import (
	"testing"

	"google.golang.org/grpc/status"

	api "github.com/millrace-io/millrace/api/millrace/v1"
	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/must"
)

func TestAPIFiltersAndPause(t *testing.T) {
	t.Parallel()
	p := node.NewServer(t, t.TempDir())
	conn, c, ctx := grpcTo(t, p.Console()), p.Client(), t.Context()
	streams, groups, filter := api.NewStreamsClient(conn), api.NewGroupsClient(conn), []string{"type=order.*"}
	follow := must.Get(streams.Follow(ctx, &api.FollowRequest{Stream: "s", Filter: filter}))(t)
	must.Get(follow.Recv())(t)
	for i, kind := range []string{"user.new", "order.paid", "user.gone"} {
		node.MustDo(t, c, "XADD", "s", i+1, "type", kind)
	}
	read := must.Get(streams.Read(ctx, &api.ReadRequest{Stream: "s", Filter: filter, NewestFirst: true, Count: 1}))(t)
	for _, entries := range [][]*api.Entry{must.Get(follow.Recv())(t).Entries, read.Entries} {
		if len(entries) != 1 || entries[0].Id != "2-0" || read.Next != "1-0" {
			t.Errorf("got %v, and the next page at %q", entries, read.Next)
		}
	}
	if _, err := streams.Read(ctx, &api.ReadRequest{Stream: "s", Filter: []string{"type"}}); status.Code(err).String() != "InvalidArgument" {
		t.Errorf("a filter without a pattern: %v", err)
	}
	node.MustDo(t, c, "XGROUP", "CREATE", "s", "g", "0")
	must.Get(groups.Pause(ctx, &api.PauseRequest{Stream: "s", Group: "g"}))(t)
	paused := must.Get(groups.Info(ctx, &api.GroupInfoRequest{Stream: "s", Group: "g"}))(t).Rules
	must.Get(groups.Resume(ctx, &api.ResumeRequest{Stream: "s", Group: "g"}))(t)
	resumed := must.Get(groups.Info(ctx, &api.GroupInfoRequest{Stream: "s", Group: "g"}))(t).Rules
	if !paused.Paused || paused.BlockedBy != "paused" || resumed.Paused {
		t.Errorf("paused: %v; resumed: %v", paused, resumed)
	}
}
