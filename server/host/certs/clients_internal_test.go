package certs

import (
	"context"
	"crypto/x509"
	"log/slog"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/internal/testing/certtest"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/server/config"
)

func TestCertificateIsReadAgain(t *testing.T) {
	ca := certtest.New(t)
	ca.Sign("node", nil)
	later := ca.Cert.NotAfter.Add(time.Hour)
	renew := func() {
		later = later.Add(time.Hour)
		ca.Sign("node", func(cert *x509.Certificate) { cert.NotBefore, cert.NotAfter = time.Unix(0, 0), later })
	}
	synctest.Test(t, func(t *testing.T) { // the bubble's clock starts far in the past
		c := config.Default()
		c.TLSAddr, c.TLSCert, c.TLSKey, c.TLSCA = "127.0.0.1:0", ca.Path("node.pem"), ca.Path("node.key"), ca.Path("ca.pem")
		c.TLSAuthClients = config.TLSAuthNo
		served := New(slog.New(slog.DiscardHandler))
		must.OK(t, served.Load(c))
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		go served.Run(ctx, config.NewLive(c), func() (none stats.Traffic) { return none })
		expect := func(when string) {
			t.Helper()
			synctest.Wait()
			if got := served.Expires(); got.Unix() != later.Unix() {
				t.Errorf("%s: the certificate ends %v, want %v", when, got, later)
			}
		}
		renew()
		time.Sleep(pollInterval)
		expect("a minute after it was written")
		must.OK(t, os.WriteFile(ca.Path("node.key"), []byte("broken"), 0o600))
		time.Sleep(pollInterval)
		expect("with a broken key")
		renew()
		c.Reread()
		expect("when it was asked to")
	})
}
