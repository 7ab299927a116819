package webtest

import (
	"log/slog"
	"net/http"

	"github.com/millrace-io/millrace/server/web/loopback"
)

// EmptyConsole is a console without pages and login sessions.
type EmptyConsole struct{ http.Handler }

// NoConsole is the argument of web.New for a server without a console.
func NoConsole(loopback.Opener, *slog.Logger) EmptyConsole {
	return EmptyConsole{http.NotFoundHandler()}
}

// Login returns the credentials in the Authorization header, or nil.
func (EmptyConsole) Login(r *http.Request) *loopback.Login { return loopback.BasicLogin(r) }

// WhileLoggedIn returns next.
func (EmptyConsole) WhileLoggedIn(next http.Handler) http.Handler { return next }
