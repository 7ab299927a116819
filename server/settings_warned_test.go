package server

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/certtest"
	"github.com/millrace-io/millrace/server/config"
)

// Certificates on the TLS port are worth nothing while another door stands open.
func TestWarnsOfAddressesWithoutCertificates(t *testing.T) {
	const line = "it requires neither a password nor a client certificate"
	ca := certtest.New(t)
	ca.Sign("node", nil)
	for name, row := range map[string]struct {
		change func(*config.Config)
		warns  int
	}{
		"both open":         {func(*config.Config) {}, 2},
		"HTTP open":         {func(c *config.Config) { c.Addr = "127.0.0.1:0" }, 1},
		"only TLS":          {func(c *config.Config) { c.Addr = "" }, 0},
		"with a password":   {func(c *config.Config) { c.RequirePass = "secret" }, 0},
		"no certificates":   {func(c *config.Config) { c.TLSAuthClients = config.TLSAuthNo }, 0},
		"only this machine": {func(c *config.Config) { c.ProtectedMode = true }, 0},
	} {
		t.Run(name, func(t *testing.T) {
			var log bytes.Buffer
			p := run(t, func() (*Node, error) {
				return OpenFS(newDisk(), testConfig(secured(ca), func(c *config.Config) {
					c.Addr, c.HTTPAddr, c.ProtectedMode, c.TLSAuthClients = ":0", ":0", false, config.TLSAuthYes
				}, row.change), slog.New(slog.NewTextHandler(&log, nil)))
			}).awaitReady(t)
			if err := p.stop(t); err != nil {
				t.Fatal(err)
			}
			if n := strings.Count(log.String(), line); n != row.warns {
				t.Errorf("%d warnings, want %d:\n%s", n, row.warns, log.String())
			}
		})
	}
}

// A node that others can reach, and that would turn them all away, says so before anything else, at each start.
func TestFirstLineSaysWhatToSet(t *testing.T) {
	const line = "level=WARN msg=\"no password is set, so only local clients are accepted: set MILLRACE_REQUIREPASS, or MILLRACE_PROTECTED_MODE=no"
	everywhere := func(c *config.Config) { c.Addr, c.HTTPAddr, c.ProtectedMode = ":0", "", true }
	for name, row := range map[string]struct {
		change func(*config.Config)
		warns  bool
	}{
		"everywhere":                 {func(*config.Config) {}, true},
		"with a password":            {func(c *config.Config) { c.RequirePass = "secret" }, false},
		"without the protected mode": {func(c *config.Config) { c.ProtectedMode = false }, false},
		"on this machine":            {func(c *config.Config) { c.Addr = "127.0.0.1:0" }, false},
	} {
		t.Run(name, func(t *testing.T) {
			disk := newDisk()
			for start := range 3 {
				var log bytes.Buffer
				p := run(t, func() (*Node, error) {
					return OpenFS(disk, testConfig(everywhere, row.change), slog.New(slog.NewTextHandler(&log, nil)))
				}).awaitReady(t)
				if start == 1 {
					dial(t, p).do(t, "ACL SETUSER default >secret")
				}
				if err := p.stop(t); err != nil {
					t.Fatal(err)
				}
				first, _, _ := strings.Cut(log.String(), "\n")
				warned := strings.Count(log.String(), line)
				if start == 0 && row.warns != strings.Contains(first, line) {
					t.Errorf("begins with %s", first)
				}
				if want := row.warns && start < 2; want != (warned == 1) || warned > 1 {
					t.Errorf("start %d: %d warnings:\n%s", start, warned, log.String())
				}
			}
		})
	}
}
