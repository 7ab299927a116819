package assembly

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/testing/certtest"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/resptest"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/servertest"
)

// secured returns a setting for TLS beside the plain address, with the certificate "node".
func secured(ca *certtest.Authority) func(*config.Config) {
	return func(c *config.Config) {
		c.TLSAddr, c.TLSCert, c.TLSKey, c.TLSCA = "127.0.0.1:0", ca.Path("node.pem"), ca.Path("node.key"), ca.Path("ca.pem")
		c.TLSAuthClients = config.TLSAuthNo
	}
}

// ping connects to the node's TLS address, and sends a command.
func ping(p *process, c *tls.Config) error {
	nc, err := tls.Dial("tcp", p.addrs.tls, c)
	if err != nil {
		return err
	}
	defer nc.Close()
	if _, err := io.WriteString(nc, "PING\r\n"); err != nil {
		return err
	}
	_, err = io.ReadFull(nc, make([]byte, len("+PONG\r\n")))
	return err
}

func TestClientsOverTLS(t *testing.T) {
	ca := certtest.New(t)
	ca.Sign("node", nil)
	p := start(t, newDisk(), secured(ca))
	must.OK(t, ping(p, ca.Config("")))
	if err := ping(p, certtest.New(t).Config("")); err == nil {
		t.Error("a client trusts the certificate without its authority")
	}
	c := dial(t, p)
	_, port, _ := net.SplitHostPort(p.addrs.tls)
	if got := c.Must(t, "CONFIG GET tls-port").([]any); got[1] != port {
		t.Errorf("tls-port is %v, want %s", got, port)
	}
	for _, want := range []string{"tls_handshakes:1\r\n", "tls_handshakes_failed:1\r\n", "tls_cert_expires:" + strconv.FormatInt(p.certs.Expires().Unix(), 10) + "\r\n"} {
		waittest.Until(t, "INFO shows "+want, func() bool { return strings.Contains(c.Must(t, "INFO server stats").(string), want) })
	}
}

// A client's session outlives its connection, but not the trust in the client's authority.
func TestNewAuthorityEndsSessions(t *testing.T) {
	old, next := certtest.New(t), certtest.New(t)
	old.Sign("node", nil)
	old.Sign("client", nil)
	p := start(t, newDisk(), secured(old), func(c *config.Config) { c.TLSAuthClients = config.TLSAuthYes })
	client := old.Config("client")
	client.ClientSessionCache = tls.NewLRUClientSessionCache(1)
	for range 2 {
		must.OK(t, ping(p, client))
	}
	if err := ping(p, old.Config("")); err == nil {
		t.Error("a client without a certificate got a reply")
	}
	nc, err := tls.Dial("tcp", p.addrs.tls, client)
	must.OK(t, err)
	defer nc.Close()
	connected := servertest.NewClient(nc)
	connected.Must(t, "PING")
	dial(t, p).Must(t, "CONFIG SET tls-ca-cert-file "+next.Path("ca.pem"))
	connected.Must(t, "PING") // what is open stays open
	if err := ping(p, client); err == nil {
		t.Error("a client went on with the session of an authority that is not trusted any more")
	}
}

func TestBadCertificatesEndTheStart(t *testing.T) {
	ca := certtest.New(t)
	ca.Sign("node", nil)
	ca.Sign("other", nil)
	ca.Sign("old", func(c *x509.Certificate) { c.NotAfter = time.Now().Add(-time.Minute) })
	for name, text := range map[string]string{"locked.key": "-----BEGIN ENCRYPTED PRIVATE KEY-----\nAAAA\n-----END ENCRYPTED PRIVATE KEY-----\n", "none.pem": "x"} {
		must.OK(t, os.WriteFile(ca.Path(name), []byte(text), 0o600))
	}
	for _, row := range []struct {
		name string
		set  func(*config.Config)
		want string
	}{
		{"no such file", func(c *config.Config) { c.TLSCert = ca.Path("nosuch") }, "tls-cert-file: open " + ca.Path("nosuch") + ": no such file"},
		{"the key of another", func(c *config.Config) { c.TLSKey = ca.Path("other.key") }, "tls-cert-file: " + ca.Path("node.pem") + " with tls-key-file " + ca.Path("other.key")},
		{"an encrypted key", func(c *config.Config) { c.TLSKey = ca.Path("locked.key") }, "openssl pkey -in " + ca.Path("locked.key")},
		{"an old certificate", func(c *config.Config) { c.TLSCert, c.TLSKey = ca.Path("old.pem"), ca.Path("old.key") }, "tls-cert-file: " + ca.Path("old.pem") + " expired at "},
		{"no authorities", func(c *config.Config) { c.TLSCA = ca.Path("none.pem") }, "tls-ca-cert-file: " + ca.Path("none.pem") + " contains no PEM certificate"},
	} {
		t.Run(row.name, func(t *testing.T) {
			_, err := openFS(newDisk(), servertest.Config(secured(ca), row.set), discard)
			if err == nil || !strings.Contains(err.Error(), row.want) {
				t.Errorf("got %v, want %q", err, row.want)
			}
		})
	}
}

func TestCertificateNamesTheUser(t *testing.T) {
	ca := certtest.New(t)
	for _, name := range []string{"node", "ann", "bob", "eve"} {
		ca.Sign(name, nil)
	}
	p := start(t, newDisk(), secured(ca), func(c *config.Config) { c.TLSAuthClients = config.TLSAuthOptional })
	operator := dial(t, p)
	operator.Must(t, "ACL SETUSER ann on +@all ~*")
	operator.Must(t, "ACL SETUSER bob off +@all ~*")
	whoami := func(name string) *servertest.Client {
		t.Helper()
		nc, err := tls.Dial("tcp", p.addrs.tls, ca.Config(name))
		must.OK(t, err)
		t.Cleanup(func() { nc.Close() })
		return servertest.NewClient(nc)
	}
	if got := whoami("ann").Must(t, "ACL WHOAMI"); got != "default" {
		t.Errorf("without the setting ann is %v", got)
	}
	operator.Must(t, "CONFIG SET tls-auth-clients-user cn")
	for name, want := range map[string]string{"ann": "ann", "bob": "default", "eve": "default", "": "default"} {
		c := whoami(name)
		if got := c.Must(t, "ACL WHOAMI"); got != want {
			t.Errorf("%q is %v, want %s", name, got, want)
		}
		c.Must(t, "RESET")
		if got := c.Must(t, "ACL WHOAMI"); got != want {
			t.Errorf("after RESET %q is %v, want %s", name, got, want)
		}
	}
	if info := operator.Must(t, "INFO stats").(string); !strings.Contains(info, "\r\nacl_access_denied_tls_cert:2\r\n") {
		t.Error("INFO does not count the two users who may not log in")
	}
	if log := fmt.Sprint(operator.Must(t, "ACL LOG")); !strings.Contains(log, "reason tls-cert") || !strings.Contains(log, "username eve") {
		t.Errorf("ACL LOG: %s", log)
	}
}

// Redirections, and the lists of nodes, name the address that the client can use.
func TestRedirectionsKeepToTLS(t *testing.T) {
	t.Parallel()
	ca := certtest.New(t)
	ca.Sign("node", nil)
	redirect := func(c *config.Config) { c.Routing = config.RoutingRedirect }
	first := start(t, newDisk(), clustered(nil), secured(ca), redirect)
	second := start(t, newDisk(), clustered(first), secured(ca), redirect)
	waittest.Until(t, "both are voters", func() bool { return first.votersEverywhere(2) })
	nc, err := tls.Dial("tcp", second.addrs.tls, ca.Config(""))
	must.OK(t, err)
	defer nc.Close()
	secure, plain := servertest.NewClient(nc), dial(t, second)
	dial(t, first).Must(t, "MILLRACE TRANSFER 0 "+first.disk.DataDir.Node().ID)
	for name, row := range map[string]struct {
		c    *servertest.Client
		addr string
	}{"with TLS": {secure, first.addrs.tls}, "without TLS": {plain, first.addr}} {
		_, port, _ := net.SplitHostPort(row.addr)
		waittest.Until(t, "MOVED "+name, func() bool { return row.c.Do(t, "GET b") == resptest.Error("MOVED 3300 "+row.addr) })
		for _, command := range []string{"CLUSTER SLOTS", "CLUSTER NODES"} {
			if got := fmt.Sprint(row.c.Must(t, command)); !strings.Contains(got, port) {
				t.Errorf("%s %s does not name port %s: %s", command, name, port, got)
			}
		}
		if got := fmt.Sprint(row.c.Must(t, "CLUSTER SHARDS")); !strings.Contains(got, "tls-port "+strings.TrimPrefix(first.addrs.tls, "127.0.0.1:")) {
			t.Errorf("CLUSTER SHARDS %s: %s", name, got)
		}
	}
}

func TestFirstTLSClientIsShownTheNode(t *testing.T) {
	t.Parallel()
	ca := certtest.New(t)
	ca.Sign("node", nil)
	p := start(t, newDisk(), clustered(nil), secured(ca), func(c *config.Config) { c.Routing = config.RoutingRedirect })
	nc, err := tls.Dial("tcp", p.addrs.tls, ca.Config(""))
	must.OK(t, err)
	defer nc.Close()

	c := servertest.NewClient(nc)
	_, port, _ := net.SplitHostPort(p.addrs.tls)
	for _, command := range []string{"CLUSTER SLOTS", "CLUSTER SHARDS"} {
		if got := fmt.Sprint(c.Must(t, command)); !strings.Contains(got, port) {
			t.Errorf("%s does not name port %s: %s", command, port, got)
		}
	}
}
