package certs

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"strings"

	"github.com/millrace-io/millrace/internal/textfile"
	"github.com/millrace-io/millrace/server/config"
)

// Errors of the functions below name the setting that caused them. group is the prefix of that name, such as "tls".

// readAuthorities reads the file of the setting <group>-ca-cert-file.
func readAuthorities(group, path string) (*x509.CertPool, error) {
	text, err := textfile.ReadPEM(path)
	if err != nil {
		return nil, &config.Error{Origin: group + "-ca-cert-file", Reason: err.Error()}
	}
	if err := textfile.CheckCertificates(path, text); err != nil {
		return nil, &config.Error{Origin: group + "-ca-cert-file", Reason: err.Error()}
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(text) {
		return nil, &config.Error{Origin: group + "-ca-cert-file", Reason: path + " contains no PEM certificate"}
	}
	return pool, nil
}

// readCertificate reads the files of the settings <group>-cert-file and <group>-key-file.
func readCertificate(group, certPath, keyPath string) (tls.Certificate, error) {
	cert, err := textfile.ReadPEM(certPath)
	if err != nil {
		return tls.Certificate{}, &config.Error{Origin: group + "-cert-file", Reason: err.Error()}
	}
	key, err := textfile.ReadPEM(keyPath)
	if err != nil {
		return tls.Certificate{}, &config.Error{Origin: group + "-key-file", Reason: err.Error()}
	}
	if err := textfile.CheckCertificates(certPath, cert); err != nil {
		return tls.Certificate{}, &config.Error{Origin: group + "-cert-file", Reason: err.Error()}
	}
	if isEncrypted(key) {
		return tls.Certificate{}, &config.Error{Origin: group + "-key-file",
			Reason: fmt.Sprintf("%s is encrypted: remove the passphrase with openssl pkey -in %s -out NEW", keyPath, keyPath)}
	}
	pair, err := tls.X509KeyPair(cert, key)
	if err != nil {
		return pair, &config.Error{Origin: group + "-cert-file", Reason: fmt.Sprintf("%s with %s-key-file %s: %v", certPath, group, keyPath, err)}
	}
	return pair, nil
}

// isEncrypted reports whether a PEM private key is password-protected.
func isEncrypted(key []byte) bool {
	for block, rest := pem.Decode(key); block != nil; block, rest = pem.Decode(rest) {
		if block.Type == "ENCRYPTED PRIVATE KEY" || strings.Contains(block.Headers["Proc-Type"], "ENCRYPTED") {
			return true
		}
	}
	return false
}
