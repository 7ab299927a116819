//go:build gate

package web

import (
	"bufio"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/integration/node/browser"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/ports"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// startAnswerExample runs examples/answer, and returns the URL of its page.
func startAnswerExample(t *testing.T, args ...string) string {
	t.Helper()
	program := node.Build(t, "../../examples/answer")
	app := exec.CommandContext(t.Context(), program, append(args, "-addr", "127.0.0.1:0")...)
	app.Env = append(os.Environ(), "MILLRACE_HTTP_TOKEN_KEY="+tokenKey, "MILLRACE_REQUIREPASS=admin")
	app.Stderr = t.Output()
	out, err := app.StdoutPipe()
	must.OK(t, err)
	must.OK(t, app.Start())
	t.Cleanup(func() { _ = app.Wait() })
	line, err := bufio.NewReader(out).ReadString('\n')
	must.OK(t, err)
	return strings.TrimSpace(strings.TrimPrefix(line, "Open "))
}

// meteredProxy forwards one request for each value in the returned channel, and all requests once it
// is closed. If the value is false, the response is lost.
func meteredProxy(t *testing.T, to string) (address string, permits chan bool) {
	target, err := url.Parse(to)
	must.OK(t, err)
	proxy := httputil.NewSingleHostReverseProxy(target)
	permits = make(chan bool, 100)
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		select {
		case answered, metered := <-permits:
			if metered && !answered {
				proxy.ServeHTTP(httptest.NewRecorder(), r)
				panic(http.ErrAbortHandler)
			}
			proxy.ServeHTTP(w, r)
		case <-t.Context().Done():
		}
	}))
	t.Cleanup(s.Close)
	return s.URL, permits
}

// The page of examples/answer shows each word exactly once, through a reload and a kill of the server
// that loses the response to an append. The browser never prompts for a password.
func TestExampleStreamsAnAnswer(t *testing.T) {
	node.Trial(t)
	t.Parallel()
	httpAddr, dir := ports.Reserve(t), t.TempDir()
	proxy, permits := meteredProxy(t, "http://"+httpAddr)
	app := startAnswerExample(t, "-api", proxy, "-public-api", "http://"+httpAddr, "-pace", "1ms")
	start := func() *node.Server {
		return node.NewServer(t, dir, "--http-addr", httpAddr, "--http-allow-origins", app, "--http-token-key", tokenKey, "--requirepass", "admin")
	}
	p := start()
	b := browser.Open(t, app)
	prompts := b.LogsIn("nobody", "")
	shown := func() []string {
		return strings.Fields(browser.Try[string](b, `document.querySelector("#answer")?.textContent ?? ""`))
	}
	want := []string{"You", "asked:"}
	for i := range 20 {
		want = append(want, fmt.Sprint("w", i))
	}
	advance := func(from, to int) {
		t.Helper()
		for range to - from {
			permits <- true
		}
		waittest.NoError(t, func() error {
			if words := shown(); !slices.Equal(words, want[:to]) {
				return fmt.Errorf("the page shows %q, want %q", words, want[:to])
			}
			return nil
		})
	}

	b.Open("/")
	b.Fill("input", strings.Join(want[2:], " ")+"\r")
	advance(0, 5)
	b.Do(chromedp.Reload())
	advance(5, 10)
	permits <- false
	advance(11, 11)
	p.Kill()
	b.WaitForText("Reconnecting")
	b.Shoot("answer-reconnecting")
	close(permits)
	p = start()
	b.WaitForText("Complete.")
	b.CheckLayout("answer")

	c := p.Client()
	node.MustDo(t, c, "AUTH", "admin")
	stream := c.Keys(t.Context(), "answer:*").Val()[0]
	var stored []string
	for _, entry := range c.XRange(t.Context(), stream, "-", "+").Val() {
		stored = append(stored, entry.Values["word"].(string))
	}
	if words := shown(); !slices.Equal(words, stored) || !slices.Equal(words[:len(want)], want) || words[len(words)-1] != "itself." {
		t.Errorf("the page shows %q\nthe stream has %q", words, stored)
	}
	if ttl := c.TTL(t.Context(), stream).Val(); ttl <= 0 || ttl > 24*time.Hour {
		t.Errorf("the stream's TTL is %v", ttl)
	}
	if prompts.Load() != 0 || strings.Contains(p.Log(), "eyJ") {
		t.Errorf("%d prompts for a password, and the log:\n%s", prompts.Load(), p.Log())
	}
}
