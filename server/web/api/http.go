package api

import (
	_ "embed"
	"net/http"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/millrace-io/millrace/server/web/loopback"
)

// description is the OpenAPI description of all routes.
//
//go:embed openapi.json
var description []byte

// catchAll is the pattern for requests that match no route.
const catchAll = "/"

// Handler serves the HTTP/1.1 protocols: the JSON API under /v1, and gRPC-Web. login extracts the credentials from a request.
func (a *API) Handler(login func(*http.Request) *loopback.Login) http.Handler {
	services := a.services()
	mux := http.NewServeMux()
	for _, r := range Routes {
		c, err := a.find(r, services)
		if err != nil {
			panic(err) // Routes is static, so this is a bug
		}
		mux.Handle(r.Pattern, a.serve(c, login))
	}
	mux.HandleFunc("GET /v1/openapi.json", func(w http.ResponseWriter, _ *http.Request) { writeJSON(w, http.StatusOK, description) })
	mux.HandleFunc(catchAll, func(w http.ResponseWriter, r *http.Request) { noRoute(w, r, mux) })
	web := a.web(login)
	return a.allowOrigins(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if IsWeb(r) {
			web.ServeHTTP(w, r)
			return
		}
		mux.ServeHTTP(w, r)
	}))
}

// noRoute responds to a request that matches no route.
func noRoute(w http.ResponseWriter, r *http.Request, mux *http.ServeMux) {
	var allowed []string
	for _, method := range []string{http.MethodGet, http.MethodPost, http.MethodPut, http.MethodDelete} {
		if _, pattern := mux.Handler(&http.Request{Method: method, Host: r.Host, URL: r.URL}); pattern != catchAll {
			allowed = append(allowed, method)
		}
	}
	if len(allowed) == 0 {
		fail(w, status.Error(codes.NotFound, "unknown API path: see /v1 for all endpoints"))
		return
	}
	w.Header().Set("Allow", strings.Join(allowed, ", "))
	fail(w, status.Errorf(codes.Unimplemented, "this path supports %s, not %s: see /v1 for all endpoints", strings.Join(allowed, " and "), r.Method))
}

// IsWeb reports whether a request is a gRPC-Web call or its CORS preflight request.
func IsWeb(r *http.Request) bool {
	if r.Method == http.MethodOptions {
		return strings.Contains(strings.ToLower(r.Header.Get("Access-Control-Request-Headers")), "x-grpc-web")
	}
	return r.Method == http.MethodPost && strings.HasPrefix(r.Header.Get("Content-Type"), webType)
}

// allowOrigins implements CORS for the origins in http-allow-origins. Pages from other origins can neither change anything nor read a
// response.
func (a *API) allowOrigins(next http.Handler) http.Handler {
	protected := http.NewCrossOriginProtection().Handler(next)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		origin := r.Header.Get("Origin")
		if origin == "" || !a.node.IsOrigin(origin) {
			protected.ServeHTTP(w, r)
			return
		}
		h := w.Header()
		h.Set("Access-Control-Allow-Origin", origin)
		h.Set("Access-Control-Allow-Credentials", "true")
		h.Set("Access-Control-Expose-Headers", "grpc-status, grpc-message, grpc-status-details-bin, retry-after")
		h.Add("Vary", "Origin")
		if r.Method == http.MethodOptions {
			h.Set("Access-Control-Allow-Methods", "GET, POST, PUT, DELETE")
			h.Set("Access-Control-Allow-Headers", r.Header.Get("Access-Control-Request-Headers"))
			h.Set("Access-Control-Max-Age", "600")
			w.WriteHeader(http.StatusNoContent)
			return
		}
		next.ServeHTTP(w, r)
	})
}
