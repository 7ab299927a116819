//go:build gate

package web

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/integration/node/browser"
	"github.com/millrace-io/millrace/internal/testing/ports"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// site serves a web page from a separate origin. The page is generated on each request.
func site(t *testing.T, page func() string) *httptest.Server {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/html")
		fmt.Fprint(w, page())
	}))
	t.Cleanup(s.Close)
	return s
}

// shownEntry is one row of the web page that follows a stream.
type shownEntry struct{ id, item string }

// entriesOn returns the entries that the page shows.
func entriesOn(b *browser.Tab) (entries []shownEntry) {
	b.T.Helper()
	for _, line := range browser.Try[[]string](b, `[...document.querySelectorAll("li")].map((line) => line.textContent)`) {
		id, text, _ := strings.Cut(line, " ")
		var fields struct{ Item json.RawMessage }
		var item string
		var bytes struct{ Base64 []byte }
		err := json.Unmarshal([]byte(text), &fields)
		if err == nil && json.Unmarshal(fields.Item, &item) != nil {
			err = json.Unmarshal(fields.Item, &bytes)
			item = string(bytes.Base64)
		}
		if err != nil {
			b.T.Fatalf("the page shows %.200q: %v", line, err)
		}
		entries = append(entries, shownEntry{id, item})
	}
	return entries
}

// The example web page in the manual shows each entry exactly once and in order, whatever its content, even if the node is killed
// while entries are being added.
func TestWebPageFollowsAStreamThroughAKill(t *testing.T) {
	t.Parallel()
	addr := ports.Reserve(t)
	var p *node.Server
	pages := site(t, func() string { return node.CodeOn(t, apiPage, "html", apiNode, p.Console()) })
	dir := t.TempDir()
	start := func() { p = node.NewServer(t, dir, "--addr", addr, "--http-allow-origins", pages.URL) }
	start()
	b := browser.Open(t, pages.URL)
	b.Open("/")
	ended := node.AddOrders(p)
	waittest.Until(t, "entries appear", func() bool { return len(entriesOn(b)) > 10 })
	p.Kill()
	<-ended
	start()

	c := p.Client()
	for _, item := range []string{hostile, "a\nb\r\nc\rd\n\ndata: e\n\nid: 1-1\n\n", "\u2028\u2029\u0085", "\x00", "", strings.Repeat("é\xff\x01", 128<<10), "the last"} {
		node.MustDo(t, c, "XADD", "orders", "*", "item", item)
	}
	var want []shownEntry
	for _, entry := range c.XRange(t.Context(), "orders", "-", "+").Val() {
		want = append(want, shownEntry{entry.ID, entry.Values["item"].(string)})
	}
	var got []shownEntry
	waittest.Until(t, "the last entry appears", func() bool {
		got = entriesOn(b)
		return slices.Contains(got, want[len(want)-1])
	})
	if !slices.Equal(got, want) {
		t.Errorf("the page shows %d entries, the stream has %d:\n%.2000q\n%.2000q", len(got), len(want), got, want)
	}
}

// A browser prompts for credentials once, and reuses them after the node restarts.
func TestWebPageFollowsWithALogin(t *testing.T) {
	node.Trial(t)
	t.Parallel()
	addr := ports.Reserve(t)
	var p *node.Server
	pages := site(t, func() string {
		page := node.CodeOn(t, apiPage, "html", apiNode, p.Console())
		return strings.ReplaceAll(page, "withCredentials = false", "withCredentials = true")
	})
	dir := t.TempDir()
	b := browser.Open(t, pages.URL)
	asked := b.LogsIn("ann", "secret")
	for _, item := range []string{"book", "pen"} {
		p = node.NewServer(t, dir, "--addr", addr, "--http-allow-origins", pages.URL, "--requirepass", "admin")
		c := p.Client()
		node.MustDo(t, c, "AUTH", "admin")
		node.MustDo(t, c, "ACL", "SETUSER", "ann", "on", ">secret", "~orders", "+@read")
		node.MustDo(t, c, "XADD", "orders", "*", "item", item)
		if item == "book" {
			b.Open("/")
		}
		b.WaitForText(item)
		p.Kill()
	}
	if n := asked.Load(); n != 1 {
		t.Errorf("the browser has asked %d times for a login", n)
	}
}

// The page does not close its EventSource: the node must stop it.
func TestEventSourceFollowsAJobOfATopic(t *testing.T) {
	node.Trial(t)
	t.Parallel()
	p := node.NewServer(t, t.TempDir(), "--http-token-key", tokenKey, "--partitions", "2")
	c, b := p.Client(), browser.Open(t, p.Console())
	node.MustDo(t, c, "XQ.TOPIC", "s", "SHARDS", 4)
	addJobs(t, c, 0)
	id := node.MustDo(t, c, "XADD", "s", "*", "f", "v").(string)
	token := node.NewShell(t, p.Addr).Succeeds("MILLRACE_HTTP_TOKEN_KEY=" + tokenKey + " millrace token --stream s --group g --job " + id)
	b.Open("/login")
	browser.Ask[bool](b, `const job = new EventSource("/v1/streams/s/groups/g/jobs/`+id+`/follow?token=`+strings.TrimSpace(token)+`")
		job.onmessage = (event) => document.body.append(event.data)
		job.onerror = () => job.readyState === EventSource.CLOSED && document.body.append("stopped")
		true`)
	b.WaitForText("waiting")
	p.AwaitBlocked(c, 1)
	node.MustDo(t, c, "XREADGROUP", "GROUP", "g", "ann", "STREAMS", "s", ">")
	node.MustDo(t, c, "XQ.ACK", "s", "g", id, "saved")
	b.WaitForText(`"done", "result": "saved"}stopped`)
}
