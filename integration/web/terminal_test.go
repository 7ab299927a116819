package web

import (
	"context"
	"io"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/integration/node"
)

// A terminal keeps its connection from one command to the next.
func TestConsoleTerminalIsOneSession(t *testing.T) {
	t.Parallel()
	p := startConsole(t)
	prompt := "db0>"
	for _, step := range []struct{ command, want string }{
		{"SELECT 1", "OK\ndb1>"},
		{"MULTI", "OK\ndb1(TX)>"},
		{"SELECT 2", "QUEUED\ndb2(TX)>"},
		{"DISCARD", "OK\ndb1>"},
		{"MULTI", "OK\ndb1(TX)>"},
		{"SET a 1", "QUEUED\ndb1(TX)>"},
		{"EXEC", "1) OK\ndb1>"},
		{`GET "a`, "(error) unbalanced quotes, or no space after a closing quote\ndb1>"},
		{"QUIT", "OK\n(connection closed)\ndb1>"},
		{"GET a", "\"1\"\ndb1>"}, // on a new connection, in the database that the prompt shows
	} {
		got := runInTerminal(t.Context(), p, url.Values{"command": {step.command}, "prompt": {prompt}, "session": {"s"}})
		if got != step.want {
			t.Fatalf("%s: %q, not %q", step.command, got, step.want)
		}
		prompt = got[strings.LastIndexByte(got, '\n')+1:]
	}
	// After a transaction is lost, its remaining commands are not run individually.
	got := runInTerminal(t.Context(), p, url.Values{"command": {"SET a 2"}, "prompt": {"db1(TX)>"}, "session": {"other"}})
	if !strings.Contains(got, "none of its commands ran") {
		t.Error(got)
	}
}

// runInTerminal runs a command in the console, as the page's script does.
func runInTerminal(ctx context.Context, p *node.Server, form url.Values) string {
	p.T.Helper()
	r, err := http.NewRequestWithContext(ctx, "POST", p.Console()+"/run", strings.NewReader(form.Encode()))
	if err != nil {
		p.T.Fatal(err)
	}
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	r.Header.Set("Accept", "text/plain")
	answer, err := http.DefaultClient.Do(r)
	if err != nil {
		p.T.Fatal(err)
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	if err != nil {
		p.T.Fatal(err)
	}
	return string(text)
}
