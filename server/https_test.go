package server_test

import (
	"crypto/tls"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/certtest"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/servertest"
)

// HTTPS asks for a certificate as the TLS port does, and knows the user by it. Health checks have none.
func TestHTTPSAsksForCertificates(t *testing.T) {
	t.Parallel()
	ca := certtest.New(t)
	ca.Sign("node", nil)
	ca.Sign("ann", nil)
	p := start(t, func(c *config.Config) {
		c.TLSAddr, c.TLSCert, c.TLSKey, c.TLSCA = "127.0.0.1:0", ca.Path("node.pem"), ca.Path("node.key"), ca.Path("ca.pem")
		c.Addr, c.HTTPAddr, c.TLSAuthClients, c.TLSAuthClientsUser = "", "127.0.0.1:0", config.TLSAuthYes, config.TLSUserCN
	})
	addr := p.http
	nc, err := tls.Dial("tcp", p.Addr, ca.Config("ann"))
	must.OK(t, err)
	defer nc.Close()
	servertest.NewClient(nc).Must(t, "ACL SETUSER ann on +@all ~ann:*")
	for _, row := range []struct {
		name, path, certificate string
		status                  int
		says                    string
	}{
		{"a health check", "/healthz", "", 200, "ok"},
		{"whether it is ready", "/readyz", "", 200, "ready"},
		{"metrics", "/metrics", "", 403, "tls-auth-clients"},
		{"the API", "/v1/streams", "", 403, "tls-auth-clients"},
		{"a command", "/run", "", 403, "tls-auth-clients"},
		{"a command with a certificate", "/run", "ann", 200, `"ann"`},
		{"the API with a certificate", "/v1/streams", "ann", 200, "streams"},
		{"the address of a node with only a TLS port", "/v1/nodes", "ann", 200, p.Addr},
		{"a stream of another user", "/v1/streams/bob:s", "ann", 403, "NOPERM"},
		{"entries of another user", "/v1/streams/bob:s/entries", "ann", 403, "NOPERM"},
	} {
		t.Run(row.name, func(t *testing.T) {
			browser := http.Client{Transport: &http.Transport{TLSClientConfig: ca.Config(row.certificate), DisableKeepAlives: true}}
			r, err := http.NewRequest("GET", "https://"+addr+row.path, nil)
			if row.path == "/run" {
				r, err = http.NewRequest("POST", "https://"+addr+row.path, strings.NewReader("command=ACL+WHOAMI"))
				r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
				r.Header.Set("Accept", "text/plain")
			}
			must.OK(t, err)
			resp, err := browser.Do(r)
			must.OK(t, err)
			defer resp.Body.Close()
			text, err := io.ReadAll(resp.Body)
			if resp.StatusCode != row.status || !strings.Contains(string(text), row.says) {
				t.Errorf("%s: %s, %v; want %d with %s", resp.Status, text, err, row.status, row.says)
			}
		})
	}
	for name, wants := range map[string]bool{"": false, "ann": true} { // gRPC offers h2 alone
		c := ca.Config(name)
		c.NextProtos = []string{"h2"}
		nc, err := tls.Dial("tcp", addr, c)
		must.OK(t, err)
		defer nc.Close()
		_, err = nc.Read(make([]byte, 1)) // the server begins with its settings
		if is := err == nil; is != wants {
			t.Errorf("gRPC with certificate %q: %v", name, err)
		}
	}
}
