package web

import (
	"testing"
	"time"

	"google.golang.org/grpc"
	grpccodes "google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	api "github.com/millrace-io/millrace/api/millrace/v1"
	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/must"
)

// A node that shuts down ends its calls and releases their consumers' entries. Other consumers can receive those entries immediately,
// even after a restart.
func TestAPIReleasesEntriesOfConsumersAtAStop(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	p := node.NewServer(t, dir)
	node.MustDo(t, p.Client(), "XADD", "s", "1-0", "f", "v")
	node.MustDo(t, p.Client(), "XGROUP", "CREATE", "s", "g", "0")
	conn := grpcTo(t, p.Console())
	follow := must.Get(api.NewStreamsClient(conn).Follow(t.Context(), &api.FollowRequest{Stream: "s"}))(t)
	must.Get(follow.Recv())(t)
	ann := begin(t, conn, &api.ConsumeRequest{Stream: "s", Group: "g", Consumer: "ann", FailOnDisconnect: true}) // the stop is not the worker's failure
	if has := idsOf(must.Get(ann.Recv())(t)); len(has) != 1 {
		t.Fatalf("ann has %q", has)
	}
	began := time.Now()
	p.MustStop()
	t.Logf("the stop took %s", time.Since(began))
	for name, err := range map[string]error{"Follow": ended(follow), "Consume": ended(ann)} {
		if status.Code(err) != grpccodes.Unavailable {
			t.Errorf("%s ended with %v", name, err)
		}
	}
	p = node.NewServer(t, dir)
	given := must.Get(begin(t, grpcTo(t, p.Console()), &api.ConsumeRequest{Stream: "s", Group: "g", Consumer: "bob"}).Recv())(t).Deliveries
	if len(given) != 1 || given[0].Deliveries != 1 {
		t.Errorf("bob is given %v", given)
	}
}

// ended returns the error with which a stream ends.
func ended[T any](stream interface{ Recv() (*T, error) }) error {
	for {
		if _, err := stream.Recv(); err != nil {
			return err
		}
	}
}

// begin starts a Consume call.
func begin(t *testing.T, conn *grpc.ClientConn, r *api.ConsumeRequest) grpc.BidiStreamingClient[api.ConsumeRequest, api.ConsumeResponse] {
	t.Helper()
	stream := must.Get(api.NewGroupsClient(conn).Consume(t.Context()))(t)
	if err := stream.Send(r); err != nil {
		t.Fatal(err)
	}
	return stream
}
