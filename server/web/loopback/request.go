package loopback

import (
	"net"
	"net/http"
	"slices"
	"strings"
)

// Opener connects to the node on behalf of the client that sent r. login may be nil. CLIENT LIST shows
// the connection under name. A *Refused error describes what the client must do to be accepted.
type Opener func(r *http.Request, login *Login, name string) (*Conn, error)

// FromRequest returns the client that sent an HTTP request. login may be nil. A request without a login must use a host name that the
// node knows: otherwise a web page could direct a browser here under another name (DNS rebinding) and read the responses.
func FromRequest(node Node, r *http.Request, login *Login) (Client, error) {
	if r.TLS != nil && len(r.TLS.VerifiedChains) == 0 && node.WantsCertificate() {
		return Client{}, Refuse(http.StatusForbidden, "a client certificate is required: see tls-auth-clients")
	}
	if login == nil && !node.IsHost(hostOf(r.Host)) {
		return Client{}, Refuse(http.StatusMisdirectedRequest, "unknown host name: add it to http-hosts, or provide credentials")
	}
	from, err := net.ResolveTCPAddr("tcp", r.RemoteAddr)
	if err != nil {
		return Client{}, err
	}
	to, _ := r.Context().Value(http.LocalAddrContextKey).(net.Addr)
	return Client{From: WithCertificate(from, r.TLS), To: to, Login: login, Forwarded: IsForwarded(r.Header)}, nil
}

// forwardingHeaders are the headers that proxies add, besides those that begin with X-Forwarded.
var forwardingHeaders = []string{
	"forwarded", "via", "x-real-ip", "x-client-ip", "true-client-ip", "cf-connecting-ip", "x-envoy-external-address",
}

// IsForwarded reports whether HTTP headers or gRPC metadata show that a proxy has forwarded the
// request. Their values are ignored, because the proxy's client may have chosen them.
func IsForwarded(header map[string][]string) bool {
	const prefix = "x-forwarded"
	for name := range header {
		is := func(known string) bool { return strings.EqualFold(name, known) }
		if strings.EqualFold(name[:min(len(name), len(prefix))], prefix) || slices.ContainsFunc(forwardingHeaders, is) {
			return true
		}
	}
	return false
}

// BasicLogin returns the HTTP basic auth credentials of a request, or nil.
func BasicLogin(r *http.Request) *Login {
	user, password, ok := r.BasicAuth()
	if !ok {
		return nil
	}
	return &Login{User: user, Password: password}
}

// hostOf returns the name in a Host header, without the port.
func hostOf(header string) string {
	if host, _, err := net.SplitHostPort(header); err == nil {
		return host
	}
	return strings.Trim(header, "[]")
}
