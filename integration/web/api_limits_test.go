package web

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"google.golang.org/grpc"
	grpccodes "google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	api "github.com/millrace-io/millrace/api/millrace/v1"
	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// An oversized request is rejected before it reaches the size at which the node would close the connection, which other calls share.
func TestAPIRefusesLargeRequests(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; it sends many megabytes")
	t.Parallel()
	const limit = 1 << 20
	p := node.NewServer(t, t.TempDir(), "--client-query-buffer-limit", fmt.Sprint(limit))
	streams, ctx := api.NewStreamsClient(grpcTo(t, p.Console())), t.Context()
	taken, refused := 0, 0
	try := func(entries ...*api.NewEntry) {
		_, one := streams.Append(ctx, &api.AppendRequest{Stream: "s", Fields: entries[0].Fields})
		_, batch := streams.AppendBatch(ctx, &api.AppendBatchRequest{Stream: "s", Entries: entries})
		for _, err := range []error{one, batch} {
			switch status.Code(err) {
			case grpccodes.OK:
				taken++
			case grpccodes.OutOfRange:
				refused++
			default:
				t.Errorf("%d entries, the first with %d fields: %v", len(entries), len(entries[0].Fields), err)
			}
		}
	}
	for size := limit - 2000; size < limit+500; size += 100 {
		try(&api.NewEntry{Fields: fields("f", strings.Repeat("x", size))})
	}
	small := &api.NewEntry{Fields: fields("f", "v")}
	for n := 500; n < 32_000; n *= 2 {
		try(slices.Repeat([]*api.NewEntry{small}, n)...)
		try(&api.NewEntry{Fields: slices.Repeat(small.Fields, n)})
	}
	if taken == 0 || refused == 0 {
		t.Errorf("%d requests were accepted, %d refused", taken, refused)
	}
	if got := request(t, "POST", p.Console()+"/v1/streams/s/entries", `{"f": "`+strings.Repeat("x", limit)+`"}`); got.StatusCode != http.StatusRequestEntityTooLarge {
		t.Errorf("plain HTTP answers %s: %s", got.Status, got.body)
	}
}

// Tests the limits in docs/build/api.md, except those on errors and large streams.
func TestAPILimits(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; it sends many megabytes")
	t.Parallel()
	p := node.NewServer(t, t.TempDir())
	if got := request(t, "GET", p.Console()+"/v1/health", "", "X: "+strings.Repeat("x", 24<<10)); got.StatusCode != http.StatusRequestHeaderFieldsTooLarge {
		t.Errorf("a large header: %s", got.Status)
	}

	streams, ctx := api.NewStreamsClient(grpcTo(t, p.Console())), t.Context()
	must.Get(streams.Append(ctx, &api.AppendRequest{Stream: "s", Fields: fields("f", strings.Repeat("x", 5<<20))}))(t)
	if _, err := streams.Read(ctx, &api.ReadRequest{Stream: "s"}); status.Code(err) != grpccodes.ResourceExhausted {
		t.Errorf("a client accepts more than 4 MB by default: %v", err)
	}
	must.Get(streams.Read(ctx, &api.ReadRequest{Stream: "s"}, grpc.MaxCallRecvMsgSize(6<<20)))(t)

	node.MustDo(t, p.Client(), "CONFIG", "SET", "http-rate", 1)
	ctx, cancel := context.WithTimeout(ctx, waittest.Patience)
	defer cancel()
	var err error
	for err == nil { // on a very slow machine two calls may take longer than a second
		_, err = streams.Info(ctx, &api.StreamInfoRequest{Stream: "s"})
	}
	if details := status.Convert(err).Details(); len(details) != 1 || details[0].(*api.Failure).GetRedis() != "RATE" {
		t.Errorf("too many calls: %v, details %v", err, details)
	}
	node.MustDo(t, p.Client(), "CONFIG", "SET", "http-rate", 0, "http-maxclients", 1)
	for path, want := range map[string]int{"/v1/streams": http.StatusServiceUnavailable, "/healthz": http.StatusOK} {
		if got := request(t, "GET", p.Console()+path, ""); got.StatusCode != want {
			t.Errorf("beyond http-maxclients %s answers %s: %s", path, got.Status, got.body)
		}
	}
}

// An API call has the same permissions as its user has in redis-cli, however the credentials are sent.
func TestAPILogin(t *testing.T) {
	t.Parallel()
	p := node.NewServer(t, t.TempDir())
	node.MustDo(t, p.Client(), "ACL", "SETUSER", "shop", "on", ">sesame", "~orders", "+xadd")
	node.MustDo(t, p.Client(), "ACL", "SETUSER", "default", "off")
	const basic, wrong = "Basic c2hvcDpzZXNhbWU=", "Basic c2hvcDp0aHltZQ=="

	streams := api.NewStreamsClient(grpcTo(t, p.Console()))
	add := func(login, stream string) grpccodes.Code {
		ctx := metadata.AppendToOutgoingContext(t.Context(), "authorization", login)
		_, err := streams.Append(ctx, &api.AppendRequest{Stream: stream, Fields: fields("f", "v")})
		return status.Code(err)
	}
	if ok, other, no := add(basic, "orders"), add(basic, "other"), add(wrong, "orders"); ok != grpccodes.OK || other != grpccodes.PermissionDenied || no != grpccodes.Unauthenticated {
		t.Errorf("gRPC: a stream of the user %s, another %s, a wrong password %s", ok, other, no)
	}

	page := http.Client{CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	login, err := page.PostForm(p.Console()+"/login", map[string][]string{"user": {"shop"}, "password": {"sesame"}})
	if err != nil {
		t.Fatal(err)
	}
	login.Body.Close()
	for _, c := range []struct {
		header, path string
		status       int
	}{
		{"Authorization: " + basic, "orders", http.StatusOK},
		{"Authorization: " + basic, "other", http.StatusForbidden},
		{"Authorization: " + wrong, "orders", http.StatusUnauthorized},
		{"X: no login", "orders", http.StatusUnauthorized},
		{"Cookie: " + strings.Split(login.Header.Get("Set-Cookie"), ";")[0], "orders", http.StatusOK},
	} {
		if got := request(t, "POST", p.Console()+"/v1/streams/"+c.path+"/entries", `{"f": "v"}`, c.header); got.StatusCode != c.status {
			t.Errorf("%s, stream %s: %s: %s", c.header, c.path, got.Status, got.body)
		}
	}
}

// The default user may do everything here, so a connection that omitted AUTH would go unnoticed.
func TestEveryConnectionOfAUserWithoutPasswordLogsIn(t *testing.T) {
	t.Parallel()
	p := node.NewServer(t, t.TempDir())
	c := p.Client()
	const ann = "Basic YW5uOg=="
	ctx := metadata.AppendToOutgoingContext(t.Context(), "authorization", ann)
	conn := grpcTo(t, p.Console())
	streams, entry := api.NewStreamsClient(conn), &api.NewEntry{Fields: fields("f", "v")}
	codeOf := func(_ any, err error) grpccodes.Code { return status.Code(err) }
	for _, keys := range []string{"~a", "~b"} { // each change of a user replaces the connections
		node.MustDo(t, c, "ACL", "SETUSER", "ann", "on", "nopass", "+@all", "resetchannels", keys)
		for call, code := range map[string]grpccodes.Code{
			"Append":      codeOf(streams.Append(ctx, &api.AppendRequest{Stream: "s", Fields: entry.Fields})),
			"AppendBatch": codeOf(streams.AppendBatch(ctx, &api.AppendBatchRequest{Stream: "s", Entries: []*api.NewEntry{entry, entry}})),
			"Read":        codeOf(streams.Read(ctx, &api.ReadRequest{Stream: "s"})),
			"Info":        codeOf(streams.Info(ctx, &api.StreamInfoRequest{Stream: "s"})),
			"group Read":  codeOf(api.NewGroupsClient(conn).Read(ctx, &api.ReadGroupRequest{Stream: "s", Group: "g", Consumer: "c"})),
			"Subscribe":   codeOf(must.Get(api.NewMessagesClient(conn).Subscribe(ctx, &api.SubscribeRequest{Channels: []string{"c"}}))(t).Recv()),
		} {
			if code != grpccodes.PermissionDenied {
				t.Errorf("%s with %s: %s", call, keys, code)
			}
		}
		denials := must.Get(c.ACLLog(ctx, 100).Result())(t)
		if len(denials) == 0 {
			t.Error("the ACL log is empty")
		}
		for _, d := range denials {
			if d.Username != "ann" || !strings.HasPrefix(d.ClientInfo.Addr, "127.0.0.1:") {
				t.Errorf("a denial for %s at %s", d.Username, d.ClientInfo.Addr)
			}
		}
	}
}
