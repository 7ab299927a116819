package console

import (
	"context"
	"crypto/rand"
	"embed"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"net/http"
	"net/url"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/server/observe/overview"
	"github.com/millrace-io/millrace/server/web/loopback"
	"github.com/millrace-io/millrace/server/xq"
)

//go:embed assets
var assets embed.FS

// Console serves the pages.
type Console struct {
	open   loopback.Opener
	logger *slog.Logger
	mux    *http.ServeMux
	logins logins

	handler  http.Handler // mux, wrapped by protected
	sessions sessions

	epoch       string // differs after a restart, which loses the submissions
	submissions submissions
}

// New returns the handler of all pages.
func New(open loopback.Opener, logger *slog.Logger) *Console {
	c := &Console{open: open, logger: logger, mux: http.NewServeMux(), epoch: rand.Text()[:8]}
	files, err := fs.Sub(assets, "assets")
	if err != nil {
		panic(err) // the directory is embedded
	}
	c.mux.Handle("GET /assets/", http.StripPrefix("/assets/", http.FileServerFS(files)))
	c.mux.HandleFunc("GET /login", c.showLogin)
	c.mux.HandleFunc("POST /login", c.logIn)
	c.mux.HandleFunc("POST /logout", c.logOut)
	c.mux.HandleFunc("GET /v1", c.showAPI)
	c.mux.Handle("POST /run", c.submit(c.run))
	c.mux.Handle("GET /run", http.RedirectHandler("/terminal", http.StatusSeeOther))
	c.mux.HandleFunc("POST /tail", c.tail)
	for path, p := range pages {
		c.mux.Handle("GET "+path, c.show(p))
	}
	c.mux.HandleFunc("GET /stream/export", c.export)
	for path, a := range actions {
		c.mux.Handle("POST "+path, c.act(a))
	}
	c.handler = protected(c.mux)
	return c
}

// ServeHTTP implements http.Handler.
func (c *Console) ServeHTTP(w http.ResponseWriter, r *http.Request) { c.handler.ServeHTTP(w, r) }

// Login returns the credentials of a request: those of the browser's login session, or else those in the Authorization header, or nil.
func (c *Console) Login(r *http.Request) *loopback.Login { return c.logins.of(r) }

// protected rejects cross-site requests (CSRF), and sets the headers that keep foreign code out of the console's pages.
func protected(next http.Handler) http.Handler {
	return http.NewCrossOriginProtection().Handler(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h := w.Header()
		h.Set("Content-Security-Policy", "default-src 'self'; frame-ancestors 'none'; form-action 'self'; base-uri 'none'")
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("Referrer-Policy", "same-origin")
		next.ServeHTTP(w, r)
	}))
}

// request is a page request with its user's connection.
type request struct {
	*http.Request
	conn     *loopback.Conn
	logins   *logins
	zone     *time.Location   // the viewer's
	search   *search          // the search in a stream's entries, which continues across live updates
	lags     []lag            // a group's lag at each live update, newest last
	opened   *opened          // the displayed entry, kept across live updates; nil if the stream did not have it
	jobState string           // the state whose jobs are listed, kept across live updates
	days     dayCache         // history of the last day, cached across live updates
	denied   []string         // the commands for which may has returned false
	newest   *overview.Report // the overview report that was loaded last; nil if the page did not need one
	draft    url.Values       // the input that the page restores, or nil
	progress io.Writer        // receives an action's progress; nil if there is no reader
}

// reportProgress reports the progress of an action.
func (r *request) reportProgress(text string) {
	if r.progress != nil {
		_, _ = io.WriteString(r.progress, text+"\n") // fails if the client has disconnected, which ends the request
	}
}

// do runs a command, even if the browser has disconnected: an action must not stop halfway.
func (r *request) do(name string, args ...any) *redis.Cmd {
	return r.conn.Redis.Do(context.WithoutCancel(r.Context()), withRawTexts(append([]any{name}, args...))...)
}

// pipeline is like do for n commands. It returns an error only if the connection fails.
func (r *request) pipeline(n int, command func(i int) []any) ([]*redis.Cmd, error) {
	ctx := context.WithoutCancel(r.Context())
	pipeline := r.conn.Redis.Pipeline()
	replies := make([]*redis.Cmd, n)
	for i := range replies {
		replies[i] = pipeline.Do(ctx, withRawTexts(command(i))...)
	}
	_, _ = pipeline.Exec(ctx) // each reply has its own error
	return replies, r.conn.Redis.Err()
}

// withRawTexts replaces each display.Text in args with its raw bytes.
func withRawTexts(args []any) []any {
	for i, arg := range args {
		if text, ok := arg.(display.Text); ok {
			args[i] = string(text)
		}
	}
	return args
}

// xq returns the typed client, which runs commands with do.
func (r *request) xq() xq.Client {
	return xq.Client{
		Do: func(args ...any) *redis.Cmd { return r.do(args[0].(string), args[1:]...) },
		Pipeline: func(commands [][]any) []*redis.Cmd {
			replies, _ := r.pipeline(len(commands), func(i int) []any { return commands[i] }) // each reply has the error too
			return replies
		},
	}
}

// isNoPerm reports whether err is a NOPERM reply. A page then omits the data from that command.
func isNoPerm(err error) bool { return errcode.Is(err, errcode.NoPerm) }

// may reports whether the user may run a command, which must include all its arguments. Pages hide the buttons for other commands.
func (r *request) may(command ...any) bool {
	permitted := r.permits(command...)
	if !permitted {
		r.denied = append(r.denied, commandName(command))
	}
	return permitted
}

// permits is like may, but the page does not name the command among its hidden actions.
func (r *request) permits(command ...any) bool {
	args := make([][]byte, len(command))
	for i, a := range command {
		if name, ok := a.(display.Text); ok {
			args[i] = []byte(name) // raw bytes, even if not UTF-8
		} else {
			args[i] = fmt.Append(nil, a)
		}
	}
	return r.conn.May(args...)
}

// ClientName is the name of the console's connections in CLIENT LIST.
const ClientName = "console"

// connect opens the connection for a request. On failure, it responds with the error and returns nil.
func (c *Console) connect(w http.ResponseWriter, r *http.Request) *request {
	req, err := c.dial(r)
	if err != nil {
		c.fail(w, r, err)
	}
	return req
}

func (c *Console) dial(r *http.Request) (*request, error) {
	conn, err := c.open(r, c.logins.of(r), ClientName)
	if err != nil {
		return nil, err
	}
	return &request{Request: r, conn: conn, logins: &c.logins, zone: zoneOf(r)}, nil
}

// needsLogin reports whether err rejects a missing or invalid login.
func needsLogin(err error) bool {
	refused, ok := errors.AsType[*loopback.Refused](err)
	return (ok && refused.Status == http.StatusUnauthorized) || errcode.Is(err, errcode.NoAuth)
}

// fail responds with a user-facing error.
func (c *Console) fail(w http.ResponseWriter, r *http.Request, err error) { c.failAs(w, r, err, nil) }

// failAs is like fail, but the navigation has the pages that may permits.
func (c *Console) failAs(w http.ResponseWriter, r *http.Request, err error, may func(command ...any) bool) {
	status := http.StatusBadGateway
	var refused *loopback.Refused
	switch {
	case needsLogin(err):
		if wantsText(r) {
			http.Error(w, "Log in first.", http.StatusUnauthorized)
			return
		}
		http.Redirect(w, r, "/login?to="+url.QueryEscape(r.URL.RequestURI()), http.StatusSeeOther)
		return
	case errors.As(err, &refused):
		status = refused.Status
	case isNoPerm(err), errcode.Is(err, errcode.Denied):
		status = http.StatusForbidden
	case redisconn.IsReply(err):
		status = http.StatusConflict
	}
	if wantsText(r) {
		http.Error(w, withoutCode(err), status)
		return
	}
	c.render(w, r, status, errorPage, &view{Title: errorTitle(err), Said: popNotice(w, r), Data: withoutCode(err), may: may})
}
