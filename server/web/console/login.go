package console

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"io"
	"net/http"
	"sync"
	"time"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/server/web/loopback"
)

const (
	loginCookie = "millrace-login"
	// loginTTL is how long a browser stays logged in. maxLogins limits concurrent logins, since each holds a connection.
	loginTTL  = 12 * time.Hour
	maxLogins = 200
	// maxLogin is the maximum size in bytes of the login form, which is read before authentication.
	maxLogin = 16<<10 + 2*maxDraft
)

// logins tracks the browsers that have logged in through the login page. Each holds a connection to the node, and is logged out when
// that connection closes. A login is thus an ordinary client, visible from all nodes: MILLRACE CLIENTS lists it, and CLIENT KILL ends
// it.
type logins struct {
	mu      sync.Mutex
	byToken map[string]*loginSession // keyed by cookie value
}

type loginSession struct {
	loopback.Login
	conn  *loopback.Conn
	addr  string // the browser's address at login, as shown by CLIENT LIST
	form  string // the token of the login page
	since time.Time
	over  chan struct{} // closed when the login ends
}

// wait blocks until the connection closes or the login expires.
func (s *loginSession) wait() {
	_ = s.conn.Wire.SetReadDeadline(s.since.Add(loginTTL)) // fails if the connection is already closed
	_, _ = io.Copy(io.Discard, s.conn.Wire)
}

// of returns the credentials from a request's cookie, or else from its Authorization header, or nil.
func (l *logins) of(r *http.Request) *loopback.Login {
	if s := l.fromCookie(r); s != nil {
		return &s.Login
	}
	return loopback.BasicLogin(r)
}

// fromCookie returns the login session of a request's cookie, or nil.
func (l *logins) fromCookie(r *http.Request) *loginSession {
	cookie, err := r.Cookie(cookieOf(loginCookie, r))
	if err != nil {
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.byToken[cookie.Value]
}

// user returns the name of the user that sent a request.
func (l *logins) user(r *http.Request) string {
	if login := l.of(r); login != nil && login.User != "" {
		return login.User
	}
	return "default"
}

// currentUser is the user shown in the page header. A page cannot end a login that uses the Authorization header, so it offers no
// logout for one.
type currentUser struct {
	Name     display.Text
	LoggedIn bool // through the login page
}

func (l *logins) currentUser(r *http.Request) *currentUser {
	login := l.of(r)
	if login == nil {
		return &currentUser{}
	}
	return &currentUser{display.Text(l.user(r)), l.fromCookie(r) != nil}
}

// add stores a login with its connection, replacing the browser's previous login, and returns the cookie value.
func (l *logins) add(login loopback.Login, conn *loopback.Conn, r *http.Request) string {
	l.end(r)
	token := rand.Text()
	s := &loginSession{Login: login, conn: conn, addr: r.RemoteAddr, form: r.PostFormValue(tokenField), since: time.Now(), over: make(chan struct{})}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.byToken == nil {
		l.byToken = make(map[string]*loginSession)
	}
	for t, other := range l.byToken {
		if s.form != "" && other.form == s.form && other.Login == login {
			l.removeLocked(t) // a double click, whose first response the browser has dropped
		}
	}
	if len(l.byToken) >= maxLogins {
		l.removeLocked(l.oldestLocked())
	}
	l.byToken[token] = s
	go func() {
		s.wait()
		l.remove(token)
	}()
	return token
}

func (l *logins) oldestLocked() (token string) {
	for t, s := range l.byToken {
		if token == "" || s.since.Before(l.byToken[token].since) {
			token = t
		}
	}
	return token
}

// end ends the login session of a request's cookie.
func (l *logins) end(r *http.Request) {
	if cookie, err := r.Cookie(cookieOf(loginCookie, r)); err == nil {
		l.remove(cookie.Value)
	}
}

func (l *logins) remove(token string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.removeLocked(token)
}

func (l *logins) removeLocked(token string) {
	if s := l.byToken[token]; s != nil {
		_ = s.conn.Close() // no command is in flight
		close(s.over)
		delete(l.byToken, token)
	}
}

// WhileLoggedIn cancels a request when its browser's login ends, so that open pages stop updating after a logout.
func (c *Console) WhileLoggedIn(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		s := c.logins.fromCookie(r)
		if s == nil {
			next.ServeHTTP(w, r)
			return
		}
		ctx, cancel := context.WithCancel(r.Context())
		defer cancel()
		go func() {
			select {
			case <-s.over:
				cancel()
			case <-ctx.Done():
			}
		}()
		next.ServeHTTP(w, r.WithContext(ctx))
	})
}

var loginPage = &page{name: "login"}

// loginForm is the data of the login page.
type loginForm struct {
	User, To, Wrong string
	Draft           string // the form that the user submitted without a login; see packDraft
}

func (c *Console) showLogin(w http.ResponseWriter, r *http.Request) {
	c.render(w, r, http.StatusOK, loginPage, &view{Title: "Log in", Data: loginForm{To: r.URL.Query().Get("to")}})
}

func (c *Console) logIn(w http.ResponseWriter, r *http.Request) {
	if !c.readForm(w, r, maxLogin) {
		return
	}
	login := loopback.Login{User: r.PostFormValue("user"), Password: r.PostFormValue("password")}
	conn, err := c.open(r, &login, loginName(r))
	var refused *loopback.Refused
	if errors.As(err, &refused) && refused.Status == http.StatusUnauthorized {
		again := loginForm{login.User, r.PostFormValue("to"), "Invalid username or password.", r.PostFormValue("draft")}
		c.render(w, r, http.StatusUnauthorized, loginPage, &view{Title: "Log in", Data: again})
		return
	}
	if err != nil {
		c.fail(w, r, err)
		return
	}
	http.SetCookie(w, &http.Cookie{
		Name: cookieOf(loginCookie, r), Value: c.logins.add(login, conn, r), Path: "/", MaxAge: int(loginTTL / time.Second),
		HttpOnly: true, SameSite: http.SameSiteStrictMode, Secure: r.TLS != nil,
	})
	if draft := r.PostFormValue("draft"); draft != "" {
		c.saveDraft(w, r, cmp.Or(login.User, "default"), unpackDraft(draft))
		setNotice(w, r, "Not submitted: your login had ended. Check the form, and submit it again.")
	}
	http.Redirect(w, r, localURL(r.PostFormValue("to")), http.StatusSeeOther) // not returnURL, which could lead back to the login page
}

func (c *Console) logOut(w http.ResponseWriter, r *http.Request) {
	c.logins.end(r)
	http.SetCookie(w, &http.Cookie{Name: cookieOf(loginCookie, r), Path: "/", MaxAge: -1, HttpOnly: true, SameSite: http.SameSiteStrictMode})
	http.Redirect(w, r, "/login", http.StatusSeeOther)
}
