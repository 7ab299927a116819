package web

import (
	"cmp"
	"errors"
	"net/http"

	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/server/web/api"
	"github.com/millrace-io/millrace/server/web/loopback"
)

// requireInfo calls next only for clients that may run INFO.
func requireInfo(node host, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		err := authorize(node, r)
		if err == nil {
			next.ServeHTTP(w, r)
			return
		}
		var refused *loopback.Refused
		if !errors.As(err, &refused) {
			refused = loopback.Refuse(http.StatusServiceUnavailable, err.Error())
		}
		if refused.Status == http.StatusUnauthorized {
			w.Header().Set("WWW-Authenticate", `Basic realm="Millrace", charset="UTF-8"`)
		}
		writeText(w, refused.Status, refused.Reason)
	})
}

// authorize returns an error if the client that sent r may not run INFO. It runs the command with the client's address and login.
func authorize(node host, r *http.Request) error {
	if api.HasToken(node, r) {
		return api.ErrTokenScope
	}
	v, err := loopback.FromRequest(node, r, loopback.BasicLogin(r))
	if err != nil {
		return err
	}
	c, err := loopback.OpenUnprobed(r.Context(), node, v, "") // INFO below reveals whether the client is rejected
	if err != nil {
		return err
	}
	defer c.Close()
	err = c.Redis.Client.Info(r.Context(), "cluster").Err() // the shortest section
	if errcode.Is(err, errcode.NoPerm) {
		return loopback.Refuse(http.StatusForbidden, "the user has no permission to run INFO")
	}
	if err != nil {
		return loopback.AsRefused(err)
	}
	return node.Admit(v.From)
}

// mayRead returns a function that reports whether the client that sent r may read a key.
func mayRead(node Node, r *http.Request) func(key string) bool {
	user := ""
	v, err := loopback.FromRequest(node, r, loopback.BasicLogin(r))
	if err != nil {
		return func(string) bool { return false }
	}
	if v.Login != nil {
		user = cmp.Or(v.Login.User, "default")
	}
	return node.MayRead(user, v.CertifiedName())
}

// open connects to the node on behalf of the client that requested a console page.
func open(node host, r *http.Request, login *loopback.Login, name string) (*loopback.Conn, error) {
	if api.HasToken(node, r) {
		return nil, api.ErrTokenScope
	}
	v, err := loopback.FromRequest(node, r, login)
	if err != nil {
		return nil, err
	}
	c, err := loopback.Open(r.Context(), node, v, name)
	if err != nil {
		return nil, err
	}
	if err := node.Admit(v.From); err != nil {
		_ = c.Close() // the first error takes precedence
		return nil, err
	}
	return c, nil
}
