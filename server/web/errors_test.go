package web_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"regexp"
	"strings"
	"testing"
)

// pingReply is the reply to the PING that precedes the commands of a request.
const pingReply = "+OK\r\n"

// refusals has a request for each API error in docs/build/api.md, keyed by its code, its status and the error prefix that a Redis
// client gets. The default path reads a stream.
var refusals = map[string]struct {
	replies      string // the node's replies to the request's commands
	starting     bool
	method, path string
	header       map[string]string
	twice        bool // only the second request is rejected
}{
	"INVALID_ARGUMENT 400 ERR":          {replies: pingReply + "-ERR no ID\r\n"},
	"INVALID_ARGUMENT 400 ":             {replies: pingReply, path: "/v1/streams/s/entries?count=many"},
	"UNAUTHENTICATED 401 ":              {replies: "-WRONGPASS no\r\n", header: map[string]string{"Authorization": "Basic YTpi"}},
	"PERMISSION_DENIED 403 NOPERM":      {replies: pingReply + "-NOPERM no\r\n"},
	"PERMISSION_DENIED 403 ":            {replies: "-DENIED no\r\n"},
	"NOT_FOUND 404 NOGROUP":             {replies: pingReply + "-NOGROUP none\r\n"},
	"NOT_FOUND 404 ERR":                 {replies: pingReply + "-ERR no such key\r\n", path: "/v1/streams/s"},
	"NOT_FOUND 404 ":                    {path: "/v1/stream"},
	"UNIMPLEMENTED 405 ":                {method: "PATCH"},
	"ALREADY_EXISTS 409 BUSYGROUP":      {replies: pingReply + "-BUSYGROUP there\r\n", method: "PUT", path: "/v1/streams/s/groups/g"},
	"FAILED_PRECONDITION 409 WRONGTYPE": {replies: pingReply + "-WRONGTYPE a text\r\n"},
	"OUT_OF_RANGE 413 ":                 {replies: pingReply, path: "/v1/streams/" + strings.Repeat("s", 10_001) + "/entries"},
	"FAILED_PRECONDITION 421 ":          {header: map[string]string{"Host": "shop.example"}},
	"RESOURCE_EXHAUSTED 429 RATE":       {replies: pingReply + "*0\r\n", twice: true},
	"RESOURCE_EXHAUSTED 429 OOM":        {replies: pingReply + "-OOM full\r\n"},
	"RESOURCE_EXHAUSTED 429 FULL":       {replies: pingReply + "-FULL full\r\n"},
	"RESOURCE_EXHAUSTED 429 MISCONF":    {replies: pingReply + "-MISCONF full\r\n"},
	"DATA_LOSS 500 ERR":                 {replies: pingReply + "-ERR cannot read cold entries: checksum mismatch\r\n"},
	"UNKNOWN 500 UNCERTAIN":             {replies: pingReply + "no reply\r\n"},
	"UNAVAILABLE 503 CLUSTERDOWN":       {replies: pingReply + "-CLUSTERDOWN no leader\r\n"},
	"UNAVAILABLE 503 LOADING":           {replies: pingReply + "-LOADING soon\r\n"},
	"UNAVAILABLE 503 TRYAGAIN":          {replies: pingReply + "-TRYAGAIN changing\r\n"},
	"UNAVAILABLE 503 READONLY":          {replies: pingReply + "-READONLY standby\r\n"},
	"UNAVAILABLE 503 ":                  {starting: true},
}

var quoted = regexp.MustCompile("`([A-Z]+)`")

// documented returns the errors in the table in docs/build/api.md, as keys of refusals.
func documented(t *testing.T) (keys []string) {
	t.Helper()
	page, err := os.ReadFile("../../docs/build/api.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(page), "\n## Errors\n")
	section, _, _ = strings.Cut(section, "\n## ")
	for line := range strings.Lines(section) {
		cells := strings.Split(line, "|")
		if !strings.HasPrefix(line, "| `") || len(cells) < 4 {
			continue
		}
		key := strings.Trim(cells[1], " `") + " " + strings.TrimSpace(cells[2]) + " "
		for _, word := range quoted.FindAllStringSubmatch(cells[3], -1) {
			keys = append(keys, key+word[1])
		}
		if strings.TrimSpace(cells[3]) == "" || strings.Contains(cells[3], "or none") {
			keys = append(keys, key)
		}
	}
	return keys
}

func TestErrorsOfTheAPIAreAsDocumented(t *testing.T) {
	keys := documented(t)
	if len(keys) != len(refusals) {
		t.Errorf("docs/build/api.md has %d errors, the test %d", len(keys), len(refusals))
	}
	for _, key := range keys {
		t.Run(key, func(t *testing.T) {
			c, known := refusals[key]
			if !known {
				t.Fatal("docs/build/api.md has this error, the test does not")
			}
			node := &fake{serves: !c.starting, replies: c.replies}
			url := "http://" + serve(t, node) + cmp.Or(c.path, "/v1/streams/s/entries")
			if c.twice {
				node.rate = 1
				send(t, http.MethodGet, url, nil)
			}
			resp, body := send(t, cmp.Or(c.method, http.MethodGet), url, c.header)
			var failed struct {
				Error struct{ Code, Message, Redis string }
			}
			if err := json.Unmarshal([]byte(body), &failed); err != nil {
				t.Fatalf("%v: %s", err, body)
			}
			if got := fmt.Sprintf("%s %d %s", failed.Error.Code, resp.StatusCode, failed.Error.Redis); got != key || failed.Error.Message == "" {
				t.Errorf("got %s: %s", got, body)
			}
		})
	}
}
