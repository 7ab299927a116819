package web

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	grpccodes "google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	api "github.com/millrace-io/millrace/api/millrace/v1"
	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	routes "github.com/millrace-io/millrace/server/web/api"
	"github.com/millrace-io/millrace/server/web/readtoken"
)

const (
	tokenKey      = "SESAME-0123456789abcdef0123456789"
	otherTokenKey = "SESAME-fedcba9876543210fedcba9876"
)

// tokenFor returns a token for the stream s and the prefix chat:.
func tokenFor(t *testing.T, key string, ttl time.Duration) string {
	t.Helper()
	scope := readtoken.Scope{Streams: []string{"s"}, Prefixes: []string{"chat:"}}
	return must.Get(readtoken.Sign(key, scope, time.Now().Add(ttl)))(t)
}

func withToken(t *testing.T, token string) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), waittest.Patience)
	t.Cleanup(cancel)
	return metadata.AppendToOutgoingContext(ctx, "authorization", "Bearer "+token)
}

func (r httpResponse) want(t *testing.T, status int, text string) {
	t.Helper()
	if r.StatusCode != status || !strings.Contains(string(r.body), text) {
		t.Errorf("%s %s: %s %.300s, want %d and %q", r.Request.Method, r.Request.URL.Path, r.Status, r.body, status, text)
	}
}

func wantStatus(t *testing.T, err error, code grpccodes.Code, text string) {
	t.Helper()
	if status.Code(err) != code || !strings.Contains(fmt.Sprint(err), text) {
		t.Errorf("got %v, want %v and %q", err, code, text)
	}
}

// The default user has no password here, so any fallback to it would succeed.
func TestTokenPermitsOnlyReadsOfItsStreams(t *testing.T) {
	t.Parallel()
	const origin = "https://shop.example"
	p := node.NewServer(t, t.TempDir(), "--http-token-key", tokenKey, "--http-token-user", "browser", "--http-allow-origins", origin,
		"--partitions", "2", "--log-level", "debug", "--slowlog-log-slower-than", "0")
	c, base, token := p.Client(), p.Console(), tokenFor(t, tokenKey, time.Hour)
	bearer := "Authorization: Bearer " + token
	read := func(stream, query string, header ...string) httpResponse {
		return request(t, "GET", base+"/v1/streams/"+stream+"/entries"+query, "", header...)
	}
	node.MustDo(t, c, "XQ.TOPIC", "chat:topic", "SHARDS", 4, "KEY", "k")
	for _, stream := range []string{"s", "s2", "chat:1", "chat:topic", "chat:hidden"} {
		node.MustDo(t, c, "XADD", stream, "*", "k", "hello", "done", "yes")
	}
	read("s", "", bearer).want(t, 403, "http-token-user")
	node.MustDo(t, c, "ACL", "SETUSER", "browser", "on", "~s*", "~chat:1", "~chat:topic", "+@all")

	for _, stream := range []string{"s", "chat:1", "chat:topic"} {
		read(stream, "", bearer).want(t, 200, "hello")
		read(stream, "?filter=k=hello&token="+token, "Authorization: Basic eDp5").want(t, 200, "hello")
		request(t, "GET", base+"/v1/streams/"+stream+"/follow?end_field=done&token="+token, "").want(t, 200, "hello")
	}
	read("s2", "", bearer).want(t, 403, "does not permit the stream")
	read("chat:hidden", "", bearer).want(t, 403, "NOPERM")
	read("s", "?stream=s2", bearer).want(t, 400, "stream")
	request(t, "GET", base+"/v1/streams/s2/follow?token="+token, "", "Accept: text/event-stream").want(t, 403, "does not permit the stream")
	request(t, "GET", base+"/v1/streams/s/entries", strings.Repeat(" ", 70_000), bearer).want(t, 413, "limited to 65536 bytes")

	wildcard := regexp.MustCompile(`\{\w+\}`)
	for _, route := range routes.Routes {
		if call := route.Service + "." + route.Call; call != "Streams.Read" && call != "Streams.Follow" && call != "Nodes.Health" {
			method, path, _ := strings.Cut(wildcard.ReplaceAllString(route.Pattern, "s"), " ")
			request(t, method, base+path, "", bearer).want(t, 403, "only Read and Follow")
		}
	}
	for _, path := range []string{"/", "/streams", "/metrics"} {
		request(t, "GET", base+path, "", bearer).want(t, 403, "only Read and Follow")
		request(t, "GET", base+path+"?token="+token, "").want(t, 403, "only Read and Follow")
	}
	request(t, "GET", base+"/readyz", "", bearer).want(t, 200, "")
	if p.Client().Do(t.Context(), "AUTH", "browser", token).Err() == nil {
		t.Error("AUTH accepts a token")
	}

	for query, text := range map[string]string{
		"": "malformed", "%zz": "malformed", token + "&token=x": "several", strings.Repeat("x", 5000): "limit is 4096",
		tokenFor(t, otherTokenKey, time.Hour): "signature", tokenFor(t, tokenKey, -time.Hour): "expired",
	} {
		r := read("s", "?token="+query, "Origin: "+origin)
		r.want(t, 401, text)
		if !strings.HasPrefix(r.Header.Get("WWW-Authenticate"), "Bearer ") || r.Header.Get("Access-Control-Allow-Origin") != origin {
			t.Errorf("%s: headers %v", text, r.Header)
		}
	}
	preflight := request(t, "OPTIONS", base+"/v1/streams/s/entries", "", "Origin: "+origin, "Access-Control-Request-Headers: authorization")
	if preflight.Header.Get("Access-Control-Allow-Headers") != "authorization" {
		t.Errorf("preflight: %v", preflight.Header)
	}
	if h := read("s", "?token="+token, "Origin: https://other.example").Header; h.Get("Access-Control-Allow-Origin") != "" {
		t.Errorf("another origin: %v", h)
	}

	checkTokenOverGRPC(t, grpcTo(t, base), token)
	checkTokenOverGRPCWeb(t, base, token)
	if text := fmt.Sprint(p.Log(), node.MustDo(t, c, "ACL", "LOG"), node.MustDo(t, c, "SLOWLOG", "GET", -1)); strings.Contains(text, "eyJ") {
		t.Errorf("a token is logged: %s", text)
	}
}

func checkTokenOverGRPC(t *testing.T, conn *grpc.ClientConn, token string) {
	ctx, streams := withToken(t, token), api.NewStreamsClient(conn)
	if n := len(must.Get(streams.Read(ctx, &api.ReadRequest{Stream: "s"}))(t).Entries); n != 1 {
		t.Errorf("%d entries", n)
	}
	_, err := streams.Read(withToken(t, token+"x"), &api.ReadRequest{Stream: "s"})
	wantStatus(t, err, grpccodes.Unauthenticated, "read token")
	_, err = streams.Read(ctx, &api.ReadRequest{Stream: "s2"})
	wantStatus(t, err, grpccodes.PermissionDenied, "does not permit")
	_, err = streams.Read(ctx, &api.ReadRequest{Stream: "chat:" + strings.Repeat("x", 70_000)})
	wantStatus(t, err, grpccodes.OutOfRange, "limited")
	_, err = must.Get(streams.Follow(ctx, &api.FollowRequest{Stream: "s2"}))(t).Recv()
	wantStatus(t, err, grpccodes.PermissionDenied, "does not permit")
	err = conn.Invoke(ctx, api.Groups_Read_FullMethodName, &api.ReadRequest{Stream: "s"}, new(api.ReadResponse))
	wantStatus(t, err, grpccodes.PermissionDenied, "only Read and Follow")
	_, err = must.Get(api.NewGroupsClient(conn).Consume(ctx))(t).Recv()
	wantStatus(t, err, grpccodes.PermissionDenied, "only Read and Follow")
}

func checkTokenOverGRPCWeb(t *testing.T, base, token string) {
	for _, row := range []struct{ method, stream, token, want string }{
		{"Streams/Read", "s", token, "hello"},
		{"Streams/Read", "s2", token, "grpc-status: 7"},
		{"Streams/Follow", "s2", token, "grpc-status: 7"},
		{"Groups/Read", "s", token, "grpc-status: 7"},
		{"Streams/Read", "s", "x", "grpc-status: 16"},
	} {
		message := must.Get(proto.Marshal(&api.ReadRequest{Stream: row.stream}))(t)
		frame := append(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(message))), message...)
		request(t, "POST", base+"/millrace.v1."+row.method, string(frame),
			"Content-Type: application/grpc-web+proto", "Authorization: bearer "+row.token).want(t, 200, row.want)
	}
}

func TestTokensAreOffByDefault(t *testing.T) {
	t.Parallel()
	p := node.NewServer(t, t.TempDir(), "--slowlog-log-slower-than", "0")
	c, entries, token := p.Client(), p.Console()+"/v1/streams/s/entries", tokenFor(t, tokenKey, time.Hour)
	request(t, "POST", entries, `{"a": 1}`, "Authorization: Bearer for-a-proxy").want(t, 200, "id")
	request(t, "GET", p.Console()+"/metrics", "", "Authorization: Bearer for-a-proxy").want(t, 200, "millrace")
	must.Get(api.NewStreamsClient(grpcTo(t, p.Console())).Info(withToken(t, "for-a-proxy"), &api.StreamInfoRequest{Stream: "s"}))(t)
	node.MustDo(t, c, "CONFIG", "SET", "http-token-key-alternate", tokenKey)
	request(t, "GET", entries+"?token="+token, "").want(t, 401, "disabled")

	err := c.ConfigSet(t.Context(), "http-token-key", "SESAME").Err()
	if !strings.Contains(fmt.Sprint(err), "at least 32 bytes") {
		t.Errorf("a short key: %v", err)
	}
	node.MustDo(t, c, "CONFIG", "SET", "http-token-key", otherTokenKey)
	request(t, "GET", entries+"?token="+token, "").want(t, 200, `"a"`)

	node.MustDo(t, c, "CONFIG", "SET", "timeout", "9")
	waittest.Until(t, "the last command in the log", func() bool { return strings.Contains(p.Log(), "CONFIG SET timeout 9") })
	shown := []any{err, p.Log(), request(t, "GET", p.Console()+"/history", "").body}
	for _, line := range []string{
		"CONFIG GET *", "CONFIG GET http-token-key", "MILLRACE SETTINGS", "SLOWLOG GET -1", "MILLRACE OVERVIEW", "MILLRACE HISTORY - + 10", "INFO everything",
	} {
		shown = append(shown, node.MustDo(t, c, redisconn.Args(strings.Fields(line))...))
	}
	for _, value := range shown {
		if text := fmt.Sprintf("%s", value); strings.Contains(text, "SESAME") {
			t.Errorf("a key is shown: %s", text)
		}
	}
}

// A revoked follow delivers no further entry, and ends even if there is none.
func TestFollowEndsWhenItsTokenIsRevoked(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		command []any
		code    grpccodes.Code
	}{
		"key removed":     {[]any{"CONFIG", "SET", "http-token-key", otherTokenKey}, grpccodes.Unauthenticated},
		"tokens disabled": {[]any{"CONFIG", "SET", "http-token-key", ""}, grpccodes.Unauthenticated},
		"another user":    {[]any{"CONFIG", "SET", "http-token-user", "nobody"}, grpccodes.PermissionDenied},
		"user disabled":   {[]any{"ACL", "SETUSER", "browser", "off"}, grpccodes.PermissionDenied},
		"user deleted":    {[]any{"ACL", "DELUSER", "browser"}, grpccodes.PermissionDenied},
		"keys withdrawn":  {[]any{"ACL", "SETUSER", "browser", "resetkeys"}, grpccodes.PermissionDenied},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := node.NewServer(t, t.TempDir(), "--http-token-key", tokenKey, "--http-token-user", "browser")
			c, streams := p.Client(), api.NewStreamsClient(grpcTo(t, p.Console()))
			node.MustDo(t, c, "ACL", "SETUSER", "browser", "on", "%R~*", "+@read")
			ctx := withToken(t, tokenFor(t, tokenKey, time.Hour))
			busy, idle := must.Get(streams.Follow(ctx, &api.FollowRequest{Stream: "s"}))(t), must.Get(streams.Follow(ctx, &api.FollowRequest{Stream: "chat:1"}))(t)
			must.Get(busy.Recv())(t)
			must.Get(idle.Recv())(t)

			node.MustDo(t, c, "CONFIG", "SET", "http-token-key", otherTokenKey, "http-token-key-alternate", tokenKey) // a rotation revokes nothing
			node.MustDo(t, c, "XADD", "s", "*", "f", "v")
			must.Get(busy.Recv())(t)
			node.MustDo(t, c, "CONFIG", "SET", "http-token-key", tokenKey, "http-token-key-alternate", "")

			node.MustDo(t, c, row.command...)
			node.MustDo(t, c, "XADD", "s", "*", "f", "v")
			_, err := busy.Recv()
			wantStatus(t, err, row.code, "")
			_, err = idle.Recv()
			wantStatus(t, err, row.code, "token")
		})
	}
}

func TestFollowEndsWhenItsTokenExpires(t *testing.T) {
	t.Parallel()
	p := node.NewServer(t, t.TempDir(), "--http-token-key", tokenKey, "--requirepass", "admin")
	var address string
	var response *http.Response
	waittest.Until(t, "a follow opens before its token expires", func() bool {
		address = p.Console() + "/v1/streams/s/follow?token=" + tokenFor(t, tokenKey, 500*time.Millisecond)
		response = must.Get((&http.Client{Timeout: waittest.Patience}).Get(address))(t)
		t.Cleanup(func() { response.Body.Close() })
		return response.StatusCode != http.StatusUnauthorized
	})
	if events := must.Get(io.ReadAll(response.Body))(t); !bytes.Contains(events, []byte("event: failure")) || !bytes.Contains(events, []byte("expired")) {
		t.Errorf("events: %s", events)
	}
	request(t, "GET", address, "", "Accept: text/event-stream", "Last-Event-ID: 0-0").want(t, 401, "expired")
}

// Each node serves a token from millrace token, whether or not it leads the stream's partition.
func TestTokenWorksOnEveryNode(t *testing.T) {
	t.Parallel()
	cluster := node.NewCluster(t, "--partitions", "2", "--http-token-key", tokenKey, "--http-token-user", "browser")
	c := cluster.Nodes[0].Client()
	node.MustDo(t, c, "ACL", "SETUSER", "browser", "on", "%R~s", "%R~chat:topic", "+@read")
	node.MustDo(t, c, "XQ.TOPIC", "chat:topic", "SHARDS", 4, "KEY", "k")
	printed := node.NewShell(t, cluster.Nodes[0].Addr).Succeeds("MILLRACE_HTTP_TOKEN_KEY=" + tokenKey + " millrace token --stream s --prefix chat: --ttl 1d")
	token := strings.TrimSpace(printed)
	for i, member := range cluster.Nodes {
		waittest.Until(t, "the node has the user", func() bool { return member.Client().Do(t.Context(), "ACL", "GETUSER", "browser").Err() == nil })
		streams := api.NewStreamsClient(grpcTo(t, member.Console()))
		for _, stream := range []string{"s", "chat:topic"} {
			follow := must.Get(streams.Follow(withToken(t, token), &api.FollowRequest{Stream: stream, After: "$"}))(t)
			must.Get(follow.Recv())(t)
			id := node.MustDo(t, c, "XADD", stream, "*", "k", i)
			if entries := must.Get(follow.Recv())(t).Entries; len(entries) != 1 || entries[0].Id != id {
				t.Errorf("node %d, %s: %v, want %s", i, stream, entries, id)
			}
			request(t, "GET", member.Console()+"/v1/streams/"+stream+"/entries?token="+token, "").want(t, 200, id.(string))
		}
		_, err := streams.Read(withToken(t, token), &api.ReadRequest{Stream: "chat:1"})
		wantStatus(t, err, grpccodes.PermissionDenied, "")
	}
}
