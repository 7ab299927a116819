package server_test

import (
	"fmt"
	"io"
	"net/http"
	"runtime"
	"slices"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/emptypb"

	api "github.com/millrace-io/millrace/api/millrace/v1"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/servertest"
)

// request returns the status and the body of the response. header has names and values.
func (p *node) request(t *testing.T, method, path, body string, header ...string) string {
	t.Helper()
	r, err := http.NewRequest(method, "http://"+p.http+path, strings.NewReader(body))
	must.OK(t, err)
	for pair := range slices.Chunk(header, 2) {
		r.Header.Set(pair[0], pair[1])
	}
	response, err := http.DefaultClient.Do(r)
	must.OK(t, err)
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	must.OK(t, err)
	return fmt.Sprint(response.StatusCode, " ", string(text))
}

func (p *node) dialGRPC(t *testing.T) *grpc.ClientConn {
	conn, err := grpc.NewClient(p.http, grpc.WithTransportCredentials(insecure.NewCredentials()))
	must.OK(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	return conn
}

func TestProtectedModeRejectsForwardedRequests(t *testing.T) {
	t.Parallel()
	p := start(t, servertest.OnHTTP("127.0.0.1:0"))
	c, streams := p.dial(t), api.NewStreamsClient(p.dialGRPC(t))
	c.Must(t, "XADD jobs * f v")
	want := func(status string, header ...string) {
		t.Helper()
		for _, path := range []string{"/v1/streams/jobs/entries", "/metrics", "/"} {
			if got := p.request(t, "GET", path, "", header...); !strings.HasPrefix(got, status) {
				t.Errorf("%s with %q: %.100s, want %s", path, header, got, status)
			}
		}
		_, err := streams.Read(metadata.AppendToOutgoingContext(t.Context(), header...), &api.ReadRequest{Stream: "jobs"})
		if (err == nil) != (status == "200") {
			t.Errorf("gRPC with %q: %v, want %s", header, err, status)
		}
	}
	const login = "Basic ZGVmYXVsdDp4" // default:x
	want("200")                        // leaves a shared connection, which forwarded requests must not use
	for _, name := range []string{"X-Forwarded-For", "X-Forwarded-Proto", "Forwarded", "X-Real-IP", "Via"} {
		want("403", name, "127.0.0.1")
	}
	want("403", "X-Forwarded-For", "192.0.2.7", "Authorization", login)
	want("200")
	if got := p.request(t, "GET", "/readyz", "", "X-Forwarded-For", "192.0.2.7"); !strings.HasPrefix(got, "200") {
		t.Errorf("a forwarded health check: %s", got)
	}
	c.Must(t, "CONFIG SET protected-mode no")
	want("200", "X-Forwarded-For", "192.0.2.7")
	c.Must(t, "CONFIG SET protected-mode yes requirepass x")
	want("200", "X-Forwarded-For", "192.0.2.7", "Authorization", login)
}

func TestRequestOfTinyFieldsIsRejectedBeforeItIsDecoded(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "the gate's race build has no inlining, without which iterators allocate")
	if suite.RerunAlone(t) { // maxmemory limits the whole process
		return
	}
	const size, maxMemory = 10 << 20, 128 << 20
	runtime.GC()
	p := start(t, servertest.OnHTTP("127.0.0.1:0"), func(c *config.Config) { c.MaxMemory = maxMemory })
	conn := p.dialGRPC(t)
	post := func(path, begin, element, end string) func() string {
		return func() string {
			return p.request(t, "POST", "/v1/streams/s"+path, begin+strings.Repeat(element+",", size/(len(element)+1))+element+end)
		}
	}
	call := func(method string, element proto.Message) func() string {
		return func() string {
			encoded, err := proto.Marshal(element)
			must.OK(t, err)
			request := new(emptypb.Empty)
			request.ProtoReflect().SetUnknown(slices.Repeat(encoded, size/len(encoded)))
			return fmt.Sprint(conn.Invoke(t.Context(), method, request, new(emptypb.Empty)))
		}
	}
	for name, send := range map[string]func() string{
		"JSON fields":  post("/entries", "{", `"a":1`, "}"),
		"JSON pairs":   post("/entries", "[", `[1,1]`, "]"),
		"JSON entries": post("/batches", `{"entries":[`, `{"fields":{"a":1}}`, "]}"),
		"gRPC fields":  call(api.Streams_Append_FullMethodName, &api.AppendRequest{Fields: []*api.Field{{Name: "a"}}}),
		"gRPC entries": call(api.Streams_AppendBatch_FullMethodName, &api.AppendBatchRequest{Entries: []*api.NewEntry{{Fields: []*api.Field{{Name: "a"}}}}}),
	} {
		var before, after runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&before)
		got := send()
		runtime.ReadMemStats(&after)
		if !strings.Contains(got, "not enough memory for a request") && !strings.Contains(got, "exceeds the limit") {
			t.Errorf("%s: %.200s, want a rejection", name, got)
		}
		if allocated := after.TotalAlloc - before.TotalAlloc; allocated > maxMemory {
			t.Errorf("%s: allocated %d MiB, want at most maxmemory", name, allocated>>20)
		}
	}
	runtime.GC()
	got := p.request(t, "POST", "/v1/streams/s/entries", `{"numbers":[`+strings.Repeat("1,", 1<<20)+"1]}")
	if !strings.HasPrefix(got, "200") {
		t.Errorf("one value with a million numbers: %.200s", got)
	}
	got = p.request(t, "POST", "/v1/streams/s/batches", `{"entries":[`+strings.Repeat(`{"fields":{"a":1}},`, 10_000)+`{"fields":{"a":1}}]}`)
	if !strings.HasPrefix(got, "200") {
		t.Errorf("a batch of 10,000 entries: %.200s", got)
	}
}

func TestLiveAnswersPassProxies(t *testing.T) {
	p := start(t, servertest.OnHTTP("auto"))
	p.dial(t).Must(t, "XADD s * f v")
	for path, accept := range map[string]string{
		"/": "text/event-stream", "/v1/streams/s/follow": "text/event-stream", "/v1/channels/c/messages": "", "/run?command=PING": "text/plain", "/tail": "text/plain",
	} {
		method := "GET"
		if accept == "text/plain" {
			method = "POST"
		}
		r, err := http.NewRequestWithContext(t.Context(), method, "http://"+p.http+path, nil)
		must.OK(t, err)
		r.Header.Set("Accept", accept)
		resp, err := http.DefaultClient.Do(r)
		must.OK(t, err)
		defer resp.Body.Close()
		if got := resp.Header.Get("X-Accel-Buffering"); resp.StatusCode != http.StatusOK || got != "no" {
			t.Errorf("%s: %s, X-Accel-Buffering is %q", path, resp.Status, got)
		}
	}
}
