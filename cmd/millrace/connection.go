package main

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/internal/textfile"
	"github.com/millrace-io/millrace/server/config"
)

// connection holds the flags for connecting to a running node. The address comes from the settings.
type connection struct {
	user, password       string
	passwordFile         string
	tls                  bool
	authority, cert, key string // file paths
	wait                 time.Duration
}

func (co *connection) flags() config.FlagGroup {
	group := newFlagGroup("Connection")
	group.Flags.StringVar(&co.user, "user", "", "ACL user to authenticate as (default: the default user)")
	group.Flags.StringVar(&co.password, "password", "", "password, visible to anyone who can list processes (default: the requirepass setting for "+
		"the default user; for other users "+passwordVariable+", or else a prompt)")
	group.Flags.StringVar(&co.passwordFile, "password-file", "", "read the password from the first line of this file")
	group.Flags.BoolVar(&co.tls, "tls", false, "connect with TLS, to --addr if given, otherwise to the tls-addr setting")
	group.Flags.StringVar(&co.authority, "ca-cert", "", "CA certificate file for verifying the node's certificate (default: the system's CAs)")
	group.Flags.StringVar(&co.cert, "cert", "", "client certificate file")
	group.Flags.StringVar(&co.key, "key", "", "private key file for --cert")
	group.Flags.DurationVar(&co.wait, "wait", time.Minute, "how long to wait for a reply")
	return group
}

// dial connects to the node, and logs in.
func (co *connection) dial(cmd *cobra.Command, c *config.Config) (*redisconn.Conn, error) {
	if err := co.findPassword(cmd, c); err != nil {
		return nil, err
	}
	return co.connect(cmd, c)
}

// connect is like dial, but assumes that the password is already known.
func (co *connection) connect(cmd *cobra.Command, c *config.Config) (*redisconn.Conn, error) {
	return co.connectTo(cmd.Context(), co.addr(cmd, c), c)
}

// connectTo is like connect, for any node.
func (co *connection) connectTo(ctx context.Context, addr string, c *config.Config) (*redisconn.Conn, error) {
	socket, err := co.openSocket(ctx, addr, c)
	if err != nil {
		return nil, err
	}
	if co.secure(c) {
		return co.login(ctx, socket)
	}
	p := &plain{Conn: socket}
	conn, err := co.login(ctx, p)
	p.explain = true
	return conn, explainEOF(err)
}

// openSocket connects to the node, with TLS if required.
func (co *connection) openSocket(ctx context.Context, addr string, c *config.Config) (net.Conn, error) {
	dialer := &net.Dialer{Timeout: min(co.wait, 5*time.Second)}
	if !co.secure(c) {
		return dialer.DialContext(ctx, "tcp", addr)
	}
	t, err := co.tlsConfig()
	if err != nil {
		return nil, err
	}
	dialer.Timeout += 10 * time.Second // for the handshake
	socket, err := (&tls.Dialer{NetDialer: dialer, Config: t}).DialContext(ctx, "tcp", addr)
	if unknown := (x509.UnknownAuthorityError{}); errors.As(err, &unknown) {
		return nil, fmt.Errorf("%w: specify the CA certificate with --ca-cert", err)
	}
	return socket, err
}

// login authenticates on a new socket. It closes the socket if that fails.
func (co *connection) login(ctx context.Context, socket net.Conn) (*redisconn.Conn, error) {
	conn := redisconn.New(socket, co.wait)
	var err error
	switch {
	case co.password == "":
		err = co.loginWithoutPassword(ctx, conn)
	case co.user == "":
		err = conn.Do(ctx, "AUTH", co.password).Err()
	default:
		err = conn.Do(ctx, "AUTH", co.user, co.password).Err()
	}
	if err != nil {
		_ = conn.Close() // the AUTH error takes precedence
		return nil, err
	}
	return conn, nil
}

// loginWithoutPassword logs in as a user with nopass or a client certificate.
func (co *connection) loginWithoutPassword(ctx context.Context, conn *redisconn.Conn) error {
	if co.user == "" || co.user == "default" {
		return nil
	}
	if co.cert != "" { // with tls-auth-clients-user, the certificate may already have authenticated the user
		current, err := conn.Client.ACLWhoAmI(ctx).Result()
		if redisconn.IsReply(err) || current == co.user { // that user may lack permission for ACL WHOAMI
			return nil
		}
		if err != nil {
			return err
		}
	}
	if err := conn.Do(ctx, "AUTH", co.user, "").Err(); err != nil {
		return fmt.Errorf("authenticate as %s without a password (see --password-file): %w", co.user, err)
	}
	return nil
}

// plain is a socket without TLS. If the port expects TLS, the node closes the connection before the first reply.
type plain struct {
	net.Conn
	explain  bool // the next read is the first after the login
	answered bool // the node has sent something
}

// Read implements io.Reader.
func (p *plain) Read(b []byte) (int, error) {
	n, err := p.Conn.Read(b)
	if !p.answered && bytes.HasPrefix(b[:n], []byte("HTTP/")) {
		return 0, errors.New("this is an HTTP port: set --addr to the port for Redis clients")
	}
	p.answered = true
	if p.explain {
		err = explainEOF(err)
	}
	p.explain = false
	return n, err
}

// explainEOF adds the likely cause to the error of a closed connection.
func explainEOF(err error) error {
	if errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) {
		return fmt.Errorf("the node closed the connection (%w): if this is its TLS port, use --tls", err)
	}
	return err
}

// secure reports whether to use TLS: if --tls is given, or if the addr setting is empty, so that the node has only a TLS port.
func (co *connection) secure(c *config.Config) bool { return co.tls || c.Addr == "" }

func (co *connection) addr(cmd *cobra.Command, c *config.Config) string {
	if co.secure(c) && c.TLSAddr != "" && !cmd.Flags().Changed("addr") {
		return c.TLSAddr
	}
	return c.Addr
}

func readKeyPair(certFile, keyFile string) (tls.Certificate, error) {
	cert, err := readCertificates(certFile)
	if err != nil {
		return tls.Certificate{}, err
	}
	key, err := textfile.ReadPEM(keyFile)
	if err != nil {
		return tls.Certificate{}, err
	}
	return tls.X509KeyPair(cert, key)
}

func readCertificates(file string) ([]byte, error) {
	text, err := textfile.ReadPEM(file)
	if err != nil {
		return nil, err
	}
	return text, textfile.CheckCertificates(file, text)
}

func (co *connection) tlsConfig() (*tls.Config, error) {
	t := new(tls.Config)
	if co.authority != "" {
		text, err := readCertificates(co.authority)
		if err != nil {
			return nil, usageError{fmt.Errorf("--ca-cert: %w", err)}
		}
		t.RootCAs = x509.NewCertPool()
		if !t.RootCAs.AppendCertsFromPEM(text) {
			return nil, usageError{fmt.Errorf("--ca-cert: %s contains no PEM certificate", co.authority)}
		}
	}
	if co.cert != "" || co.key != "" {
		pair, err := readKeyPair(co.cert, co.key)
		if err != nil {
			return nil, usageError{fmt.Errorf("--cert and --key: %w", err)}
		}
		t.Certificates = []tls.Certificate{pair}
	}
	return t, nil
}
