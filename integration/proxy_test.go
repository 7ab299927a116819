//go:build gate

package integration

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	api "github.com/millrace-io/millrace/api/millrace/v1"
	"github.com/millrace-io/millrace/internal/testing/ports"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// proxyPage is the manual's page on proxies, whose configuration the test uses.
const proxyPage = "../docs/run/proxies.md"

// nginxPage returns the nginx server blocks from that page, with substituted addresses and without TLS.
func nginxPage(t *testing.T, replace ...string) string {
	t.Helper()
	page, err := os.ReadFile(proxyPage)
	if err != nil {
		t.Fatal(err)
	}
	_, text, _ := strings.Cut(string(page), "```nginx\n")
	text, _, found := strings.Cut(text, "```")
	if !found {
		t.Fatalf("%s has no settings of nginx", proxyPage)
	}
	var lines []string
	for line := range strings.Lines(strings.NewReplacer(replace...).Replace(text)) {
		if !strings.Contains(line, "ssl_") {
			lines = append(lines, line)
		}
	}
	return strings.Join(lines, "")
}

// An entry reaches a Follow client through nginx immediately, both with nginx's defaults and with the documented configuration.
func TestBehindNginx(t *testing.T) {
	trial(t)
	t.Parallel()
	path := suite.Tool(t, "nginx")
	p := serve(t, t.TempDir())
	node := strings.TrimPrefix(p.console(), "http://")
	plain, paged, grpc := ports.Reserve(t), ports.Reserve(t), ports.Reserve(t)
	dir := t.TempDir()
	conf := fmt.Sprintf("daemon off; master_process off; pid %[1]s/pid; error_log %[1]s/log;\nevents {}\nhttp {\naccess_log off;\n", dir)
	for _, kind := range []string{"client_body", "proxy", "fastcgi", "uwsgi", "scgi"} {
		conf += fmt.Sprintf("%s_temp_path %s/%[1]s;\n", kind, dir)
	}
	conf += fmt.Sprintf("server { listen %s; location / { proxy_pass http://%s; } }\n", plain, node) +
		nginxPage(t, "443 ssl", paged, "8443 ssl", grpc, "127.0.0.1:8379", node) + "}\n"
	file := filepath.Join(dir, "nginx.conf")
	if err := os.WriteFile(file, []byte(conf), 0o600); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(path, "-e", dir+"/log", "-p", dir, "-c", file)
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait() // killed
		if log, _ := os.ReadFile(dir + "/log"); t.Failed() {
			t.Logf("%s\n%s", conf, log)
		}
	})

	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	for i, address := range []string{plain, paged} {
		waittest.Until(t, "nginx is there", func() bool {
			conn, err := net.Dial("tcp", address)
			if err == nil {
				conn.Close()
			}
			return err == nil
		})
		r, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+address+"/v1/streams/s/follow?after=$", nil)
		if err != nil {
			t.Fatal(err)
		}
		resp, err := http.DefaultClient.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		in := bufio.NewScanner(resp.Body)
		in.Scan() // the resume position
		mustDo(t, p.client(), "XADD", "s", i+1, "f", "v")
		for in.Scan() && !strings.HasPrefix(in.Text(), "data: ") {
		}
		if !strings.Contains(in.Text(), fmt.Sprintf(`"id": "%d-0"`, i+1)) {
			t.Errorf("a follower through %s gets %q, %v", address, in.Text(), in.Err())
		}
	}
	follow := got(api.NewStreamsClient(grpcTo(t, grpc)).Follow(ctx, &api.FollowRequest{Stream: "s"}))(t)
	if answer := got(follow.Recv())(t); len(answer.Entries) != 2 {
		t.Errorf("gRPC returns %v", answer)
	}
}
