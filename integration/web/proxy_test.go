//go:build gate

package web

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/security"
	"github.com/chromedp/chromedp"

	api "github.com/millrace-io/millrace/api/millrace/v1"
	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/integration/node/browser"
	"github.com/millrace-io/millrace/internal/testing/certtest"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/ports"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// proxyPage is the manual's page on proxies, whose configuration the test uses.
const proxyPage = "../../docs/run/clients.md"

// nginxPage returns the nginx server blocks from that page, with a certificate and substituted addresses.
func nginxPage(t *testing.T, upstream string, replace ...string) string {
	t.Helper()
	ca := certtest.New(t)
	ca.Sign("proxy", nil)
	replace = append(replace, "/etc/nginx/millrace.crt", ca.Path("proxy.pem"), "/etc/nginx/millrace.key", ca.Path("proxy.key"))
	return strings.NewReplacer(replace...).Replace(node.CodeOn(t, proxyPage, "nginx", "127.0.0.1:8379", upstream))
}

// startNginx runs nginx with some server blocks, and waits until it listens on address.
func startNginx(t *testing.T, address, servers string) {
	t.Helper()
	path := suite.Tool(t, "nginx")
	dir := t.TempDir()
	conf := fmt.Sprintf("daemon off; master_process off; pid %[1]s/pid; error_log %[1]s/log;\nevents {}\nhttp {\naccess_log off;\n", dir)
	for _, kind := range []string{"client_body", "proxy", "fastcgi", "uwsgi", "scgi"} {
		conf += fmt.Sprintf("%s_temp_path %s/%[1]s;\n", kind, dir)
	}
	conf += servers + "}\n"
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
	waittest.Until(t, "nginx is there", func() bool {
		conn, err := net.Dial("tcp", address)
		if err == nil {
			conn.Close()
		}
		return err == nil
	})
}

// An entry reaches a Follow client through nginx immediately, both with nginx's defaults and with the documented configuration.
func TestBehindNginx(t *testing.T) {
	node.Trial(t)
	t.Parallel()
	p := node.NewServer(t, t.TempDir())
	upstream := strings.TrimPrefix(p.Console(), "http://")
	plain, paged, grpc := ports.Reserve(t), ports.Reserve(t), ports.Reserve(t)
	startNginx(t, grpc, fmt.Sprintf("server { listen %s; location / { proxy_pass http://%s; } }\n", plain, upstream)+
		nginxPage(t, upstream, "443 ssl http2", paged, "8443 ssl", grpc))

	ctx, cancel := context.WithTimeout(t.Context(), waittest.Patience)
	defer cancel()
	refused := must.Get(http.Get("http://" + paged + "/v1/streams"))(t)
	defer refused.Body.Close()
	if refused.StatusCode != http.StatusForbidden {
		t.Errorf("in protected mode, a request through the proxy gets %s", refused.Status)
	}
	if _, err := api.NewStreamsClient(grpcTo(t, grpc)).Read(ctx, &api.ReadRequest{Stream: "s"}); !strings.Contains(fmt.Sprint(err), "no password is set") {
		t.Errorf("in protected mode, a gRPC call through the proxy gets %v", err)
	}
	node.MustDo(t, p.Client(), "CONFIG", "SET", "protected-mode", "no")
	for i, address := range []string{plain, paged} {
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
		node.MustDo(t, p.Client(), "XADD", "s", i+1, "f", "v")
		for in.Scan() && !strings.HasPrefix(in.Text(), "data: ") {
		}
		if !strings.Contains(in.Text(), fmt.Sprintf(`"id": "%d-0"`, i+1)) {
			t.Errorf("a follower through %s gets %q, %v", address, in.Text(), in.Err())
		}
	}
	follow := must.Get(api.NewStreamsClient(grpcTo(t, grpc)).Follow(ctx, &api.FollowRequest{Stream: "s"}))(t)
	if answer := must.Get(follow.Recv())(t); len(answer.Entries) != 2 {
		t.Errorf("gRPC returns %v", answer)
	}
}

// recordSources makes a page list its EventSources in the variable sources, and count their position events.
const recordSources = `
	var sources = [], positions = 0
	EventSource = class extends EventSource {
		constructor(...args) {
			super(...args)
			sources.push(this)
			this.addEventListener("position", () => positions++)
		}
	};`

// With the manual's configuration, the manual's page can follow more than six streams. It and the
// console resume after nginx has responded with 502.
func TestPagesResumeBehindNginx(t *testing.T) {
	node.Trial(t)
	t.Parallel()
	upstream, proxy, dir := ports.Reserve(t), ports.Reserve(t), t.TempDir()
	startNginx(t, proxy, nginxPage(t, upstream, "443 ssl", proxy+" ssl", "8443 ssl", ports.Reserve(t)))
	pages := site(t, func() string { return node.CodeOn(t, apiPage, "html", apiNode, "https://"+proxy) })
	start := func() *node.Server {
		return node.NewServer(t, dir, "--http-addr", upstream, "--http-allow-origins", pages.URL, "--protected-mode", "no")
	}
	p := start()
	b := browser.Open(t, "")
	_, err := chromedp.Call(b, security.SetIgnoreCertificateErrors, security.SetIgnoreCertificateErrorsParams{Ignore: true})
	must.OK(t, err)
	await := func(condition string) {
		waittest.Until(t, condition, func() bool { return browser.Try[bool](b, condition) })
	}
	restartAndAdd := func(item string) {
		p.Kill()
		await("sources[0].readyState === EventSource.CLOSED")
		p = node.NewServer(t, dir) // on another port, so the entry precedes any reconnect
		node.MustDo(t, p.Client(), "XADD", "orders", "*", "item", item)
		p.Kill()
		p = start()
	}

	node.MustDo(t, p.Client(), "XADD", "orders", "*", "item", "book")
	b.Open(pages.URL)
	b.WaitForText("book")
	browser.Ask[bool](b, recordSources+`for (let i = 0; i < 9; i++) follow(new URL("https://`+proxy+`/v1/streams/orders/follow?after=$")); true`)
	await("positions === 9")
	restartAndAdd("pen")
	waittest.Until(t, "each follow has resumed", func() bool { return len(entriesOn(b)) >= 11 })
	if got := entriesOn(b); len(got) != 11 || slices.ContainsFunc(got[1:], func(e shownEntry) bool { return e.item != "pen" }) {
		t.Errorf("the page shows %v", got)
	}

	b.Open("https://" + proxy + at("/stream", "orders", ""))
	browser.Ask[bool](b, recordSources+`document.dispatchEvent(new Event("visibilitychange"))`)
	restartAndAdd("stapler")
	b.WaitForText("stapler")
}
