package web_test

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// send sends a request with the given headers and returns the response and its body.
func send(t *testing.T, method, url string, headers map[string]string) (*http.Response, string) {
	t.Helper()
	r, err := http.NewRequest(method, url, nil)
	must.OK(t, err)
	for name, value := range headers {
		r.Header.Set(name, value)
	}
	r.Host = r.Header.Get("Host") // defaults to the URL's host
	client := http.Client{Timeout: waittest.Patience, Transport: &http.Transport{DisableKeepAlives: true}}
	resp, err := client.Do(r)
	must.OK(t, err)
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	must.OK(t, err)
	return resp, string(body)
}

// A browser sends a CORS preflight request before a page from another origin may call the API.
func TestPagesOfAllowedOriginsMayCall(t *testing.T) {
	const shop = "https://shop.example"
	addr := serve(t, &fake{serves: true, origin: shop})
	for _, row := range []struct {
		name, path, headers, origin, allowed string
	}{
		{"plain HTTP", "/v1/streams/s/entries", "content-type", shop, shop},
		{"gRPC-Web", "/millrace.v1.Streams/Append", "content-type,x-grpc-web", shop, shop},
		{"the console", "/run", "content-type", shop, ""},
		{"another origin", "/v1/streams/s/entries", "content-type", "https://evil.example", ""},
		{"another origin by gRPC-Web", "/millrace.v1.Streams/Append", "content-type,x-grpc-web", "https://evil.example", ""},
	} {
		t.Run(row.name, func(t *testing.T) {
			resp, _ := send(t, http.MethodOptions, "http://"+addr+row.path, map[string]string{
				"Origin": row.origin, "Access-Control-Request-Method": "POST", "Access-Control-Request-Headers": row.headers,
			})
			if got := resp.Header.Get("Access-Control-Allow-Origin"); got != row.allowed {
				t.Errorf("%d, allowed is %q, want %q", resp.StatusCode, got, row.allowed)
			}
		})
	}
}

// A browser's EventSource gives up permanently after a response that is not an event stream. A starting node therefore sends an empty
// event stream, which makes the browser reconnect.
func TestEventSourceReconnectsToANodeThatStarts(t *testing.T) {
	url := "http://" + serve(t, &fake{}) + "/v1/streams/s/follow"
	resp, body := send(t, http.MethodGet, url, map[string]string{"Accept": "text/event-stream"})
	if resp.StatusCode != http.StatusOK || resp.Header.Get("Content-Type") != "text/event-stream" || !strings.HasPrefix(body, "event: failure\n") {
		t.Errorf("EventSource gets %d %v %q", resp.StatusCode, resp.Header, body)
	}
	resp, body = send(t, http.MethodGet, url, nil)
	if resp.StatusCode != http.StatusServiceUnavailable {
		t.Errorf("other clients get %d %q", resp.StatusCode, body)
	}
}
