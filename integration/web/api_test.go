package web

import (
	"context"
	"slices"
	"strings"
	"testing"

	"google.golang.org/grpc"
	grpccodes "google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"

	api "github.com/millrace-io/millrace/api/millrace/v1"
	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/suite"
)

// grpcTo connects a gRPC client to an address such as that of Server.Console.
func grpcTo(t *testing.T, address string) *grpc.ClientConn {
	t.Helper()
	conn, err := grpc.NewClient(strings.TrimPrefix(address, "http://"), grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	return conn
}

// fields builds the fields of an entry from alternating names and values.
func fields(texts ...string) (out []*api.Field) {
	for i := 0; i < len(texts); i += 2 {
		out = append(out, &api.Field{Name: texts[i], Value: []byte(texts[i+1])})
	}
	return out
}

func TestAPIStreams(t *testing.T) {
	t.Parallel()
	p := node.NewServer(t, t.TempDir())
	streams, ctx := api.NewStreamsClient(grpcTo(t, p.Console())), t.Context()
	first := must.Get(streams.Append(ctx, &api.AppendRequest{Stream: "s", Fields: []*api.Field{{Name: "k", Value: []byte("\xff")}, {RawName: []byte("\xfe"), Value: nil}}}))(t).Id
	batch := must.Get(streams.AppendBatch(ctx, &api.AppendBatchRequest{Stream: "s", Entries: []*api.NewEntry{{Fields: fields("n", "1")}, {Fields: fields("n", "2")}}}))(t).Ids
	if len(batch) != 2 {
		t.Fatalf("IDs of a batch of two: %q", batch)
	}

	read := must.Get(streams.Read(ctx, &api.ReadRequest{Stream: "s", Count: 2}))(t)
	if len(read.Entries) != 2 || read.Entries[0].Id != first || string(read.Entries[0].Fields[0].Value) != "\xff" || string(read.Entries[0].Fields[1].RawName) != "\xfe" {
		t.Errorf("read %v", read)
	}
	rest := must.Get(streams.Read(ctx, &api.ReadRequest{Stream: "s", From: read.Next}))(t)
	if len(rest.Entries) != 1 || rest.Entries[0].Id != batch[1] || rest.Next != "" {
		t.Errorf("from %q there is %v", read.Next, rest)
	}
	newest := must.Get(streams.Read(ctx, &api.ReadRequest{Stream: "s", NewestFirst: true, Count: 2}))(t)
	if len(newest.Entries) != 2 || newest.Entries[0].Id != batch[1] {
		t.Errorf("the newest are %v", newest)
	}
	if oldest := must.Get(streams.Read(ctx, &api.ReadRequest{Stream: "s", NewestFirst: true, To: newest.Next}))(t); len(oldest.Entries) != 1 || oldest.Entries[0].Id != first {
		t.Errorf("to %q there is %v", newest.Next, oldest)
	}

	info := must.Get(streams.Info(ctx, &api.StreamInfoRequest{Stream: "s"}))(t)
	if info.Length != 3 || info.FirstId != first || info.LastId != batch[1] || info.EntriesAdded != 3 {
		t.Errorf("info %v", info)
	}
	if n := must.Get(streams.DeleteEntries(ctx, &api.DeleteEntriesRequest{Stream: "s", Ids: []string{first}}))(t).Deleted; n != 1 {
		t.Errorf("%d entries deleted", n)
	}
	one := int64(1)
	if n := must.Get(streams.Trim(ctx, &api.TrimRequest{Stream: "s", MaxLength: &one}))(t).Deleted; n != 1 {
		t.Errorf("%d entries trimmed", n)
	}
	if all := must.Get(streams.List(ctx, &api.ListStreamsRequest{}))(t); all.Total != 1 || all.Streams[0].Stream != "s" || all.Streams[0].Length != 1 {
		t.Errorf("streams %v", all)
	}
	if !must.Get(streams.Delete(ctx, &api.DeleteStreamRequest{Stream: "s"}))(t).Deleted {
		t.Error("the stream was not deleted")
	}
}

func TestAPIKeepsTheOrderAndRepeatsOfFields(t *testing.T) {
	t.Parallel()
	conn, ctx := grpcTo(t, node.NewServer(t, t.TempDir()).Console()), t.Context()
	streams, groups := api.NewStreamsClient(conn), api.NewGroupsClient(conn)
	want := fields("z", "1", "a", "", "z", "3")
	must.Get(streams.Append(ctx, &api.AppendRequest{Stream: "s", Fields: want}))(t)
	must.Get(groups.Create(ctx, &api.CreateGroupRequest{Stream: "s", Group: "g"}))(t)
	follow := must.Get(streams.Follow(ctx, &api.FollowRequest{Stream: "s"}))(t)
	for call, have := range map[string][]*api.Field{
		"Read":       must.Get(streams.Read(ctx, &api.ReadRequest{Stream: "s"}))(t).Entries[0].Fields,
		"Follow":     must.Get(follow.Recv())(t).Entries[0].Fields,
		"group Read": must.Get(groups.Read(ctx, &api.ReadGroupRequest{Stream: "s", Group: "g", Consumer: "c"}))(t).Deliveries[0].Fields,
	} {
		if !slices.EqualFunc(have, want, func(a, b *api.Field) bool { return a.String() == b.String() }) {
			t.Errorf("%s: %v", call, have)
		}
	}
}

// A response stays below the message size limit of gRPC clients, whatever the size of the entries.
func TestAPIReadsLargeEntriesInParts(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; it sends many megabytes")
	t.Parallel()
	p := node.NewServer(t, t.TempDir())
	streams, ctx := api.NewStreamsClient(grpcTo(t, p.Console())), t.Context()
	const entries = 20
	large := strings.Repeat("x", 600<<10)
	for range entries {
		must.Get(streams.Append(ctx, &api.AppendRequest{Stream: "s", Fields: fields("f", large)}))(t)
	}
	seen := map[string]bool{}
	for from := ""; ; {
		answer := must.Get(streams.Read(ctx, &api.ReadRequest{Stream: "s", From: from}))(t)
		for _, e := range answer.Entries {
			seen[e.Id] = true
		}
		from = answer.Next
		if from == "" {
			break
		}
	}
	if len(seen) != entries {
		t.Errorf("read %d entries of %d", len(seen), entries)
	}
}

// A duplicate request adds nothing, and a failed request does not affect the others.
func TestAPIAppendStream(t *testing.T) {
	t.Parallel()
	p := node.NewServer(t, t.TempDir())
	stream := must.Get(api.NewStreamsClient(grpcTo(t, p.Console())).AppendStream(t.Context()))(t)
	node.MustDo(t, p.Client(), "SET", "text", "x")
	for _, r := range []*api.AppendRequest{
		{Stream: "s", Producer: "p", IdempotencyKey: "1", Fields: fields("n", "1")},
		{Stream: "s", Producer: "p", IdempotencyKey: "1", Fields: fields("n", "1")},
		{Stream: "text", Fields: fields("n", "1")},
		{Stream: "s"},
		{Stream: "s", Fields: fields("n", "2")},
	} {
		if err := stream.Send(r); err != nil {
			t.Fatal(err)
		}
	}
	if err := stream.CloseSend(); err != nil {
		t.Fatal(err)
	}
	var ids, failures []string
	for range 5 {
		answer := must.Get(stream.Recv())(t)
		ids, failures = append(ids, answer.Id), append(failures, answer.GetFailure().GetCode())
	}
	if strings.Join(failures, ",") != ",,FAILED_PRECONDITION,INVALID_ARGUMENT," || ids[0] != ids[1] || ids[4] <= ids[0] {
		t.Errorf("IDs %q, failures %q", ids, failures)
	}
	if n := node.MustDo(t, p.Client(), "XLEN", "s"); n != int64(2) {
		t.Errorf("the stream has %d entries", n)
	}
}

func TestAPIGroups(t *testing.T) {
	t.Parallel()
	p := node.NewServer(t, t.TempDir())
	conn, ctx := grpcTo(t, p.Console()), t.Context()
	streams, groups := api.NewStreamsClient(conn), api.NewGroupsClient(conn)
	must.Get(groups.Create(ctx, &api.CreateGroupRequest{Stream: "s", Group: "g"}))(t)
	_, err := groups.Create(ctx, &api.CreateGroupRequest{Stream: "s", Group: "g"})
	if status.Code(err) != grpccodes.AlreadyExists {
		t.Errorf("a second time: %v", err)
	}
	for range 3 {
		must.Get(streams.Append(ctx, &api.AppendRequest{Stream: "s", Fields: fields("f", "v")}))(t)
	}
	given := must.Get(groups.Read(ctx, &api.ReadGroupRequest{Stream: "s", Group: "g", Consumer: "ann", Count: 3}))(t).Deliveries
	if len(given) != 3 || given[0].Deliveries != 1 || string(given[0].Fields[0].Value) != "v" {
		t.Fatalf("given %v", given)
	}
	ids := []string{given[0].Id, given[1].Id, given[2].Id}
	if n := must.Get(groups.Acknowledge(ctx, &api.AcknowledgeRequest{Stream: "s", Group: "g", Ids: ids[:1]}))(t).Acknowledged; n != 1 {
		t.Errorf("%d acknowledged", n)
	}
	released := must.Get(groups.Release(ctx, &api.ReleaseRequest{Stream: "s", Group: "g", Consumer: "ann", Ids: ids[:2], Failed: true, Error: "no paper"}))(t)
	if released.Released != 1 || len(released.Lost) != 1 || released.Lost[0] != ids[0] {
		t.Errorf("released %v", released)
	}
	if lost := must.Get(groups.Extend(ctx, &api.ExtendRequest{Stream: "s", Group: "g", Consumer: "bob", Ids: ids[2:]}))(t).Lost; len(lost) != 1 {
		t.Errorf("bob can extend ann's entry: lost %v", lost)
	}
	if _, err := groups.Extend(ctx, &api.ExtendRequest{Stream: "s", Group: "g", Consumer: "bob"}); err == nil || !strings.Contains(err.Error(), "ids must") {
		t.Errorf("extend without IDs: %v", err)
	}
	again := must.Get(groups.Read(ctx, &api.ReadGroupRequest{Stream: "s", Group: "g", Consumer: "bob"}))(t).Deliveries
	if len(again) != 1 || again[0].Id != ids[1] || again[0].Deliveries != 2 {
		t.Errorf("bob is given %v", again)
	}
	pending := must.Get(groups.Pending(ctx, &api.PendingRequest{Stream: "s", Group: "g", Consumer: "ann"}))(t).Entries
	if len(pending) != 1 || pending[0].Id != ids[2] || pending[0].Consumer != "ann" {
		t.Errorf("ann has %v", pending)
	}
	info := must.Get(groups.Info(ctx, &api.GroupInfoRequest{Stream: "s", Group: "g"}))(t)
	if info.Pending != 2 || info.Consumers != 2 || info.GetLag() != 0 || info.LastDeliveredId != ids[2] {
		t.Errorf("info %v", info)
	}
	must.Get(groups.SetPosition(ctx, &api.SetPositionRequest{Stream: "s", Group: "g"}))(t)
	if lag := must.Get(groups.Info(ctx, &api.GroupInfoRequest{Stream: "s", Group: "g"}))(t).GetLag(); lag != 3 {
		t.Errorf("%d entries are still to be delivered, want 3", lag)
	}
	if !must.Get(groups.Delete(ctx, &api.DeleteGroupRequest{Stream: "s", Group: "g"}))(t).Deleted {
		t.Error("the group was not deleted")
	}
	_, err = groups.Info(ctx, &api.GroupInfoRequest{Stream: "s", Group: "g"})
	if status.Code(err) != grpccodes.NotFound {
		t.Errorf("info of a deleted group: %v", err)
	}
}

func TestAPIMessages(t *testing.T) {
	t.Parallel()
	p := node.NewServer(t, t.TempDir())
	messages := api.NewMessagesClient(grpcTo(t, p.Console()))
	stream := must.Get(messages.Subscribe(t.Context(), &api.SubscribeRequest{Channels: []string{"a", "b"}, Patterns: []string{"n*"}}))(t)
	must.Get(stream.Recv())(t)
	if n := must.Get(messages.Publish(t.Context(), &api.PublishRequest{Channel: "news", Data: []byte("\xff")}))(t).Receivers; n != 1 {
		t.Errorf("%d receivers", n)
	}
	if m := must.Get(stream.Recv())(t); m.Channel != "news" || m.Pattern != "n*" || string(m.Data) != "\xff" {
		t.Errorf("message %v", m)
	}
	node.MustDo(t, p.Client(), "CLIENT", "KILL", "TYPE", "pubsub")
	if _, err := stream.Recv(); status.Code(err) != grpccodes.Unknown || !strings.HasSuffix(err.Error(), "subscribe again") {
		t.Errorf("after CLIENT KILL: %v", err)
	}
}

func TestAPINodes(t *testing.T) {
	t.Parallel()
	p := node.NewServer(t, t.TempDir())
	conn := grpcTo(t, p.Console())
	if all := must.Get(api.NewNodesClient(conn).List(t.Context(), &api.ListNodesRequest{}))(t).Nodes; len(all) != 1 || all[0].Address != p.Addr || all[0].State != "up" {
		t.Errorf("nodes %v", all)
	}
	if h := must.Get(api.NewNodesClient(conn).Health(t.Context(), &api.HealthRequest{}))(t); !h.Ready {
		t.Errorf("health %v", h)
	}
	if h := must.Get(grpc_health_v1.NewHealthClient(conn).Check(t.Context(), &grpc_health_v1.HealthCheckRequest{}))(t); h.Status != grpc_health_v1.HealthCheckResponse_SERVING {
		t.Errorf("health %v", h)
	}
}

func idsOf(r *api.ConsumeResponse) (ids []string) {
	for _, d := range r.Deliveries {
		ids = append(ids, d.Id)
	}
	return ids
}

// A consumer receives entries up to its pending limit, and more as it acknowledges them. The entries of a broken call are redelivered
// to other consumers immediately.
func TestAPIConsume(t *testing.T) {
	t.Parallel()
	p := node.NewServer(t, t.TempDir())
	c, groups := p.Client(), api.NewGroupsClient(grpcTo(t, p.Console()))
	for i := range 5 {
		node.MustDo(t, c, "XADD", "s", i+1, "f", "v")
	}
	node.MustDo(t, c, "XGROUP", "CREATE", "s", "g", "0")
	ctx, breaks := context.WithCancel(t.Context())
	ann := must.Get(groups.Consume(ctx))(t)
	if err := ann.Send(&api.ConsumeRequest{Stream: "s", Group: "g", Consumer: "ann", MaxPending: 2}); err != nil {
		t.Fatal(err)
	}
	has := idsOf(must.Get(ann.Recv())(t))
	if strings.Join(has, " ") != "1-0 2-0" {
		t.Fatalf("ann has %q", has)
	}
	if err := ann.Send(&api.ConsumeRequest{Acknowledge: []string{"1-0"}}); err != nil {
		t.Fatal(err)
	}
	for more := 0; more < 2; more++ { // the acknowledgement and the next entry arrive in either order
		answer := must.Get(ann.Recv())(t)
		has = append(has, idsOf(answer)...)
		if len(answer.Acknowledged) > 0 && answer.Acknowledged[0] != "1-0" {
			t.Errorf("acknowledged %q", answer.Acknowledged)
		}
	}
	if strings.Join(has, " ") != "1-0 2-0 3-0" {
		t.Fatalf("ann got %q", has)
	}
	breaks()
	bob := must.Get(groups.Consume(t.Context()))(t)
	if err := bob.Send(&api.ConsumeRequest{Stream: "s", Group: "g"}); err != nil {
		t.Fatal(err)
	}
	for left := 4; left > 0; {
		for _, d := range must.Get(bob.Recv())(t).Deliveries {
			left--
			if d.Deliveries != 1 { // a higher count means that ann timed out on this entry
				t.Errorf("%s was released with %d earlier deliveries", d.Id, d.Deliveries-1)
			}
		}
	}
}
