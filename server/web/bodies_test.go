package web_test

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"

	api "github.com/millrace-io/millrace/api/millrace/v1"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// head returns the request line and headers of a request, without the body.
func head(path, kind string, size int) string {
	return fmt.Sprintf("POST %s HTTP/1.1\r\nHost: 127.0.0.1\r\nAccept: text/plain\r\nContent-Type: %s\r\nContent-Length: %d\r\n\r\n", path, kind, size)
}

// An unauthorized request is answered before its body has arrived. An authorized client has a limited time to send the body.
func TestBodiesOfRefusedRequestsAreNotRead(t *testing.T) {
	const form = "application/x-www-form-urlencoded"
	for _, row := range []struct {
		name, path, kind string
		replies          string
		status           int
		within           time.Duration
	}{
		{"a call", "/v1/streams/s/entries", "application/json", "-NOAUTH no\r\n", 401, 5 * time.Second},
		{"a call of gRPC-Web", "/millrace.v1.Streams/Append", "application/grpc-web", "-NOAUTH no\r\n", 200, 5 * time.Second},
		{"a form", "/run", form, "-NOAUTH no\r\n", 401, 5 * time.Second},
		{"a call from elsewhere", "/v1/streams/s/entries", "application/json", "-DENIED no\r\n", 403, 5 * time.Second},
		{"a page that does not exist", "/none", "text/plain", "", 404, 5 * time.Second},
		{"a call of a client", "/v1/streams/s/entries", "application/json", pingReply, 400, 65 * time.Second},
		{"a form of a client", "/run", form, pingReply, 400, 65 * time.Second},
		{"a login", "/login", form, "", 400, 65 * time.Second},
	} {
		t.Run(row.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				conn := serveInProcess(t, &fake{serves: true, replies: row.replies})("127.0.0.1")
				began := time.Now()
				go io.WriteString(conn, head(row.path, row.kind, 1000)+"x") // the server may not read all of it
				in := bufio.NewReader(conn)
				resp, err := http.ReadResponse(in, nil)
				must.OK(t, err)
				io.Copy(io.Discard, resp.Body)
				_, err = in.ReadByte()
				if took := time.Since(began).Truncate(time.Second); resp.StatusCode != row.status || err != io.EOF || took > row.within+time.Second {
					t.Errorf("%s, and the connection ended after %s with %v, want %d within %s", resp.Status, took, err, row.status, row.within)
				}
			})
		})
	}
}

// A client that sends a large request before reading still receives the reason for the rejection.
func TestRefusalReachesAClientThatSendsALargeBody(t *testing.T) {
	conn, err := net.Dial("tcp", serve(t, &fake{serves: true, replies: "-NOAUTH no\r\n"}))
	must.OK(t, err)
	defer conn.Close()
	const size = 20 << 20 // larger than the socket buffers
	if _, err := io.WriteString(conn, head("/v1/streams/s/entries", "application/json", size)+strings.Repeat("x", size)); err != nil {
		t.Fatal(err)
	}
	if resp, err := http.ReadResponse(bufio.NewReader(conn), nil); err != nil || resp.StatusCode != http.StatusUnauthorized {
		t.Errorf("got %v, %v", resp, err)
	}
}

// A request counts toward maxmemory until it has been executed. If memory is short, it is rejected before it has fully arrived.
func TestBodiesCountForMemory(t *testing.T) {
	node := &fake{serves: true, replies: pingReply + "+1-0\r\n+1-0\r\n"}
	addr := serve(t, node)
	conn, err := grpc.NewClient(addr, grpc.WithTransportCredentials(insecure.NewCredentials()))
	must.OK(t, err)
	defer conn.Close()
	value := strings.Repeat("x", 300_000)
	for _, row := range []struct {
		memory int64
		status int
		code   codes.Code
	}{{100_000, 429, codes.ResourceExhausted}, {800_000, 429, codes.ResourceExhausted}, {2 << 20, 200, codes.OK}} {
		node.memory, node.maxRequest = row.memory, 1<<20
		resp, err := http.Post("http://"+addr+"/v1/streams/s/entries", "application/json", strings.NewReader(`{"f": "`+value+`"}`))
		must.OK(t, err)
		resp.Body.Close()
		_, err = api.NewStreamsClient(conn).Append(t.Context(), &api.AppendRequest{Stream: "s", Fields: []*api.Field{{Name: "f", Value: []byte(value)}}})
		if resp.StatusCode != row.status || status.Code(err) != row.code {
			t.Errorf("with %d bytes: %s, by gRPC %v", row.memory, resp.Status, err)
		}
		if n := atomic.LoadInt64(&node.reserved); n != 0 {
			t.Errorf("%d bytes are counted afterwards", n)
		}
	}
}

// An unauthorized gRPC call is answered before its request has arrived.
func TestGRPCRefusesCallsBeforeItReadsThem(t *testing.T) {
	conn, err := grpc.NewClient(serve(t, &fake{serves: true, replies: "-NOAUTH no\r\n"}), grpc.WithTransportCredentials(insecure.NewCredentials()))
	must.OK(t, err)
	defer conn.Close()
	ctx, cancel := context.WithTimeout(t.Context(), waittest.Patience)
	defer cancel()
	for call, want := range map[string]codes.Code{
		"/millrace.v1.Streams/Append": codes.Unauthenticated, "/millrace.v1.Groups/Consume": codes.Unauthenticated,
		"/millrace.v1.Nodes/Health": codes.OK, "/grpc.health.v1.Health/Check": codes.OK,
		"/grpc.reflection.v1.ServerReflection/ServerReflectionInfo": codes.Unauthenticated,
	} {
		s, err := conn.NewStream(ctx, &grpc.StreamDesc{ClientStreams: true, ServerStreams: true}, call)
		must.OK(t, err)
		if err := s.RecvMsg(new(api.HealthResponse)); status.Code(err) != want {
			t.Errorf("%s: %v, want %s", call, err, want)
		}
	}
}

func TestGRPCHealthHasTheWarnings(t *testing.T) {
	conn, err := grpc.NewClient(serve(t, &fake{serves: true, replies: findings}), grpc.WithTransportCredentials(insecure.NewCredentials()))
	must.OK(t, err)
	defer conn.Close()
	health := must.Get(api.NewNodesClient(conn).Health(t.Context(), new(api.HealthRequest)))(t)
	if got, want := strings.Join(health.GetWarnings(), "\n"), "Node b is down. Start it."; got != want {
		t.Errorf("warnings %q, want %q", got, want)
	}
}
