package console_test

import (
	"bufio"
	"net/http"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/server/nodetest"
	"github.com/millrace-io/millrace/server/servertest"
)

// emptyConsole starts a node for a parallel test.
func emptyConsole(t *testing.T) (*servertest.Client, *servertest.Reader) {
	t.Parallel()
	p := startNode(t)
	return nodetest.Dial(t, p), p.Reader(t, "")
}

// openLive opens the event stream of a page, and returns a function that reads it up to a text.
func openLive(t *testing.T, r *servertest.Reader, path string) (until func(text string)) {
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, r.Base+path, nil)
	must.OK(t, err)
	req.Header.Set("Accept", "text/event-stream")
	resp, err := r.HTTP.Do(req)
	must.OK(t, err)
	t.Cleanup(func() { _ = resp.Body.Close() })
	lines := bufio.NewScanner(resp.Body)
	return func(text string) {
		t.Helper()
		for lines.Scan() && lines.Text() != "event: trouble" {
			if strings.Contains(lines.Text(), text) {
				return
			}
		}
		t.Fatalf("%s does not show %q: %q, %v", path, text, lines.Text(), lines.Err())
	}
}

func TestLivePageReportsThatItsSubjectIsGone(t *testing.T) {
	t.Parallel()
	for _, row := range []struct{ path, create, remove, gone string }{
		{"/key?key=k", "SET k v", "PEXPIRE k 1", "There is no key k"},
		{"/stream?key=k", "XADD k * f v", "DEL k", "There is no stream k"},
		{"/group?key=k&group=g", "XGROUP CREATE k g 0 MKSTREAM", "XGROUP DESTROY k g", "has no consumer group g"},
	} {
		t.Run(row.remove, func(t *testing.T) {
			c, r := emptyConsole(t)
			c.Must(t, row.create)
			until := openLive(t, r, row.path)
			until("Time zone")
			c.Must(t, row.remove)
			until(row.gone)
			c.Must(t, row.create)
			until(`class="stats`)
		})
	}
}

func TestErrorPageHasTheWholeNavigation(t *testing.T) {
	_, r := emptyConsole(t)
	r.Shows("/key?key=none", "<h1>Not found", `href="/groups"`, `href="/users"`)
}

func TestConsoleExplainsMissingButtons(t *testing.T) {
	c, r := emptyConsole(t)
	c.Must(t, "SET k v")
	r.Says(r.Open("/key?key=k", nil), "hidden: you", false)
	c.Must(t, "ACL SETUSER default -del -pexpire -acl")
	r.Shows("/key?key=k", "Some actions are hidden: you have no permission for PEXPIRE and DEL.")
	openLive(t, r, "/key?key=k")("Some actions are hidden")
	r.Says(r.Open("/keys", nil), "hidden: you", false)
}

func TestConsoleAsksBeforeItRestartsAStandaloneNode(t *testing.T) {
	_, r := emptyConsole(t)
	r.Submits("/nodes/restart", "addr=here", "Restart here?")
}
