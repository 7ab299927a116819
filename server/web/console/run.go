package console

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"time"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/server/web/loopback"
)

const (
	// runTimeout limits a command whose replies are streamed to the user, including MONITOR. pageTimeout is the limit if the replies
	// are shown only at the end.
	runTimeout  = 10 * time.Minute
	pageTimeout = 5 * time.Second
	// maxPrinted is the maximum number of reply bytes shown per run.
	maxPrinted = 500_000
)

var errFull = errors.New("output limit reached")

// run runs the command submitted from the terminal page. A request made by JavaScript gets the reply as streamed text. Otherwise the
// response is the terminal page with the reply.
func (c *Console) run(w http.ResponseWriter, req *request) {
	r := req.Request
	if wantsText(r) {
		ctx, cancel := context.WithTimeout(r.Context(), runTimeout)
		defer cancel()
		if p := c.runLines(ctx, req, streamText(w)); r.PostForm.Has("session") {
			_, _ = io.WriteString(w, p.String()) // fails if the client has disconnected
		}
		return
	}
	title, data, err := loadTerminal(req)
	if err != nil {
		_ = req.conn.Close()
		c.fail(w, r, err)
		return
	}
	ctx, cancel := context.WithTimeout(r.Context(), pageTimeout)
	defer cancel()
	var reply bytes.Buffer
	t := data.(*terminal)
	if id := r.PostFormValue("session"); id != "" {
		t.Session = id
	}
	r.PostForm.Set("session", t.Session)
	t.Ran = &commandResult{Prompt: parsePrompt(r.PostFormValue("prompt")).String(), Command: firstLine(r.PostFormValue("command"))}
	t.Prompt = c.runLines(ctx, req, &reply).String()
	t.Ran.Reply = reply.String()
	c.render(w, r, http.StatusOK, terminalPage, &view{Title: title, Data: t, may: req.may, menu: req.menu()})
}

// wantsText reports whether the request was made by the page's JavaScript, which shows the response without loading a new page.
func wantsText(r *http.Request) bool { return r.Header.Get("Accept") == "text/plain" }

// streamText starts a streaming text response that may last up to runTimeout.
func streamText(w http.ResponseWriter) io.Writer {
	loopback.StreamHeader(w.Header(), "text/plain; charset=utf-8")
	_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(runTimeout + pageTimeout)) // cannot fail on a real connection
	return flushed{w}
}

// flushed flushes after each write.
type flushed struct{ http.ResponseWriter }

func (f flushed) Write(b []byte) (int, error) {
	n, err := f.ResponseWriter.Write(b)
	if err == nil {
		err = http.NewResponseController(f.ResponseWriter).Flush()
	}
	return n, err
}

// runLines runs the submitted commands, one per line, in their terminal's session. It prints each reply or the reason why there is
// none, and echoes all commands but the first. It returns the next prompt.
func (c *Console) runLines(ctx context.Context, r *request, w io.Writer) prompt {
	out := &screen{out: bufio.NewWriter(w), remaining: maxPrinted}
	defer out.out.Flush()
	before := parsePrompt(r.PostFormValue("prompt"))
	lines, err := splitLines(r.PostFormValue("command"))
	if err != nil || len(lines) == 0 {
		_ = r.conn.Close() // it was opened only to check the login
		if err != nil {
			out.printLine("(error) " + err.Error())
		}
		return before
	}
	key := sessionKey{id: r.PostFormValue("session")}
	if login := c.logins.of(r.Request); login != nil {
		key.Login = *login
	}
	s := c.sessions.acquire(key)
	if s != nil {
		_ = r.conn.Close()
	} else if s, err = newSession(ctx, r.conn, before); err != nil {
		out.printLine("(error) " + err.Error())
		return prompt{db: before.db}
	}
	for i, line := range lines {
		if i > 0 && out.remaining > 0 {
			out.printLine(s.prompt.String() + " " + line.text.String())
		}
		if warning := secondsWarning(line.args); warning != "" {
			out.printLine(warning)
		}
		if err = s.run(ctx, line.args, out); err != nil {
			out.printLine(whyEnded(err, out))
			if left := len(lines) - i - 1; left > 0 {
				out.printLine("(" + display.Count(left, "more line was", "more lines were") + " not run)")
			}
			return prompt{db: s.db}
		}
	}
	if out.hidden > 0 {
		out.printLine("... " + display.Count(out.hidden, "more line", "more lines"))
	}
	c.sessions.release(key, s)
	return s.prompt
}

// whyEnded explains why the replies stopped.
func whyEnded(err error, out *screen) string {
	switch {
	case errors.Is(err, errFull):
		return "(stopped: output limit of " + display.Bytes(maxPrinted) + " reached)"
	case errors.Is(err, context.DeadlineExceeded) && out.remaining == maxPrinted:
		return "(timed out: a blocking command is canceled; any other command may still run)"
	case errors.Is(err, context.DeadlineExceeded):
		return "(stopped: time limit reached)"
	}
	return "(connection closed)"
}
