package main

import (
	"bytes"
	"context"
	"crypto/tls"
	"log/slog"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/internal/testing/certtest"
	"github.com/millrace-io/millrace/internal/testing/goredis"
	"github.com/millrace-io/millrace/internal/testing/inprocess"
	"github.com/millrace-io/millrace/internal/testing/ports"
	"github.com/millrace-io/millrace/messaging/millracetest"
	"github.com/millrace-io/millrace/server"
	"github.com/millrace-io/millrace/server/assembly"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/storage/vfs"
)

func TestClusterCommandsOverTLS(t *testing.T) {
	ca := certtest.New(t)
	ca.Sign("node", nil)
	ca.Sign("operator", nil)
	config := ca.Config("node")
	config.ClientAuth, config.ClientCAs = tls.VerifyClientCertIfGiven, config.RootCAs
	strict := config.Clone()
	strict.ClientAuth = tls.RequireAndVerifyClientCert
	t.Setenv("MILLRACE_TLS_CERT_FILE", "of the node")
	t.Setenv("MILLRACE_TLS_KEY_FILE", "of the node")
	t.Setenv("MILLRACE_TLS_AUTH_CLIENTS", "no")
	authority, shown := " --ca-cert "+ca.Path("ca.pem"), " --cert "+ca.Path("operator.pem")+" --key "+ca.Path("operator.key")
	for _, row := range []struct {
		name, args string
		node       *tls.Config
		code       int
		stderr     string
	}{
		{name: "address of the command line", args: "--tls --addr ADDR" + authority, node: config},
		{name: "address of the settings", args: "--tls" + authority, node: config},
		{name: "a certificate that the node wants", args: "--tls" + authority + shown, node: strict},
		{name: "no certificate though the node wants one", args: "--tls" + authority, node: strict, code: 1, stderr: "certificate required"},
		{name: "unknown authority", args: "--tls", node: config, code: 1, stderr: "specify the CA certificate with --ca-cert"},
		{name: "no such file", args: "--tls --ca-cert nosuch", node: config, code: 64, stderr: "--ca-cert: open nosuch: "},
		{name: "port for TLS without --tls", args: "--addr ADDR", node: config, code: 1, stderr: "if this is its TLS port, use --tls"},
		{name: "certificate without its key", args: "--tls --cert " + ca.Path("operator.pem"), node: config, code: 64, stderr: "--cert and --key: "},
	} {
		t.Run(row.name, func(t *testing.T) {
			listener, err := tls.Listen("tcp", "127.0.0.1:0", row.node)
			if err != nil {
				t.Fatal(err)
			}
			serveNode(t, listener, "", false)
			addr := listener.Addr().String()
			t.Setenv("MILLRACE_TLS_ADDR", addr)
			if strings.Contains(row.args, "ADDR") {
				os.Unsetenv("MILLRACE_TLS_ADDR") // t.Setenv restores it
			}
			var stdout, stderr bytes.Buffer
			code := run(strings.Fields("cluster status "+strings.ReplaceAll(row.args, "ADDR", addr)), commandSet{}, &stdout, &stderr)
			if code != row.code || !strings.Contains(stderr.String(), row.stderr) || code == 0 && narrow(stdout.String()) != narrow(threeNodes+rises) {
				t.Errorf("exit code %d, want %d\nstdout: %s\nstderr: %s", code, row.code, &stdout, &stderr)
			}
		})
	}
}

// addUsers creates users with all permissions and one more rule each. It returns a client of the
// default user.
func addUsers(t *testing.T, addr string, rules map[string]string) goredis.Client {
	t.Helper()
	admin := goredis.New(t, goredis.Options{Addr: addr})
	for user, rule := range rules {
		if err := admin.ACLSetUser(t.Context(), user, "on", "~*", "+@all", rule).Err(); err != nil {
			t.Fatal(err)
		}
	}
	return admin
}

// With an empty password a command still logs in as --user, and does not run as the default user.
func TestUserWithEmptyPasswordLogsIn(t *testing.T) {
	addr := millracetest.Run(t).Addr
	addUsers(t, addr, map[string]string{"open": "nopass", "ann": ">pw"})
	for user, accepted := range map[string]bool{"open": true, "default": true, "ann": false, "nosuch": false} {
		var stdout, stderr bytes.Buffer
		code := run([]string{"top", "--once", "--addr", addr, "--user", user, "--password-file", os.DevNull}, commandSet{}, &stdout, &stderr)
		if (code == 0) != accepted || !accepted && !strings.Contains(stderr.String(), "WRONGPASS") {
			t.Errorf("%s: exit code %d: %s", user, code, &stderr)
		}
	}
}

// startTLSNode starts a node that authenticates clients by their certificates.
func startTLSNode(t *testing.T, ca *certtest.Authority) (addr, tlsAddr string) {
	t.Helper()
	ca.Sign("node", nil)
	addr, tlsAddr = ports.Reserve(t), ports.Reserve(t)
	args := []string{
		"serve", "--dir", t.TempDir(), "--addr", addr, "--http-addr", ports.Reserve(t), "--tls-addr", tlsAddr,
		"--tls-cert-file", ca.Path("node.pem"), "--tls-key-file", ca.Path("node.key"),
		"--tls-ca-cert-file", ca.Path("ca.pem"), "--tls-auth-clients-user", "CN",
	}
	serve := func(_ context.Context, c *config.Config, _ *slog.Logger, _ func(string)) error {
		startInProcess(t, c)
		return nil
	}
	if code := run(args, commandSet{Serve: serve}, t.Output(), t.Output()); code != 0 {
		t.Fatalf("exit code %d", code)
	}
	return addr, tlsAddr
}

// startInProcess starts a node with small log segments, and waits until it is ready.
func startInProcess(t *testing.T, c *config.Config) *inprocess.Process {
	t.Helper()
	c.LogSegmentBytes = 1 << 20
	return inprocess.Start(t, func(ctx context.Context, ready func(string)) error {
		return assembly.Run(ctx, server.Outside(vfs.OS()), c, slog.New(slog.NewTextHandler(t.Output(), nil)), ready)
	}).AwaitReady(t)
}

func TestTopKeepsItsUserAfterAReconnect(t *testing.T) {
	ca := certtest.New(t)
	addr, tlsAddr := startTLSNode(t, ca)
	admin := addUsers(t, addr, map[string]string{"ann": ">pw", "open": "nopass", "signed": "resetpass", "limited": "-acl"})
	ca.Sign("signed", nil)
	ca.Sign("limited", nil)
	for _, row := range []struct{ name, user, password, cert, want string }{
		{name: "password", user: "ann", password: "pw", want: "ann"},
		{name: "nopass", user: "open", want: "open"},
		{name: "certificate", cert: "signed", want: "signed"},
		{name: "certificate and its user", user: "signed", cert: "signed", want: "signed"},
		{name: "certificate and another user", user: "open", cert: "signed", want: "open"},
		{name: "certificate without ACL WHOAMI", user: "limited", cert: "limited", want: "limited"},
	} {
		t.Run(row.name, func(t *testing.T) {
			to := connection{user: row.user, password: row.password, wait: time.Minute}
			if row.cert != "" {
				to.tls, to.authority = true, ca.Path("ca.pem")
				to.cert, to.key = ca.Path(row.cert+".pem"), ca.Path(row.cert+".key")
			}
			cmd := new(cobra.Command)
			cmd.SetContext(t.Context())
			settings := &config.Config{Addr: addr, TLSAddr: tlsAddr}
			node := &overviewSource{connect: func() (*redisconn.Conn, error) { return to.connect(cmd, settings) }}
			defer node.close()
			for range 2 {
				if _, err := node.fetch(); err != nil {
					t.Fatal(err)
				}
				if killed := admin.ClientKillByFilter(t.Context(), "USER", row.want); killed.Val() == 0 {
					t.Fatalf("the user is not connected: %v", killed)
				}
				if _, err := node.fetch(); err == nil {
					t.Fatal("the closed connection was not reported")
				}
			}
		})
	}
}

func TestHTTPPortIsNamedAsSuch(t *testing.T) {
	web := httptest.NewServer(nil)
	defer web.Close()
	var stdout, stderr bytes.Buffer
	code := run([]string{"cluster", "status", "--addr", web.Listener.Addr().String()}, commandSet{}, &stdout, &stderr)
	if code == 0 || !strings.Contains(stderr.String(), "this is an HTTP port") {
		t.Errorf("exit code %d: %s", code, &stderr)
	}
}
