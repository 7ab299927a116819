package web_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/tidwall/redcon"

	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/server/observe/overview"
	"github.com/millrace-io/millrace/server/web"
	"github.com/millrace-io/millrace/server/web/console"
)

// fake is a node with canned replies.
type fake struct {
	serves  bool
	writes  overview.Writes // the zero value allows writes
	hosts   string
	origin  string // the allowed CORS origin
	replies string // RESP replies to a client's commands, one per line
	rate    int    // calls per second
	f       stats.Node

	maxRequest int   // request size limit in bytes; 0 means 10,000
	memory     int64 // available for requests
	reserved   int64
}

func (f *fake) Serves() bool                              { return f.serves }
func (f *fake) Stats(stats.Kinds) *stats.Node             { return &f.f }
func (f *fake) MayRead(string, string) func(string) bool  { return func(string) bool { return true } }
func (f *fake) Writes() overview.Writes                   { return f.writes }
func (f *fake) Faults() overview.Faults                   { return overview.Faults{} }
func (f *fake) MaxClients() int                           { return 16 }
func (f *fake) WantsCertificate() bool                    { return false }
func (f *fake) UserChanges() uint64                       { return 0 }
func (f *fake) May(string, string, [][]byte) bool         { return true }
func (f *fake) Free(bytes int)                            { atomic.AddInt64(&f.reserved, -int64(bytes)) }
func (f *fake) MaxRequestSize() int                       { return cmp.Or(f.maxRequest, 10_000) }
func (f *fake) CallRate() int                             { return f.rate }
func (f *fake) Tokens() (keys [2]string, user string)     { return keys, "" }
func (f *fake) MayReadAs(string, string) bool             { return true }
func (f *fake) IsOrigin(name string) bool                 { return name == f.origin }
func (f *fake) Track(func(string)) (func(string), func()) { return func(string) {}, func() {} }
func (f *fake) IsHost(name string) bool                   { return net.ParseIP(name) != nil || name == f.hosts }

func (f *fake) CheckLogin(context.Context, net.Addr, net.Addr, string, string) error { return nil }

func (f *fake) Reserve(bytes int) bool {
	if atomic.LoadInt64(&f.reserved)+int64(bytes) > f.memory {
		return false
	}
	atomic.AddInt64(&f.reserved, int64(bytes))
	return true
}

// Dial returns a connection that sends the next reply after each command.
func (f *fake) Dial(context.Context, net.Addr, net.Addr) (net.Conn, error) {
	if f.replies == "" {
		return nil, errors.New("the node is gone")
	}
	served, client := net.Pipe()
	go func() {
		commands := redcon.NewReader(served)
		for rest := []byte(f.replies); ; {
			if _, err := commands.ReadCommand(); err != nil {
				return
			}
			size, _ := redcon.ReadNextRESP(rest)
			size = cmp.Or(size, len(rest)) // a malformed reply is sent as it is
			if size > 0 {
				served.Write(rest[:size])
			}
			rest = rest[size:]
		}
	}()
	return client, nil
}

// serve runs a server for a node until the test ends, and returns its address.
func serve(t *testing.T, node web.Node) string {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	must.OK(t, err)
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- web.New(node, console.New, slog.New(slog.DiscardHandler)).Run(ctx, ln, nil) }()
	t.Cleanup(func() {
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
	return ln.Addr().String()
}

// get fetches a page. A non-empty host overrides the Host header.
func get(t *testing.T, addr, path, host, login string) (status int, body string) {
	t.Helper()
	r, err := http.NewRequest("GET", "http://"+addr+path, nil)
	must.OK(t, err)
	r.Host = host
	if user, password, ok := strings.Cut(login, ":"); ok {
		r.SetBasicAuth(user, password)
	}
	client := http.Client{Timeout: waittest.Patience, Transport: &http.Transport{DisableKeepAlives: true}}
	resp, err := client.Do(r)
	must.OK(t, err)
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	must.OK(t, err)
	return resp.StatusCode, string(b)
}

var (
	hangs  = overview.Writes{State: overview.WritesHang, Why: "it hangs", Do: "Restart it"}
	full   = overview.Writes{State: overview.WritesNoDisk, Why: "no disk", Do: "Free it"}
	memory = overview.Writes{State: overview.WritesNoMemory, Why: "no memory", Do: "Free it"}
)

// findings is a MILLRACE OVERVIEW reply with one finding.
var findings = func() string {
	const report = `{"look": [{"about": "Node b", "text": "is down. Start it."}]}`
	return fmt.Sprintf("$%d\r\n%s\r\n", len(report), report)
}()

func TestAnswers(t *testing.T) {
	const ok = "$2\r\nhi\r\n"
	for _, row := range []struct {
		name              string
		node              fake
		path, host, login string
		status            int
		has               string
	}{
		{name: "it lives while it starts", path: "/healthz", status: 200, has: "ok\n"},
		{name: "it hangs", node: fake{writes: hangs}, path: "/healthz", status: 503, has: "Clients cannot write here: it hangs. Restart it.\n"},
		{name: "it lives while its disk is full", node: fake{writes: full}, path: "/healthz", status: 200, has: "ok\n"},
		{name: "it is not ready", node: fake{writes: full}, path: "/readyz", status: 503, has: "Clients cannot write here: no disk. Free it.\n"},
		{name: "no other node would serve better", node: fake{writes: memory}, path: "/readyz", status: 200, has: "Clients cannot write here: no memory. Free it.\n"},
		{name: "it takes no changes", node: fake{writes: memory}, path: "/readyz?writes", status: 503, has: "Clients cannot write here: no memory. Free it.\n"},
		{name: "it takes changes", node: fake{}, path: "/readyz?writes", status: 200, has: "ready\n"},
		{name: "it is ready", node: fake{serves: true}, path: "/readyz", host: "any.example", status: 200, has: "ready\n"},
		{name: "ready, with warnings", node: fake{serves: true, replies: findings}, path: "/readyz", status: 200, has: "ready\nNode b is down. Start it.\n"},
		{name: "not ready, with warnings", node: fake{serves: true, replies: findings, writes: full}, path: "/readyz", status: 503, has: "Clients cannot write here: no disk. Free it.\nNode b is down. Start it.\n"},
		{name: "the API has the warnings", node: fake{serves: true, replies: findings}, path: "/v1/health", status: 200, has: `"warnings": ["Node b is down. Start it."]`},
		{name: "the API has them for a login", node: fake{serves: true, replies: "+OK\r\n" + findings}, path: "/v1/health", host: "db", login: ":x", status: 200, has: "Node b is down"},
		{name: "no figures while it starts", path: "/metrics", status: 503, has: "starting"},
		{name: "figures", node: fake{serves: true, replies: ok}, path: "/metrics", status: 200, has: "\nredis_up 1\n"},
		{name: "a foreign name", node: fake{serves: true, replies: ok}, path: "/metrics", host: "evil.example", status: 421, has: "http-hosts"},
		{name: "a name that is set", node: fake{serves: true, replies: ok, hosts: "db"}, path: "/metrics", host: "db:80", status: 200, has: "redis_up"},
		{name: "any name with a login", node: fake{serves: true, replies: "+OK\r\n" + ok}, path: "/metrics", host: "db", login: ":x", status: 200, has: "redis_up"},
		{name: "no login", node: fake{serves: true, replies: "-NOAUTH Authentication required.\r\n"}, path: "/metrics", status: 401, has: "password"},
		{name: "a wrong password", node: fake{serves: true, replies: "-WRONGPASS no\r\n"}, path: "/metrics", login: "u:x", status: 401, has: "password"},
		{name: "protected mode", node: fake{serves: true, replies: "-DENIED no\r\n"}, path: "/metrics", status: 403, has: "requirepass"},
		{name: "a user without INFO", node: fake{serves: true, replies: "+OK\r\n-NOPERM no\r\n"}, path: "/metrics", login: "u:x", status: 403, has: "INFO"},
		{name: "the node is gone", node: fake{serves: true}, path: "/metrics", status: 503, has: "gone"},
		{name: "no such page", node: fake{serves: true}, path: "/metric", status: 404},
	} {
		t.Run(row.name, func(t *testing.T) {
			status, body := get(t, serve(t, &row.node), row.path, row.host, row.login)
			if status != row.status || !strings.Contains(body, row.has) {
				t.Errorf("%d %q, want %d with %q", status, body, row.status, row.has)
			}
		})
	}
}

// Findings name nodes, streams and consumers. Clients without permission to see them get only the status.
func TestFindingsAreForThoseWhoMaySeeThem(t *testing.T) {
	for name, replies := range map[string]string{"no login": "-NOAUTH no\r\n", "no right": "-NOPERM no\r\n", "no answer": "$100\r\n"} {
		if status, body := get(t, serve(t, &fake{serves: true, replies: replies}), "/readyz", "", ""); status != 200 || body != "ready\n" {
			t.Errorf("%s: %d %q", name, status, body)
		}
	}
	foreign := &fake{serves: true, replies: findings}
	if status, body := get(t, serve(t, foreign), "/readyz", "evil.example", ""); status != 200 || body != "ready\n" {
		t.Errorf("a foreign name: %d %q", status, body)
	}
}

func TestAPIHealthWithholdsWarningsLikeReadyz(t *testing.T) {
	for _, row := range []struct{ name, replies, host, login string }{
		{name: "no login", replies: "-NOAUTH no\r\n"},
		{name: "no permission", replies: "-NOPERM no\r\n"},
		{name: "a wrong password", replies: "-WRONGPASS no\r\n" + findings, login: "u:x"},
		{name: "a foreign name", replies: findings, host: "evil.example"},
	} {
		status, body := get(t, serve(t, &fake{serves: true, replies: row.replies}), "/v1/health", row.host, row.login)
		if status != 200 || !strings.Contains(body, `"ready": true`) || strings.Contains(body, "Node b") {
			t.Errorf("%s: %d %q, want ready without warnings", row.name, status, body)
		}
	}
}

func TestIncompleteTopicExportsNoTotals(t *testing.T) {
	node := &fake{serves: true, replies: "$2\r\nhi\r\n"}
	node.f.Streams.Shown = []stats.Stream{{Name: "t", Shown: []stats.Group{{Name: "g"}}, Topic: &stats.Topic{Shards: 4, Found: make([]stats.Shard, 3)}}}
	_, body := get(t, serve(t, node), "/metrics", "", "")
	if !strings.Contains(body, `millrace_topic_shards_unavailable{db="db0",stream="t"} 1`) || strings.Count(body, `stream="t"`) != 2 {
		t.Errorf("want only the numbers of shards in\n%s", body)
	}
}

// Clients choose the names of errors, streams and groups. They must become valid labels, and no two may become the same:
// Prometheus would then reject all metrics.
func TestHostileNamesAreText(t *testing.T) {
	long := strings.Repeat("ü", 200)
	node := &fake{serves: true, replies: "$2\r\nhi\r\n"}
	node.f.Errors = []stats.Error{{Code: "a\"} 7\n#\\", Count: 1}, {Code: "\xff<b>", Count: 2}, {Code: `\xff<b>`, Count: 3}}
	for i, name := range []string{long + "a", long + "b", "\xff", `\xff`, `\`, ""} {
		node.f.Streams.Shown = append(node.f.Streams.Shown, stats.Stream{Name: name, Length: uint64(i), Shown: []stats.Group{{Name: name, EntriesRead: -1}}})
	}
	_, body := get(t, serve(t, node), "/metrics", "", "")
	for _, want := range []string{
		`redis_errors_total{err="a\"} 7\\x0a#\\"} 1`, `redis_errors_total{err="\\xff<b>"} 2`, `redis_errors_total{err="\\x5cxff<b>"} 3`,
		`redis_stream_length{db="db0",stream="\\xff"} 2`, `redis_stream_length{db="db0",stream=""} 5`,
	} {
		if !strings.Contains(body, "\n"+want+"\n") {
			t.Errorf("no line %s in\n%s", want, body)
		}
	}
	if n := strings.Count(body, "\nredis_stream_length{"); n != 6 {
		t.Errorf("%d streams of 6 in\n%s", n, body)
	}
	if strings.Contains(body, "redis_stream_group_entries_read{") {
		t.Error("a number that is not known is shown")
	}
}

// A client that stalls in the middle of a request does not block shutdown, which serve waits for.
func TestStopsDuringAHalfSentRequest(t *testing.T) {
	addr := serve(t, &fake{})
	c, err := net.Dial("tcp", addr)
	must.OK(t, err)
	t.Cleanup(func() { c.Close() })
	if _, err := io.WriteString(c, "GET /healthz HTTP/1.1\r\n"); err != nil {
		t.Fatal(err)
	}
	if status, _ := get(t, addr, "/healthz", "", ""); status != http.StatusOK {
		t.Errorf("another client: %d", status)
	}
}
