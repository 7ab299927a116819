//go:build gate

package integration

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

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
func entriesOn(b *tab) (entries []shownEntry) {
	b.t.Helper()
	for _, line := range try[[]string](b, `[...document.querySelectorAll("li")].map((line) => line.textContent)`) {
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
			b.t.Fatalf("the page shows %.200q: %v", line, err)
		}
		entries = append(entries, shownEntry{id, item})
	}
	return entries
}

// addOrders adds entries to the stream "orders" until the node is killed, and then closes the returned channel.
func (p *process) addOrders() (ended chan struct{}) {
	ended = make(chan struct{})
	c := p.client()
	go func() {
		defer close(ended)
		for c.XAdd(context.Background(), &redis.XAddArgs{Stream: "orders", Values: []any{"item", "book"}}).Err() == nil {
		}
	}()
	return ended
}

// The example web page in the manual shows each entry exactly once and in order, whatever its content, even if the node is killed
// while entries are being added.
func TestWebPageFollowsAStreamThroughAKill(t *testing.T) {
	t.Parallel()
	addr := ports.Reserve(t)
	var p *process
	pages := site(t, func() string { return codeOn(t, apiPage, "html", apiNode, p.console()) })
	dir := t.TempDir()
	start := func() { p = serve(t, dir, "--addr", addr, "--http-allow-origins", pages.URL) }
	start()
	b := browse(t, pages.URL)
	b.open("/")
	ended := p.addOrders()
	waittest.Until(t, "entries appear", func() bool { return len(entriesOn(b)) > 10 })
	p.kill()
	<-ended
	start()

	c := p.client()
	for _, item := range []string{hostile, "a\nb\r\nc\rd\n\ndata: e\n\nid: 1-1\n\n", "\u2028\u2029\u0085", "\x00", "", strings.Repeat("é\xff\x01", 128<<10), "the last"} {
		mustDo(t, c, "XADD", "orders", "*", "item", item)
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
	trial(t)
	t.Parallel()
	addr := ports.Reserve(t)
	var p *process
	pages := site(t, func() string {
		page := codeOn(t, apiPage, "html", apiNode, p.console())
		return strings.ReplaceAll(page, "withCredentials = false", "withCredentials = true")
	})
	dir := t.TempDir()
	b := browse(t, pages.URL)
	asked := b.logsIn("ann", "secret")
	for _, item := range []string{"book", "pen"} {
		p = serve(t, dir, "--addr", addr, "--http-allow-origins", pages.URL, "--requirepass", "admin")
		c := p.client()
		mustDo(t, c, "AUTH", "admin")
		mustDo(t, c, "ACL", "SETUSER", "ann", "on", ">secret", "~orders", "+@read")
		mustDo(t, c, "XADD", "orders", "*", "item", item)
		if item == "book" {
			b.open("/")
		}
		b.waitForText(item)
		p.kill()
	}
	if n := asked.Load(); n != 1 {
		t.Errorf("the browser has asked %d times for a login", n)
	}
}

// The page does not close its EventSource: the node must stop it.
func TestEventSourceFollowsAJobOfATopic(t *testing.T) {
	trial(t)
	t.Parallel()
	p := serve(t, t.TempDir(), "--http-token-key", tokenKey, "--partitions", "2")
	c, b := p.client(), browse(t, p.console())
	mustDo(t, c, "XQ.TOPIC", "s", "SHARDS", 4)
	addJobs(t, c, 0)
	id := mustDo(t, c, "XADD", "s", "*", "f", "v").(string)
	token := newShell(t, p.Addr).succeeds("MILLRACE_HTTP_TOKEN_KEY=" + tokenKey + " millrace token --stream s --group g --job " + id)
	b.open("/login")
	ask[bool](b, `const job = new EventSource("/v1/streams/s/groups/g/jobs/`+id+`/follow?token=`+strings.TrimSpace(token)+`")
		job.onmessage = (event) => document.body.append(event.data)
		job.onerror = () => job.readyState === EventSource.CLOSED && document.body.append("stopped")
		true`)
	b.waitForText("waiting")
	p.blocked(c, 1)
	mustDo(t, c, "XREADGROUP", "GROUP", "g", "ann", "STREAMS", "s", ">")
	mustDo(t, c, "XQ.ACK", "s", "g", id, "saved")
	b.waitForText(`"done", "result": "saved"}stopped`)
}
