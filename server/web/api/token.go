package api

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	millracev1 "github.com/millrace-io/millrace/api/millrace/v1"
	"github.com/millrace-io/millrace/server/web/loopback"
	"github.com/millrace-io/millrace/server/web/readtoken"
)

// tokenParameter is the query parameter for a read token. An EventSource cannot set headers.
const tokenParameter = "token"

// ErrTokenScope rejects a request with a read token for any call that its claims do not permit.
var ErrTokenScope = loopback.Refuse(http.StatusForbidden,
	"a read token permits only Read and Follow of the streams, or Get and Follow of the jobs, that it names: use a password for this request")

// errTokenRequestSize bounds the memory that the holder of a token, who may be anyone, can occupy.
var errTokenRequestSize = status.Error(codes.OutOfRange, fmt.Sprintf("a request with a read token is limited to %d bytes", smallBody))

// tokenSettings is the result of Node.Tokens.
type tokenSettings struct {
	Keys readtoken.Keys
	User string
}

func tokenSettingsOf(node Node) tokenSettings {
	keys, user := node.Tokens()
	return tokenSettings{keys, user}
}

func (s tokenSettings) enabled() bool { return s.Keys != readtoken.Keys{} }

// grantKey is the context key for the *readtoken.Grant of a call that has a read token.
type grantKey struct{}

// grantOf returns what the token of a call grants, or nil if the call has no token.
func grantOf(ctx context.Context) *readtoken.Grant {
	grant, _ := ctx.Value(grantKey{}).(*readtoken.Grant)
	return grant
}

// HasToken reports whether read tokens are enabled and a request has one, valid or not.
func HasToken(node Node, r *http.Request) bool {
	return tokenSettingsOf(node).enabled() && len(tokensOf(node, r)) > 0
}

// tokensOf returns the read tokens in the header and the query of a request.
func tokensOf(node Node, r *http.Request) []string {
	tokens := bearerTokens(node, r.Header["Authorization"])
	if r.URL.RawQuery == "" {
		return tokens
	}
	query, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil && !query.Has(tokenParameter) && strings.Contains("&"+r.URL.RawQuery, "&"+tokenParameter+"=") {
		return append(tokens, "") // a token that cannot be decoded is invalid, not absent
	}
	return append(tokens, query[tokenParameter]...)
}

// bearerTokens returns the tokens in Authorization headers. While read tokens are disabled it
// returns none, because such a header is then meant for a proxy.
func bearerTokens(node Node, headers []string) (tokens []string) {
	for _, header := range headers {
		scheme, token, _ := strings.Cut(header, " ")
		if strings.EqualFold(scheme, "Bearer") && tokenSettingsOf(node).enabled() {
			tokens = append(tokens, strings.TrimSpace(token))
		}
	}
	return tokens
}

func unauthenticated(reason string) error { return loopback.Refuse(http.StatusUnauthorized, reason) }

// verifyToken returns the context and the login for a call that has tokens. method is the call's
// full gRPC name.
func (a *API) verifyToken(ctx context.Context, tokens []string, method string) (context.Context, *loopback.Login, error) {
	settings := tokenSettingsOf(a.node)
	if !settings.enabled() {
		return nil, nil, unauthenticated("read tokens are disabled on this node: set http-token-key")
	}
	if len(slices.Compact(tokens)) > 1 {
		return nil, nil, unauthenticated("the request has several read tokens: send one, in the header or in the query")
	}
	grant, err := readtoken.Verify(tokens[0], settings.Keys, time.Now())
	if err != nil {
		return nil, nil, unauthenticated(err.Error())
	}
	if !permitsCall(&grant, method) {
		return nil, nil, ErrTokenScope
	}
	return context.WithValue(ctx, grantKey{}, &grant), &loopback.Login{User: settings.User, ByToken: true}, nil
}

func permitsCall(grant *readtoken.Grant, method string) bool {
	if len(grant.Jobs) > 0 {
		return method == millracev1.Jobs_Get_FullMethodName || method == millracev1.Jobs_Follow_FullMethodName
	}
	return method == millracev1.Streams_Read_FullMethodName || method == millracev1.Streams_Follow_FullMethodName
}

// verifyHTTPToken is verifyToken for HTTP/1.1. It also limits the request's body.
func (a *API) verifyHTTPToken(r *http.Request, tokens []string, method string) (context.Context, *loopback.Login, error) {
	ctx, login, err := a.verifyToken(r.Context(), tokens, method)
	switch {
	case err != nil:
		return nil, nil, err
	case r.ContentLength > smallBody:
		return nil, nil, errTokenRequestSize
	case r.ContentLength < 0:
		r.Body = http.MaxBytesReader(nil, r.Body, smallBody)
	}
	return ctx, login, nil
}

// checkScope returns the stream of a request, or an error if the grant does not permit it.
func checkScope(grant *readtoken.Grant, request any) (stream string, _ error) {
	if r, ok := request.(*millracev1.JobRequest); ok {
		if !grant.PermitsJob(readtoken.Job{Stream: r.Stream, Group: r.Group, ID: r.Id}) {
			return "", loopback.Refuse(http.StatusForbidden, "the read token does not permit this job: name it in the claim stream_jobs")
		}
		return r.Stream, nil
	}
	r, ok := request.(interface{ GetStream() string })
	if !ok {
		return "", ErrTokenScope
	}
	if !grant.Permits(r.GetStream()) {
		return "", loopback.Refuse(http.StatusForbidden,
			"the read token does not permit the stream "+strconv.Quote(r.GetStream())+": name it in the claim streams or stream_prefixes")
	}
	return r.GetStream(), nil
}

// currentClient returns the client that runs a call's next command. A token is checked again for
// each command, so nothing is read after its expiry or the removal of its key.
func (a *API) currentClient(ctx context.Context) (loopback.Client, error) {
	v, grant := clientOf(ctx), grantOf(ctx)
	if grant == nil {
		return v, nil
	}
	settings := tokenSettingsOf(a.node)
	if err := grant.Check(settings.Keys, time.Now()); err != nil {
		return v, unauthenticated(err.Error())
	}
	if v.Login.User != settings.User {
		v.Login = &loopback.Login{User: settings.User, ByToken: true}
	}
	return v, nil
}

// bearerResponse is the response to a request with a token. It replaces the Basic challenge, for
// which a browser would prompt for a password.
type bearerResponse struct{ http.ResponseWriter }

func (w bearerResponse) WriteHeader(status int) {
	if status == http.StatusUnauthorized {
		w.Header().Set("WWW-Authenticate", `Bearer realm="Millrace", error="invalid_token"`)
	}
	w.ResponseWriter.WriteHeader(status)
}

// Unwrap lets an http.ResponseController reach the connection.
func (w bearerResponse) Unwrap() http.ResponseWriter { return w.ResponseWriter }
