package web

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/integration/node"
)

// httpResponse is a response to a plain HTTP request.
type httpResponse struct {
	*http.Response
	body []byte
}

// request sends a request, with header lines like "Origin: http://localhost".
func request(t *testing.T, method, address, body string, header ...string) httpResponse {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), method, address, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	for _, line := range header {
		name, value, _ := strings.Cut(line, ": ")
		r.Header.Set(name, value)
	}
	response, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		t.Fatal(err)
	}
	return httpResponse{response, text}
}

// The response for an unknown path points to the API's endpoints.
func TestAPIAnswersUnknownAddresses(t *testing.T) {
	t.Parallel()
	p := node.NewServer(t, t.TempDir())
	if page := request(t, "GET", p.Console()+"/v1", ""); page.StatusCode != http.StatusOK || !strings.Contains(string(page.body), "POST /v1/streams/{stream}/entries") {
		t.Errorf("the page: %s\n%s", page.Status, page.body)
	}
	for _, c := range []struct {
		method, path    string
		status          int
		allow, wantText string
	}{
		{"GET", "/v1/stream", http.StatusNotFound, "", "see /v1 for all endpoints"},
		{"PATCH", "/v1/streams/s", http.StatusMethodNotAllowed, "GET, DELETE", "GET and DELETE, not PATCH"},
	} {
		got := request(t, c.method, p.Console()+c.path, "")
		if got.StatusCode != c.status || got.Header.Get("Allow") != c.allow || !strings.Contains(string(got.body), c.wantText) || got.Header.Get("Content-Type") != "application/json" {
			t.Errorf("%s %s: %s, allows %q: %s", c.method, c.path, got.Status, got.Header.Get("Allow"), got.body)
		}
	}
}
