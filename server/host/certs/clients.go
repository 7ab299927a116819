package certs

import (
	"context"
	"crypto/sha256"
	"crypto/tls"
	"fmt"
	"log/slog"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/internal/textfile"
	"github.com/millrace-io/millrace/server/config"
)

const (
	// pollInterval is how often the node checks its certificate files for changes.
	pollInterval = time.Minute
	// expirySoon is how long before its certificate expires the node starts logging a daily warning.
	expirySoon = 14 * 24 * time.Hour
)

// Clients holds the TLS configuration for client connections. It is empty unless tls-addr is set.
type Clients struct {
	logger  *slog.Logger
	current atomic.Pointer[tls.Config] // nil if tls-addr is not set

	mu   sync.Mutex        // held while the files are read
	seen [sha256.Size]byte // checksum of the files at the last load, successful or not
}

// New returns a Clients that has no certificate until Load is called.
func New(logger *slog.Logger) *Clients { return &Clients{logger: logger} }

// Load reads the configured files. On error, the current configuration stays in effect.
func (cl *Clients) Load(c *config.Config) error {
	if c.TLSAddr == "" {
		return nil
	}
	cl.mu.Lock()
	defer cl.mu.Unlock()
	cl.seen = checksum(c)
	next, err := read(c)
	if err != nil {
		return err
	}
	cl.current.Store(next)
	cl.logger.Info("loaded TLS certificate for client connections", "path", c.TLSCert, "expires", next.Certificates[0].Leaf.NotAfter)
	if info, err := os.Stat(c.TLSKey); err == nil && info.Mode()&0o004 != 0 {
		cl.logger.Warn("TLS private key is world-readable", "code", "tls-key-world-readable", "path", c.TLSKey)
	}
	return nil
}

// read builds a configuration from scratch. If it inherited anything from the previous one, clients could resume sessions that were
// established under a CA that is no longer trusted.
func read(c *config.Config) (*tls.Config, error) {
	if err := c.CheckTLS(); err != nil {
		return nil, err
	}
	cert, err := readCertificate("tls", c.TLSCert, c.TLSKey)
	if err != nil {
		return nil, err
	}
	if end := cert.Leaf.NotAfter; time.Now().After(end) {
		return nil, &config.Error{Origin: "tls-cert-file", Reason: fmt.Sprintf("%s expired at %s", c.TLSCert, end.Format(time.DateTime))}
	}
	next := &tls.Config{
		Certificates: []tls.Certificate{cert}, SessionTicketsDisabled: !c.TLSSessionCaching,
		DynamicRecordSizingDisabled: true, // dynamic sizing would split the first replies into small records
	}
	next.MinVersion, next.MaxVersion = c.TLSVersions()
	if c.TLSCA != "" {
		if next.ClientCAs, err = readAuthorities("tls", c.TLSCA); err != nil {
			return nil, err
		}
	}
	switch c.TLSAuthClients {
	case config.TLSAuthYes:
		next.ClientAuth = tls.RequireAndVerifyClientCert
	case config.TLSAuthOptional:
		next.ClientAuth = tls.VerifyClientCertIfGiven
	}
	return next, nil
}

// checksum returns a checksum of the certificate, key and CA files.
func checksum(c *config.Config) (sum [sha256.Size]byte) {
	h := sha256.New()
	for _, path := range []string{c.TLSCert, c.TLSKey, c.TLSCA} {
		text, _ := textfile.Read(path) // a missing file counts as empty; the reload reports the error
		fmt.Fprintf(h, "%d %s", len(text), text)
	}
	h.Sum(sum[:0])
	return sum
}

// Next returns the configuration for the next client connection.
func (cl *Clients) Next() *tls.Config { return cl.current.Load() }

// Expires returns when the node's certificate expires, or the zero time if there is none.
func (cl *Clients) Expires() time.Time {
	if c := cl.current.Load(); c != nil {
		return c.Certificates[0].Leaf.NotAfter
	}
	return time.Time{}
}

// WatchConfig reloads the files whenever a TLS setting changes.
func (cl *Clients) WatchConfig(live *config.Live) {
	for _, name := range []string{
		"tls-cert-file", "tls-key-file", "tls-ca-cert-file", "tls-auth-clients", "tls-protocols", "tls-session-caching",
	} {
		live.OnChange(name, cl.Load)
	}
}

// Run reloads the files when they change or on request, until ctx is done.
func (cl *Clients) Run(ctx context.Context, live *config.Live, count func() stats.Traffic) {
	if cl.current.Load() == nil {
		return
	}
	tick := time.NewTicker(pollInterval)
	defer tick.Stop()
	var failed uint64 // failed handshakes at the last poll
	var warned time.Time
	for {
		if time.Until(cl.Expires()) < expirySoon && time.Since(warned) > 24*time.Hour {
			cl.logger.Warn("TLS certificate for client connections expires soon",
				"code", "tls-certificate-expiring", "path", live.Config().TLSCert, "expires", cl.Expires())
			warned = time.Now()
		}
		select {
		case <-ctx.Done():
			return
		case <-live.Config().Rereads():
			cl.reload(live.Config())
		case <-tick.C:
			if cl.changed(live.Config()) {
				cl.reload(live.Config())
			}
			now := count().HandshakesFailed
			if now > failed { // the counter drops after CONFIG RESETSTAT
				cl.logger.Warn("TLS handshakes failed: set log-level to debug to log the clients and causes",
					"code", "tls-handshake-failed", "number", now-failed)
			}
			failed = now
		}
	}
}

func (cl *Clients) changed(c *config.Config) bool {
	cl.mu.Lock()
	defer cl.mu.Unlock()
	return checksum(c) != cl.seen
}

func (cl *Clients) reload(c *config.Config) {
	if err := cl.Load(c); err != nil {
		cl.logger.Error("cannot reload the TLS certificate for client connections; keeping the previous one", "code", "tls-reload-failed", "err", err)
	}
}
