package assembly

import (
	"context"
	"crypto/x509"
	"errors"
	"log/slog"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/testing/certtest"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/servertest"
)

// certified returns a setting that gives a node this certificate.
func certified(ca *certtest.Authority, name string) func(*config.Config) {
	return func(c *config.Config) {
		c.ClusterTLSCert, c.ClusterTLSKey, c.ClusterTLSCA = ca.Path(name+".pem"), ca.Path(name+".key"), ca.Path("ca.pem")
	}
}

func withoutSecret(c *config.Config) { c.ClusterSecret = "" }

func TestClusterOverTLS(t *testing.T) {
	t.Parallel()
	ca := certtest.New(t)
	ca.Sign("node", nil)
	for name, secret := range map[string]func(*config.Config){"in place of the secret": withoutSecret, "with the secret": func(*config.Config) {}} {
		t.Run(name, func(t *testing.T) {
			first := start(t, newDisk(), clustered(nil), certified(ca, "node"), secret)
			second := start(t, newDisk(), clustered(first), certified(ca, "node"), secret)
			waittest.Until(t, "both are voters", func() bool { return first.votersEverywhere(2) })
			dial(t, second).Must(t, "XADD k * f v")
			if n := dial(t, first).Must(t, "XLEN k"); n != int64(1) {
				t.Errorf("%v entries", n)
			}
		})
	}
}

// A node without a certificate of the cluster's authority is not let in, even if it knows the
// secret. The log of the member that refuses it says why.
func TestStrangersAreNotLetInOverTLS(t *testing.T) {
	ours, theirs := certtest.New(t), certtest.New(t)
	ours.Sign("node", nil)
	theirs.Sign("node", nil)
	first := start(t, newDisk(), clustered(nil), certified(ours, "node"))
	for name, row := range map[string]struct {
		set  func(*config.Config)
		says string
	}{
		"another authority": {certified(theirs, "node"), "certificate signed by unknown authority"},
		"no TLS":            {func(*config.Config) {}, "cannot find or create the cluster"},
	} {
		t.Run(name, func(t *testing.T) {
			log := &servertest.Log{}
			ctx, cancel := context.WithCancel(t.Context())
			ended := make(chan error, 1)
			go func() {
				n, err := openOn(ctx, Outside{FS: newDisk()}, servertest.Config(clustered(first), row.set), slog.New(slog.NewTextHandler(log, nil)))
				if err == nil {
					err = errors.Join(errors.New("let in"), n.Close())
				}
				ended <- err
			}()
			waittest.Until(t, "it says why it can't join", func() bool { return log.Has(row.says) })
			cancel()
			if err := <-ended; !errors.Is(err, context.Canceled) {
				t.Errorf("ended with %v", err)
			}
			if nodes := first.membership.Cluster.Meta.State().Nodes(); len(nodes) != 1 {
				t.Errorf("let in: %v", nodes)
			}
		})
	}
}

// A certificate that the other nodes would refuse ends the start, with an error that names it.
func TestCertificatesThatWillNotDo(t *testing.T) {
	ca, other := certtest.New(t), certtest.New(t)
	ca.Sign("node", nil)
	ca.Sign("second", nil)
	ca.Sign("old", func(c *x509.Certificate) { c.NotAfter = time.Now().Add(-time.Minute) })
	ca.Sign("elsewhere", func(c *x509.Certificate) { c.IPAddresses = []net.IP{net.IPv4(10, 0, 0, 1)} })
	ca.Sign("server", func(c *x509.Certificate) { c.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth} })
	if err := os.WriteFile(ca.Path("text"), []byte("no certificate"), 0o600); err != nil {
		t.Fatal(err)
	}
	for name, row := range map[string]struct {
		cert, key, ca string
		says          []string
	}{
		"no certificate":       {"missing", "node.key", ca.Path("ca.pem"), []string{"cluster-tls-cert-file", ca.Path("missing"), "no such file"}},
		"no key":               {"node.pem", "missing", ca.Path("ca.pem"), []string{"cluster-tls-key-file", ca.Path("missing"), "no such file"}},
		"no authority":         {"node.pem", "node.key", ca.Path("missing"), []string{"cluster-tls-ca-cert-file", ca.Path("missing"), "no such file"}},
		"not in PEM":           {"text", "node.key", ca.Path("ca.pem"), []string{"cluster-tls-cert-file", ca.Path("text")}},
		"authority not in PEM": {"node.pem", "node.key", ca.Path("text"), []string{"cluster-tls-ca-cert-file", ca.Path("text"), "contains no PEM certificate"}},
		"key of another":       {"node.pem", "second.key", ca.Path("ca.pem"), []string{ca.Path("node.pem"), ca.Path("second.key"), "private key does not match"}},
		"of another authority": {"node.pem", "node.key", other.Path("ca.pem"), []string{"cluster-tls-cert-file", "other nodes would reject this certificate", "unknown authority"}},
		"expired":              {"old.pem", "old.key", ca.Path("ca.pem"), []string{ca.Path("old.pem"), "expired"}},
		"names another host":   {"elsewhere.pem", "elsewhere.key", ca.Path("ca.pem"), []string{ca.Path("elsewhere.pem"), "127.0.0.1", "10.0.0.1"}},
		"is not for clients":   {"server.pem", "server.key", ca.Path("ca.pem"), []string{ca.Path("server.pem"), "both serverAuth and clientAuth"}},
	} {
		t.Run(name, func(t *testing.T) {
			p := launch(t, newDisk(), servertest.Config(clustered(nil), func(c *config.Config) {
				c.ClusterTLSCert, c.ClusterTLSKey, c.ClusterTLSCA = ca.Path(row.cert), ca.Path(row.key), row.ca
			}))
			err := p.wait(t)
			if err == nil {
				t.Fatal("the node has started")
			}
			for _, want := range row.says {
				if !strings.Contains(err.Error(), want) {
					t.Errorf("no %q in: %v", want, err)
				}
			}
			if strings.Contains(err.Error(), "\n") {
				t.Errorf("more than a line: %v", err)
			}
		})
	}
}
