package loopback

import (
	"crypto/tls"
	"net"
)

// certifiedAddr is the address of a client that presented a certificate.
type certifiedAddr struct {
	net.Addr
	name string
}

// CertifiedName returns the common name of the certificate. If so configured, the node authenticates the client by this name.
func (c certifiedAddr) CertifiedName() string { return c.name }

// WithCertificate returns the address of a TLS client, annotated with the name in its certificate if it presented one.
func WithCertificate(from net.Addr, t *tls.ConnectionState) net.Addr {
	if t == nil || len(t.VerifiedChains) == 0 { // VerifiedChains is empty unless the certificate was verified
		return from
	}
	return certifiedAddr{from, t.VerifiedChains[0][0].Subject.CommonName}
}

// CertifiedName returns the name in the client's certificate, or "" if the client presented none.
func (cl Client) CertifiedName() string {
	c, _ := cl.From.(certifiedAddr)
	return c.name
}
