//go:build gate

package integration

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// sockets returns the number of sockets that a node has open.
func (p *process) sockets() (n int) {
	p.t.Helper()
	files, err := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", p.Pid()))
	if err != nil {
		p.t.Fatal(err)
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
	trial(t)
	t.Parallel()
	var p *process
	pages := site(t, func() string { return codeOn(t, apiPage, "html", apiNode, p.console()) })
	p = serve(t, t.TempDir(), "--http-allow-origins", pages.URL)
	c := p.client()
	mustDo(t, c, "XADD", "orders", "*", "item", "book")
	before := p.sockets() + 2 // the node keeps one loopback connection, with two sockets, for the next call
	b := browse(t, pages.URL)
	b.open("/")
	b.waitForText("book")
	if n := p.sockets(); n <= before {
		t.Fatalf("%d sockets with a tab, %d before", n, before)
	}
	if err := chromedp.Cancel(b); err != nil {
		t.Fatal(err)
	}
	waittest.Until(t, "the closed tab has no connection", func() bool { return p.sockets() <= before })

	const silent = 50
	for range silent {
		dialRaw(t, strings.TrimPrefix(p.console(), "http://")).write("GET /v1/streams/orders/follow HTTP/1.1\r\nHost: localhost\r\n\r\n")
	}
	waittest.Until(t, "all are connected", func() bool { return p.sockets() >= before+silent })
	large := strings.Repeat("x", 1<<20)
	for range 20 { // more than the kernel buffers for a client
		mustDo(t, c, "XADD", "orders", "MAXLEN", 20, "*", "item", large)
	}
	waittest.Until(t, "clients that do not read are left", func() bool { return p.sockets() <= before })
}
