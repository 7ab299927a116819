package web

import (
	"bufio"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	grpccodes "google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	api "github.com/millrace-io/millrace/api/millrace/v1"
	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// apiTopic is a test with a topic. The values 3, 2, 1 and 0 of its KEY k are in the shards 0 to 3, each in its own partition.
type apiTopic struct {
	name    string
	p       *node.Server
	streams api.StreamsClient
	groups  api.GroupsClient
}

func TestAPIOnTopics(t *testing.T) {
	t.Parallel()
	p := node.NewServer(t, t.TempDir(), "--partitions", "4")
	conn := grpcTo(t, p.Console())
	for name, test := range map[string]func(apiTopic, context.Context, *testing.T){
		"batches": apiTopic.batches, "reads": apiTopic.reads, "follows": apiTopic.follows, "consumes": apiTopic.consumes, "lists": apiTopic.lists,
		"trims": apiTopic.followsTrims, "ends": apiTopic.followsToEnd,
	} {
		t.Run(name, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), waittest.Patience)
			defer cancel()
			a := apiTopic{name, p, api.NewStreamsClient(conn), api.NewGroupsClient(conn)}
			a.create(t)
			test(a, ctx, t)
		})
	}
}

func (a apiTopic) create(t *testing.T) {
	must.Get(a.streams.CreateTopic(t.Context(), &api.CreateTopicRequest{Stream: a.name, Shards: 4, Key: "k"}))(t)
}

// batch has an entry for each digit, with the digit as its key. The entry for "-" has no key.
func (a apiTopic) batch(keys string) *api.AppendBatchRequest {
	r := &api.AppendBatchRequest{Stream: a.name, Producer: keys}
	for i, key := range keys {
		e := &api.NewEntry{Fields: fields("f", "v", "k", string(key)), IdempotencyKey: fmt.Sprint(i)}
		if key == '-' {
			e.Fields = e.Fields[:1]
		}
		r.Entries = append(r.Entries, e)
	}
	return r
}

func (a apiTopic) add(t *testing.T, keys string) []string {
	t.Helper()
	return must.Get(a.streams.AppendBatch(t.Context(), a.batch(keys)))(t).Ids
}

func wantSameIDs[E interface{ GetId() string }](t *testing.T, entries []E, want []string) {
	t.Helper()
	var ids []string
	for _, e := range entries {
		ids = append(ids, e.GetId())
	}
	slices.Sort(ids)
	if !slices.Equal(ids, slices.Sorted(slices.Values(want))) {
		t.Errorf("got the entries %q, want %q", ids, want)
	}
}

func (a apiTopic) batches(ctx context.Context, t *testing.T) {
	c := a.p.Client()
	node.MustDo(t, c, "XQ.SET", a.name, "REFUSE", 1, "PERSHARD")
	a.add(t, "0")
	for keys, want := range map[string]grpccodes.Code{"00": grpccodes.ResourceExhausted, "01": grpccodes.Unknown} {
		if _, err := a.streams.AppendBatch(ctx, a.batch(keys)); status.Code(err) != want {
			t.Errorf("batch %s with a full shard: %v, want %v", keys, err, want)
		}
	}
	must.Get(a.streams.Delete(ctx, &api.DeleteStreamRequest{Stream: a.name}))(t)
	a.add(t, "01") // the API now knows the name as a plain stream
	node.MustDo(t, c, "DEL", a.name)
	a.create(t)
	ids := a.add(t, "012301---")
	for i, shard := range "321032" {
		if !strings.HasSuffix(ids[i], string(shard)) {
			t.Errorf("entry %d has the ID %s, want one of shard %c", i, ids[i], shard)
		}
	}
	if again := a.add(t, "012301---"); !slices.Equal(again, ids) {
		t.Errorf("the retry returned %q, want %q", again, ids)
	}
	node.MustDo(t, c, "ACL", "SETUSER", "shop", "on", ">sesame", "~*", "+@all", "-xq.layout")
	asShop := metadata.AppendToOutgoingContext(ctx, "authorization", "Basic c2hvcDpzZXNhbWU=")
	if _, err := a.streams.AppendBatch(asShop, a.batch("0123")); status.Code(err) != grpccodes.PermissionDenied {
		t.Errorf("a batch without the permission for XQ.LAYOUT: %v", err)
	}
	node.MustDo(t, c, "ACL", "SETUSER", "shop", "+xq.layout", "-multi")
	for _, name := range []string{a.name, "plain"} {
		batch, before := a.batch("-100"), node.MustDo(t, c, "XLEN", name)
		batch.Stream = name
		_, err := a.streams.AppendBatch(asShop, batch)
		if after := node.MustDo(t, c, "XLEN", name); status.Code(err) != grpccodes.PermissionDenied || after != before {
			t.Errorf("a batch for %s without the permission for MULTI: %v; the length went from %d to %d", name, err, before, after)
		}
	}
	for i, id := range a.add(t, "abcdefghijabcdefghij") {
		shard := node.MustDo(t, c, "XQ.SHARDS", a.name, string(rune('a'+i%10)))
		if !strings.Contains(fmt.Sprint(shard), "shard:"+id[len(id)-1:]) {
			t.Errorf("entry %d has the ID %s, want one of %v", i, id, shard)
		}
	}
}

func (a apiTopic) reads(ctx context.Context, t *testing.T) {
	ids := a.add(t, "0123012")
	first := must.Get(a.streams.Read(ctx, &api.ReadRequest{Stream: a.name, Count: 3}))(t)
	rest := must.Get(a.streams.Read(ctx, &api.ReadRequest{Stream: a.name, From: first.Next}))(t)
	wantSameIDs(t, append(first.Entries, rest.Entries...), ids)
	filtered := must.Get(a.streams.Read(ctx, &api.ReadRequest{Stream: a.name, NewestFirst: true, Filter: []string{"k=1"}}))(t)
	wantSameIDs(t, filtered.Entries, []string{ids[1], ids[5]})
	deleted := must.Get(a.streams.DeleteEntries(ctx, &api.DeleteEntriesRequest{Stream: a.name, Ids: ids[:2]}))(t).Deleted
	trimmed := must.Get(a.streams.Trim(ctx, &api.TrimRequest{Stream: a.name, MaxLength: new(int64(1))}))(t).Deleted
	if deleted != 2 || trimmed != 1 {
		t.Errorf("%d entries deleted and %d trimmed", deleted, trimmed)
	}
}

func (a apiTopic) follows(ctx context.Context, t *testing.T) {
	position := ""
	for keys, filter := range map[string][]string{"01230123": nil, "32103210": {"f=v"}} {
		follow := must.Get(a.streams.Follow(ctx, &api.FollowRequest{Stream: a.name, After: "$", Filter: filter}))(t)
		entries := must.Get(follow.Recv())(t).Entries
		ids := a.add(t, keys)
		for len(entries) < len(ids) {
			response := must.Get(follow.Recv())(t)
			entries = append(entries, response.Entries...)
			position = response.Position
		}
		wantSameIDs(t, entries, ids)
	}
	ids := a.add(t, "0123")
	r := must.Get(http.NewRequestWithContext(ctx, http.MethodGet, a.p.Console()+"/v1/streams/"+a.name+"/follow", nil))(t)
	r.Header.Set("Last-Event-ID", position)
	response, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	var events []*api.Entry
	for in := bufio.NewScanner(response.Body); len(events) < len(ids) && in.Scan(); {
		if id, is := strings.CutPrefix(in.Text(), "id: "); is {
			events = append(events, &api.Entry{Id: id})
		}
	}
	wantSameIDs(t, events, ids)
}

// Another shard still has an entry before the follower's position.
func (a apiTopic) followsTrims(ctx context.Context, t *testing.T) {
	a.add(t, "0")
	position := must.Get(must.Get(a.streams.Follow(ctx, &api.FollowRequest{Stream: a.name, After: "$"}))(t).Recv())(t).Position
	a.add(t, "11")
	must.Get(a.streams.Trim(ctx, &api.TrimRequest{Stream: a.name, MaxLength: new(int64(1))}))(t)
	follow := must.Get(a.streams.Follow(ctx, &api.FollowRequest{Stream: a.name, After: position}))(t)
	if r := must.Get(follow.Recv())(t); r.TrimmedAfter != position || len(r.Entries) != 1 {
		t.Errorf("after a gap: %v", r)
	}
	node.MustDo(t, node.PlainClient(t, a.p.Addr), "XADD", a.name, "MAXLEN", 1, "*", "k", 1)
	if r := must.Get(follow.Recv())(t); r.TrimmedAfter != "" {
		t.Errorf("without a gap: %v", r)
	}
}

func (a apiTopic) consumes(ctx context.Context, t *testing.T) {
	info := func() *api.GroupInfo {
		return must.Get(a.groups.Info(ctx, &api.GroupInfoRequest{Stream: a.name, Group: "g"}))(t)
	}
	read := func() []*api.Delivery {
		return must.Get(a.groups.Read(ctx, &api.ReadGroupRequest{Stream: a.name, Group: "g", Consumer: "ann"}))(t).Deliveries
	}
	must.Get(a.groups.Create(ctx, &api.CreateGroupRequest{Stream: a.name, Group: "g", After: "$"}))(t)
	consume := must.Get(a.groups.Consume(ctx))(t)
	if err := consume.Send(&api.ConsumeRequest{Stream: a.name, Group: "g"}); err != nil {
		t.Fatal(err)
	}
	ids := a.add(t, "0123")
	for n := 0; n < len(ids); {
		n += len(must.Get(consume.Recv())(t).Deliveries)
	}
	if err := consume.CloseSend(); err != nil {
		t.Fatal(err)
	}
	waittest.Until(t, "the temporary consumer is deleted", func() bool { return info().Consumers == 0 })
	wantSameIDs(t, read(), ids)
	wantSameIDs(t, must.Get(a.groups.Pending(ctx, &api.PendingRequest{Stream: a.name, Group: "g", Consumer: "ann"}))(t).Entries, ids)
	must.Get(a.groups.Release(ctx, &api.ReleaseRequest{Stream: a.name, Group: "g", Consumer: "ann", Ids: ids[:2]}))(t)
	if lost := must.Get(a.groups.Extend(ctx, &api.ExtendRequest{Stream: a.name, Group: "g", Consumer: "ann", Ids: ids}))(t).Lost; !slices.Equal(lost, ids[:2]) {
		t.Errorf("lost %q, want %q", lost, ids[:2])
	}
	must.Get(a.groups.Acknowledge(ctx, &api.AcknowledgeRequest{Stream: a.name, Group: "g", Ids: ids}))(t)
	must.Get(a.groups.SetPosition(ctx, &api.SetPositionRequest{Stream: a.name, Group: "g"}))(t)
	must.Get(a.groups.Pause(ctx, &api.PauseRequest{Stream: a.name, Group: "g"}))(t)
	if g := info(); g.Pending != 0 || g.GetLag() != 4 || !g.Rules.Paused {
		t.Errorf("group %v", g)
	}
	must.Get(a.groups.Resume(ctx, &api.ResumeRequest{Stream: a.name, Group: "g"}))(t)
	wantSameIDs(t, read(), ids)
	if !must.Get(a.groups.Delete(ctx, &api.DeleteGroupRequest{Stream: a.name, Group: "g"}))(t).Deleted {
		t.Error("the group was not deleted")
	}
}

func (a apiTopic) lists(ctx context.Context, t *testing.T) {
	a.add(t, "0123")
	must.Get(a.streams.Append(ctx, &api.AppendRequest{Stream: a.name, Fields: fields("k", "0")}))(t)
	if info := must.Get(a.streams.Info(ctx, &api.StreamInfoRequest{Stream: a.name}))(t); info.Length != 5 || info.Shards != 4 || info.Key != "k" {
		t.Errorf("info %v", info)
	}
	for value, want := range map[string]int{"": 4, "0": 1} {
		shards := must.Get(a.streams.ListShards(ctx, &api.ListShardsRequest{Stream: a.name, Value: value}))(t).Shards
		if len(shards) != want || shards[want-1].Shard != 3 || shards[want-1].Length != 2 {
			t.Errorf("shards for %q: %v", value, shards)
		}
	}
	if all := must.Get(a.streams.List(ctx, &api.ListStreamsRequest{Pattern: a.name}))(t); all.Total != 1 || all.Streams[0].Stream != a.name || all.Streams[0].Length != 5 {
		t.Errorf("streams %v", all)
	}
}
