//go:build gate

package web

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/integration/node/browser"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// sockets returns the number of sockets that a node has open.
func sockets(p *node.Server) (n int) {
	p.T.Helper()
	files, err := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", p.Pid()))
	if err != nil {
		p.T.Fatal(err)
	}
	for _, file := range files {
		if to, err := os.Readlink(file); err == nil && strings.HasPrefix(to, "socket:") { // Readlink fails if the socket was just closed
			n++
		}
	}
	return n
}

// Neither a closed tab nor a client that stops reading leaks a connection.
func TestFollowersThatGoLeaveNothing(t *testing.T) {
	node.Trial(t)
	t.Parallel()
	var p *node.Server
	pages := site(t, func() string { return node.CodeOn(t, apiPage, "html", apiNode, p.Console()) })
	p = node.NewServer(t, t.TempDir(), "--http-allow-origins", pages.URL)
	c := p.Client()
	node.MustDo(t, c, "XADD", "orders", "*", "item", "book")
	before := sockets(p) + 2 // the node keeps one loopback connection, with two sockets, for the next call
	b := browser.Open(t, pages.URL)
	b.Open("/")
	b.WaitForText("book")
	if n := sockets(p); n <= before {
		t.Fatalf("%d sockets with a tab, %d before", n, before)
	}
	if err := chromedp.Cancel(b); err != nil {
		t.Fatal(err)
	}
	waittest.Until(t, "the closed tab has no connection", func() bool { return sockets(p) <= before })

	const silent = 50
	for range silent {
		node.DialRaw(t, strings.TrimPrefix(p.Console(), "http://")).Send("GET /v1/streams/orders/follow HTTP/1.1\r\nHost: localhost\r\n\r\n")
	}
	waittest.Until(t, "all are connected", func() bool { return sockets(p) >= before+silent })
	large := strings.Repeat("x", 1<<20)
	for range 20 { // more than the kernel buffers for a client
		node.MustDo(t, c, "XADD", "orders", "MAXLEN", 20, "*", "item", large)
	}
	waittest.Until(t, "clients that do not read are left", func() bool { return sockets(p) <= before })
}
