package web_test

import (
	"encoding/base64"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/must"
)

// Browser libraries expect errors in the gRPC trailers, even for a call that was rejected before it started.
func TestRefusedGRPCWebCallsHaveAGRPCStatus(t *testing.T) {
	addr := serve(t, &fake{serves: true, replies: "-WRONGPASS no\r\n"})
	for _, kind := range []string{"application/grpc-web+proto", "application/grpc-web-text"} {
		r, err := http.NewRequest("POST", "http://"+addr+"/millrace.v1.Streams/Append", strings.NewReader("\x00\x00\x00\x00\x00"))
		must.OK(t, err)
		r.Header.Set("Content-Type", kind)
		r.SetBasicAuth("ann", "wrong")
		resp, err := http.DefaultClient.Do(r)
		must.OK(t, err)
		body, err := io.ReadAll(resp.Body)
		resp.Body.Close()
		if text, isText := base64.StdEncoding.DecodeString(string(body)); isText == nil {
			body = text
		}
		if err != nil || resp.StatusCode != http.StatusOK || resp.Header.Get("Content-Type") != kind || !strings.Contains(string(body), "grpc-status: 16\r\n") {
			t.Errorf("%s: %s %v %q %v", kind, resp.Status, resp.Header, body, err)
		}
	}
}
