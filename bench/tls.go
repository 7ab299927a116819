//go:build linux

package main

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/millrace-io/millrace/internal/testing/ports"
)

// tlsCases measure XADD over TLS 1.3, with fsync always, at three pipeline depths. Each round also measures XADD without TLS, because
// only adjacent measurements see the same disk latency.
func tlsCases() (all []*testCase) {
	goals := map[int]float64{1: 1, 16: 1.3, 128: 1.5}
	for _, depth := range []int{1, 16, 128} {
		all = append(all, &testCase{
			name: fmt.Sprintf("xadd/tls/%d", depth), title: fmt.Sprintf("XADD of 100 B with TLS, 50 connections, depth %d, fsync always", depth),
			mode: always, tls: true, peers: []kind{redis, redisInMemory},
			metrics: []metric{{unit: "entries/s", goal: goals[depth], goals: map[kind]float64{redisInMemory: 0}}, {name: "without TLS", unit: "entries/s"}},
			measure: func(j *job) ([]float64, error) {
				_, port, _ := net.SplitHostPort(j.tls) // it comes from ports.Addr, so it is valid
				options := [][]string{{"-p", port, "--tls", "--cacert", filepath.Join(j.bench.dir, tlsCert)}, nil}
				rates := make([]float64, len(options))
				for i := range options {
					which := (i + j.round) % len(options)
					rate, err := j.xadd(50, depth, options[which]...)
					if err := errors.Join(err, j.deleteKey(j.key)); err != nil {
						return nil, err
					}
					rates[which] = rate[0]
				}
				return rates, nil
			},
		})
	}
	return all
}

// The servers' certificate and key files, in the benchmark's directory.
const (
	tlsCert = "tls.crt"
	tlsKey  = "tls.key"
)

// startTLS starts a server that also accepts TLS clients.
func (b *bench) startTLS(k kind, c *testCase) (*server, error) {
	addr, err := ports.Addr()
	if err := errors.Join(err, b.writeCertificate()); err != nil {
		return nil, err
	}
	cert, key := filepath.Join(b.dir, tlsCert), filepath.Join(b.dir, tlsKey)
	args := []string{"--tls-addr", addr, "--tls-cert-file", cert, "--tls-key-file", key, "--tls-auth-clients", "no"}
	if k == redis || k == valkey || k == redisInMemory {
		args[0], args[1] = "--tls-port", addr[strings.LastIndex(addr, ":")+1:]
		args = append(args, "--tls-ca-cert-file", cert)
	}
	s, err := b.start(k, c.mode, c.partitions, args...)
	if err == nil {
		s.tls = addr
	}
	return s, err
}

// writeCertificate writes a self-signed certificate for 127.0.0.1, unless it exists.
func (b *bench) writeCertificate() error {
	if _, err := os.Stat(filepath.Join(b.dir, tlsCert)); err == nil {
		return nil
	}
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return err
	}
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(30 * 24 * time.Hour),
		IsCA: true, BasicConstraintsValid: true,
	}
	cert, err := x509.CreateCertificate(rand.Reader, template, template, &key.PublicKey, key)
	if err != nil {
		return err
	}
	private, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return err
	}
	return errors.Join(
		os.WriteFile(filepath.Join(b.dir, tlsCert), pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert}), 0o600),
		os.WriteFile(filepath.Join(b.dir, tlsKey), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private}), 0o600),
	)
}
