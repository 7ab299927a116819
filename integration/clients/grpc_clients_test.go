//go:build gate

package clients

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/integration/node/browser"
	"github.com/millrace-io/millrace/internal/testing/ports"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// The programs in integration/clients/api call the API with JavaScript libraries, and check the responses.

// protos returns the directory with the API's .proto files.
func protos(t *testing.T) string {
	t.Helper()
	dir, err := filepath.Abs("../../api")
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

// serveAnn starts a node with the user that the programs log in as.
func serveAnn(t *testing.T, args ...string) *node.Server {
	t.Helper()
	p := node.NewServer(t, t.TempDir(), args...)
	node.MustDo(t, p.Client(), "ACL", "SETUSER", "ann", "on", ">secret", "~hers", "+@all")
	return p
}

func TestClientGRPCJS(t *testing.T) {
	node.Trial(t)
	t.Parallel()
	dir := node.InstallPrograms(t, node.APIPrograms)
	p := serveAnn(t)
	cmd := exec.CommandContext(t.Context(), "node", "grpc-js.mjs", protos(t), strings.TrimPrefix(p.Console(), "http://"))
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}

// A client that resumes Follow from its last position receives each entry exactly once, even if the node is killed while entries are
// being added.
func TestClientGRPCJSFollowsThroughAKill(t *testing.T) {
	node.Trial(t)
	t.Parallel()
	programs := node.InstallPrograms(t, node.APIPrograms)
	addr := ports.Reserve(t)
	dir := t.TempDir()
	p := node.NewServer(t, dir, "--addr", addr)
	d := startProgram(t.Context(), t, programs, strings.TrimPrefix(p.Console(), "http://"), "node", "grpc-js-follow.mjs", protos(t))
	ended := node.AddOrders(p)
	var got, want []string
	for len(got) < 100 {
		got = append(got, <-d.said)
	}
	p.Kill()
	<-ended
	p = node.NewServer(t, dir, "--addr", addr)
	c := p.Client()
	last := node.MustDo(t, c, "XADD", "orders", "*", "item", "pen")
	for id := range d.said {
		got = append(got, id)
		if id == last {
			break
		}
	}
	for _, entry := range c.XRange(t.Context(), "orders", "-", "+").Val() {
		want = append(want, entry.ID)
	}
	if !slices.Equal(got, want) {
		t.Errorf("the client got %d entries, the stream has %d: %s\n%.2000q\n%.2000q", len(got), len(want), d.trouble(), got, want)
	}
}

func TestClientGRPCWeb(t *testing.T) {
	node.Trial(t)
	t.Parallel()
	callFromPage(t, "grpc-web", url.Values{"format": {"binary"}}, url.Values{"format": {"text"}})
}

func TestClientConnectWeb(t *testing.T) {
	node.Trial(t)
	t.Parallel()
	suite.Tool(t, "protoc")
	callFromPage(t, "connect-web", url.Values{})
}

// callFromPage calls the API from a cross-origin web page, once per query.
func callFromPage(t *testing.T, client string, queries ...url.Values) {
	t.Helper()
	dir := node.InstallPrograms(t, node.APIPrograms)
	cmd := exec.CommandContext(t.Context(), "node", "bundle.mjs", protos(t), client)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	pages := httptest.NewServer(http.FileServer(http.Dir(filepath.Join(dir, "site"))))
	t.Cleanup(pages.Close)
	p := serveAnn(t, "--http-allow-origins", pages.URL)
	for _, query := range queries {
		query.Set("client", client)
		query.Set("node", p.Console())
		b := browser.Open(t, pages.URL)
		b.Open("/?" + query.Encode())
		waittest.Until(t, "all checks have ended", func() bool { return browser.Try[bool](b, `Boolean(window.report)`) })
		for _, line := range browser.Ask[[]string](b, `window.report`) {
			if !strings.HasSuffix(line, ": passed") {
				t.Errorf("%s %s: %s", client, query.Get("format"), line)
			}
		}
	}
}
