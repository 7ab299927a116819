package clients

import (
	"bufio"
	"context"
	"io"
	"os/exec"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/certtest"
	"github.com/millrace-io/millrace/internal/testing/goredis"
	"github.com/millrace-io/millrace/internal/testing/suite"
)

// onTLS runs a test with a node that requires TLS and a client certificate. The certificate is ann's, and determines the user.
func onTLS(t *testing.T, test func(t *testing.T, p *node.Server, ca *certtest.Authority)) {
	t.Helper()
	ca := certtest.New(t)
	ca.Sign("node", nil)
	ca.Sign("ann", nil)
	node.OnEachListener(t, []string{
		"--addr", "", "--tls-addr", "127.0.0.1:0", "--tls-cert-file", ca.Path("node.pem"), "--tls-key-file", ca.Path("node.key"),
		"--tls-ca-cert-file", ca.Path("ca.pem"), "--tls-auth-clients-user", "CN",
	}, func(t *testing.T, p *node.Server) { test(t, p, ca) })
}

func TestClientsWithTLS(t *testing.T) {
	t.Parallel()
	onTLS(t, func(t *testing.T, p *node.Server, ca *certtest.Authority) {
		shown := []string{"--tls", "--cacert", ca.Path("ca.pem"), "--cert", ca.Path("ann.pem"), "--key", ca.Path("ann.key")}
		t.Run("go-redis", func(t *testing.T) {
			c := goredis.Patient(&redis.Options{Addr: p.Addr, TLSConfig: ca.Config("ann")})
			defer c.Close()
			if got := node.MustDo(t, c, "ACL", "SETUSER", "ann", "on", "+@all", "~*", "&*"); got != "OK" {
				t.Error(got)
			}
			node.MustDo(t, c, "XGROUP", "CREATE", "s", "g", "0", "MKSTREAM")
			value := strings.Repeat("v", 3<<20)
			read := make(chan []redis.XStream)
			go func() {
				got, err := c.XReadGroup(context.Background(), &redis.XReadGroupArgs{Group: "g", Consumer: "w", Streams: []string{"s", ">"}}).Result()
				if err != nil {
					t.Error(err)
				}
				read <- got
			}()
			node.MustDo(t, c, "XADD", "s", "*", "f", value)
			if got := <-read; len(got) != 1 || got[0].Messages[0].Values["f"] != value {
				t.Error("the worker did not get the entry")
			}
		})
		t.Run("redis-cli", func(t *testing.T) {
			if got := node.RedisTool(t, p, "ACL WHOAMI\nXLEN s\n", "redis-cli", shown...); got != "ann\n1\n" {
				t.Errorf("got %q", got)
			}
		})
		t.Run("redis-benchmark", func(t *testing.T) {
			node.RedisTool(t, p, "", "redis-benchmark", append(shown, "-q", "-n", "2000", "-c", "10", "-P", "16", "XADD", "b", "*", "f", "v")...)
			if got := node.RedisTool(t, p, "", "redis-cli", append(shown, "XLEN", "b")...); got != "2000\n" {
				t.Errorf("%s entries", got)
			}
		})
		t.Run("redis-py", func(t *testing.T) { pingFromPython(t, p, ca) })
		t.Run("openssl", func(t *testing.T) { changeKeys(t, p, ca) })
	})
}

func pingFromPython(t *testing.T, p *node.Server, ca *certtest.Authority) {
	needs(t, "python3-redis", "/usr/bin/python3", "-c", "import redis")
	const program = `import redis, sys
host, port = sys.argv[1].split(":")
c = redis.Redis(host, port, ssl=True, ssl_ca_certs=sys.argv[2], ssl_certfile=sys.argv[3], ssl_keyfile=sys.argv[4])
print(c.ping(), c.acl_whoami())`
	out, err := exec.Command("/usr/bin/python3", "-c", program, p.Addr, ca.Path("ca.pem"), ca.Path("ann.pem"), ca.Path("ann.key")).CombinedOutput()
	if err != nil || string(out) != "True ann\n" {
		t.Errorf("%v: %s", err, out)
	}
}

// changeKeys makes openssl perform TLS key updates, for both directions, between commands.
func changeKeys(t *testing.T, p *node.Server, ca *certtest.Authority) {
	suite.Tool(t, "openssl")
	// Without stdbuf, openssl buffers its output until it exits.
	cmd := exec.CommandContext(t.Context(), suite.Tool(t, "stdbuf"), "--output=0", "openssl", "s_client", "-msg", "-connect", p.Addr, "-CAfile", ca.Path("ca.pem"), "-cert", ca.Path("ann.pem"), "-key", ca.Path("ann.key"))
	in, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, print := io.Pipe()
	cmd.Stdout, cmd.Stderr = print, print
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait(); print.Close() }()
	lines := bufio.NewScanner(out)
	for _, row := range [][2]string{{"PING", "+PONG"}, {"k", "KEYUPDATE"}, {"PING", "+PONG"}, {"K", "KEYUPDATE"}, {"PING", "+PONG"}, {"Q", "DONE"}} {
		if _, err := io.WriteString(in, row[0]+"\n"); err != nil {
			t.Fatal(err)
		}
		for lines.Scan() && !strings.HasPrefix(lines.Text(), row[1]) {
		}
		if !strings.HasPrefix(lines.Text(), row[1]) {
			t.Fatalf("no %s after %s", row[1], row[0])
		}
	}
	_, _ = io.Copy(io.Discard, out) // reads to the end
	if err := <-ended; err != nil {
		t.Error(err)
	}
}
