package main

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"syscall"
	"time"

	"github.com/gomodule/redigo/redis"
	"github.com/spf13/cobra"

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
func (co *connection) dial(cmd *cobra.Command, c *config.Config) (redis.Conn, error) {
	if err := co.findPassword(cmd, c); err != nil {
		return nil, err
	}
	return co.connect(cmd, c)
}

// connect is like dial, but assumes that the password is already known.
func (co *connection) connect(cmd *cobra.Command, c *config.Config) (redis.Conn, error) {
	socket, err := co.openSocket(cmd, c)
	if err != nil {
		return nil, err
	}
	return co.login(socket, c)
}

// openSocket connects to the node, with TLS if required.
func (co *connection) openSocket(cmd *cobra.Command, c *config.Config) (net.Conn, error) {
	dialer := &net.Dialer{Timeout: min(co.wait, 5*time.Second)}
	if !co.secure(c) {
		return dialer.DialContext(cmd.Context(), "tcp", co.addr(cmd, c))
	}
	t, err := co.tlsConfig()
	if err != nil {
		return nil, err
	}
	dialer.Timeout += 10 * time.Second // for the handshake
	socket, err := (&tls.Dialer{NetDialer: dialer, Config: t}).DialContext(cmd.Context(), "tcp", co.addr(cmd, c))
	if unknown := (x509.UnknownAuthorityError{}); errors.As(err, &unknown) {
		return nil, fmt.Errorf("%w: specify the CA certificate with --ca-cert", err)
	}
	return socket, err
}

// login authenticates on a new socket. It closes the socket if that fails.
func (co *connection) login(socket net.Conn, c *config.Config) (redis.Conn, error) {
	options := []redis.DialOption{
		redis.DialNetDial(func(_, _ string) (net.Conn, error) { return socket, nil }), redis.DialReadTimeout(co.wait), redis.DialWriteTimeout(co.wait),
		redis.DialUsername(co.user), redis.DialPassword(co.password),
	}
	conn, err := redis.Dial("", "", options...)
	if err == nil {
		conn, err = co.loginWithoutPassword(conn)
	}
	if !co.secure(c) {
		if err != nil {
			return nil, explainEOF(err)
		}
		return &plain{Conn: conn}, nil
	}
	return conn, err
}

// loginWithoutPassword logs in as a user whose password is empty, for which redigo sends no AUTH. It closes conn if that fails.
func (co *connection) loginWithoutPassword(conn redis.Conn) (redis.Conn, error) {
	if co.password != "" || co.user == "" || co.user == "default" {
		return conn, nil
	}
	if co.cert != "" { // with tls-auth-clients-user, the certificate may already have authenticated the user
		current, err := redis.String(conn.Do("ACL", "WHOAMI"))
		if err != nil || current == co.user { // that user may lack permission for ACL WHOAMI
			return conn, nil
		}
	}
	_, err := conn.Do("AUTH", co.user, "")
	if err != nil {
		_ = conn.Close() // the AUTH error takes precedence
		return nil, fmt.Errorf("authenticate as %s without a password: %w", co.user, err)
	}
	return conn, nil
}

// plain is a connection without TLS. If the port expects TLS, the node closes the connection before the first reply.
type plain struct {
	redis.Conn
	answered bool
}

// Do implements redis.Conn.
func (p *plain) Do(command string, args ...any) (any, error) {
	reply, err := p.Conn.Do(command, args...)
	if !p.answered {
		err = explainEOF(err)
	}
	p.answered = true
	return reply, err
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
	cert, err := readPlainText(certFile)
	if err != nil {
		return tls.Certificate{}, err
	}
	key, err := readPlainText(keyFile)
	if err != nil {
		return tls.Certificate{}, err
	}
	return tls.X509KeyPair(cert, key)
}

func (co *connection) tlsConfig() (*tls.Config, error) {
	t := new(tls.Config)
	if co.authority != "" {
		text, err := readPlainText(co.authority)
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
