//go:build gate

package web

import (
	"fmt"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/integration/node/browser"
)

// The clients, keys and channels pages escape every name, and their buttons work.
func TestConsoleClientsKeysAndChannels(t *testing.T) {
	node.Trial(t)
	t.Parallel()
	p := startConsole(t)
	c := p.Client()
	node.MustDo(t, c, "CONFIG", "SET", "slowlog-log-slower-than", 0)
	node.MustDo(t, c, "SET", hostile, hostile+strings.Repeat("long", 500), "EX", 100_000)
	node.MustDo(t, c, "XADD", "jobs", "*", "f", "v")
	b := browser.Open(t, p.Console())

	idle := p.Client()
	node.MustDo(t, idle, "CLIENT", "SETNAME", `"><img/src=x>`)
	id := node.MustDo(t, idle, "CLIENT", "ID")
	b.Open("/clients")
	b.WaitForText(`onerror=alert(1)>\xff\xe2\x80\xae" `) // in the slow log, quoted as a user would type it
	b.CheckLayout("clients")
	b.Press(`"><img/src=x>`)
	b.WaitForText("Matching clients\n1")
	b.Click("[action='/clients/end'] button")
	b.WaitForText("This cannot be undone.")
	b.Press("Disconnect client")
	b.WaitForText("Disconnected client")
	if list := fmt.Sprint(node.MustDo(t, c, "CLIENT", "LIST")); strings.Contains(list, fmt.Sprintf("id=%v ", id)) {
		t.Errorf("the client is still there:\n%s", list)
	}

	b.Open("/keys?by=memory")
	b.WaitForText("Show unsorted")
	b.CheckLayout("keys")
	b.Open("/keys")
	b.WaitForText("1 key other than streams")
	b.Press(browser.Ask[string](b, `document.querySelector("tbody a").innerText`))
	b.WaitForText("TTL\n28 h")
	b.CheckLayout("key")
	b.Press("Remove TTL")
	b.WaitForText("TTL\nnone")
	b.PressFor("Delete", hostile)
	b.WaitForText("This cannot be undone.")
	b.Press("Delete key")
	b.WaitForText("Deleted key")
	if n := node.MustDo(t, c, "DBSIZE"); n != int64(1) {
		t.Errorf("%v keys are left", n)
	}

	b.Open("/channels")
	b.WaitForText("No channels have subscribers.")
	b.Press("Subscribe")
	b.WaitForText("Subscribed to * at")
	node.MustDo(t, c, "PUBLISH", hostile, "hello")
	b.WaitForText("hello")
	b.WaitForText("Subscribed patterns\n1") // the live update must preserve the messages
	b.WaitForText("hello")
	b.CheckLayout("channels")
	b.Fill("[name=channel]", "news")
	b.Fill("[name=message]", "x\r")
	b.WaitForText("Published to 1 subscriber of news.")
	b.WaitForText("hello") // publishing keeps the subscription and its messages
	if n := browser.Ask[int](b, `document.querySelectorAll("main script, main img").length`); n != 0 {
		t.Errorf("a name has made %d elements", n)
	}
}

// Every node's page lists the clients of all nodes, and can disconnect them.
func TestConsoleEndsAClientOfAnotherNode(t *testing.T) {
	node.Trial(t)
	t.Parallel()
	c := node.NewCluster(t)
	far := c.Nodes[1].Client()
	node.MustDo(t, far, "CLIENT", "SETNAME", "checkout")
	b := browser.Open(t, c.Nodes[0].Console())
	b.Open("/clients")
	b.Press("checkout")
	b.WaitForText("Matching clients\n1")
	b.WaitForText("on " + c.Nodes[1].Addr)
	b.CheckLayout("clients-of-a-cluster")
	b.Click("[action='/clients/end'] button")
	b.Press("Disconnect client")
	b.WaitForText("Disconnected client")
	b.WaitForText("Matching clients\n0")
}
