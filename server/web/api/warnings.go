package api

import (
	"context"
	"net"
	"net/http"
	"time"

	"github.com/millrace-io/millrace/server/observe/overview"
	"github.com/millrace-io/millrace/server/web/loopback"
	"github.com/millrace-io/millrace/server/xq"
)

// warningsTimeout limits the time to collect the warnings. Health checkers have short timeouts.
const warningsTimeout = time.Second

// Warnings returns the overview's warnings for a health check, or nil if its client may not see them.
func Warnings(node loopback.Node, r *http.Request) []string {
	v, err := loopback.FromRequest(node, r, loopback.BasicLogin(r))
	if err != nil {
		return nil
	}
	return warningsFor(r.Context(), node, v)
}

// healthRequestKey is the context key for the HTTP request of a call that needs no login.
type healthRequestKey struct{}

// warningsOfCall is like Warnings, for a call over any protocol.
func (a *API) warningsOfCall(ctx context.Context) []string {
	if r, ok := ctx.Value(healthRequestKey{}).(*http.Request); ok {
		return Warnings(a.node, r)
	}
	return warningsFor(ctx, a.node, grpcClient(ctx))
}

// warningsFor requires the permission for MILLRACE OVERVIEW. As in the console, a client without a
// login must be on this machine.
func warningsFor(ctx context.Context, node loopback.Node, v loopback.Client) []string {
	from, _, _ := net.SplitHostPort(v.From.String())
	if v.Login == nil && (v.Forwarded || !net.ParseIP(from).IsLoopback()) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, warningsTimeout)
	defer cancel()
	c, err := loopback.OpenUnprobed(ctx, node, v, "")
	if err != nil {
		return nil
	}
	defer c.Close()
	if !c.May([]byte("MILLRACE"), []byte("OVERVIEW")) {
		return nil
	}
	c.Redis.SetTimeout(warningsTimeout)
	report := &overview.Report{}
	if xq.On(ctx, c.Redis).Report(report, "OVERVIEW") != nil {
		return nil
	}
	return report.Lines()
}
