package certs

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"

	"github.com/millrace-io/millrace/server/config"
)

// ForNode is like ForCluster, but also verifies the certificate as peers will, so that startup fails if they would reject it. addr is
// the address on which this node listens for peers.
func ForNode(c *config.Config, addr string) (*tls.Config, error) {
	secure, err := ForCluster(c)
	if secure == nil {
		return nil, err
	}
	host, _, _ := net.SplitHostPort(c.ClusterAddress(addr))
	if err := verifyCertificate(&secure.Certificates[0], secure.RootCAs, host); err != nil {
		return nil, &config.Error{Origin: "cluster-tls-cert-file", Reason: c.ClusterTLSCert + ": other nodes would reject this certificate: " + err.Error()}
	}
	return secure, nil
}

// ForCluster loads the TLS configuration for connections between nodes. It returns nil if TLS is not configured.
func ForCluster(c *config.Config) (*tls.Config, error) {
	if !c.ClusterTLS() {
		return nil, nil
	}
	authorities, err := readAuthorities("cluster-tls", c.ClusterTLSCA)
	if err != nil {
		return nil, err
	}
	cert, err := readCertificate("cluster-tls", c.ClusterTLSCert, c.ClusterTLSKey)
	if err != nil {
		return nil, err
	}
	return &tls.Config{Certificates: []tls.Certificate{cert}, RootCAs: authorities, ClientCAs: authorities, MinVersion: tls.VersionTLS13}, nil
}

// verifyCertificate returns an error if a peer would reject the certificate, as either a client or a server certificate. host is the
// address at which peers dial this node.
func verifyCertificate(cert *tls.Certificate, authorities *x509.CertPool, host string) error {
	intermediates := x509.NewCertPool()
	for _, der := range cert.Certificate[1:] {
		if c, err := x509.ParseCertificate(der); err == nil {
			intermediates.AddCert(c)
		}
	}
	for _, usage := range []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth} {
		_, err := cert.Leaf.Verify(x509.VerifyOptions{Roots: authorities, Intermediates: intermediates, KeyUsages: []x509.ExtKeyUsage{usage}})
		var invalid x509.CertificateInvalidError
		if errors.As(err, &invalid) && invalid.Reason == x509.IncompatibleUsage {
			return errors.New("its extended key usage must include both serverAuth and clientAuth, because each node also connects to the others")
		}
		if err != nil {
			return err
		}
	}
	return cert.Leaf.VerifyHostname(host)
}
