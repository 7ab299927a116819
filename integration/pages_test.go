//go:build gate

package integration

import (
	"fmt"
	"strings"
	"testing"
)

// The clients, keys and channels pages escape every name, and their buttons work.
func TestConsoleClientsKeysAndChannels(t *testing.T) {
	trial(t)
	t.Parallel()
	p := serve(t, t.TempDir())
	c := p.client()
	mustDo(t, c, "CONFIG", "SET", "slowlog-log-slower-than", 0)
	mustDo(t, c, "SET", hostile, hostile+strings.Repeat("long", 500), "EX", 100_000)
	mustDo(t, c, "XADD", "jobs", "*", "f", "v")
	b := browse(t, p.console())

	idle := p.client()
	mustDo(t, idle, "CLIENT", "SETNAME", `"><img/src=x>`)
	id := mustDo(t, idle, "CLIENT", "ID")
	b.open("/clients")
	b.waitForText(`onerror=alert(1)>\xff\xe2\x80\xae" `) // in the slow log, quoted as a user would type it
	b.checkLayout("clients")
	b.press(`"><img/src=x>`)
	b.waitForText("Matching clients\n1")
	b.click("[action='/clients/end'] button")
	b.waitForText("This cannot be undone.")
	b.press("Disconnect client")
	b.waitForText("Disconnected client")
	if list := fmt.Sprint(mustDo(t, c, "CLIENT", "LIST")); strings.Contains(list, fmt.Sprintf("id=%v ", id)) {
		t.Errorf("the client is still there:\n%s", list)
	}

	b.open("/keys?by=memory")
	b.waitForText("Show unsorted")
	b.checkLayout("keys")
	b.open("/keys")
	b.waitForText("1 key other than streams")
	b.press(ask[string](b, `document.querySelector("tbody a").innerText`))
	b.waitForText("TTL\n28 h")
	b.checkLayout("key")
	b.press("Remove TTL")
	b.waitForText("TTL\nnone")
	b.pressFor("Delete", hostile)
	b.waitForText("This cannot be undone.")
	b.press("Delete key")
	b.waitForText("Deleted key")
	if n := mustDo(t, c, "DBSIZE"); n != int64(1) {
		t.Errorf("%v keys are left", n)
	}

	b.open("/channels")
	b.waitForText("No channels have subscribers.")
	b.press("Subscribe")
	b.waitForText("Subscribed to * at")
	mustDo(t, c, "PUBLISH", hostile, "hello")
	b.waitForText("hello")
	b.waitForText("Subscribed patterns\n1") // the live update must preserve the messages
	b.waitForText("hello")
	b.checkLayout("channels")
	b.fill("[name=channel]", "news")
	b.fill("[name=message]", "x\r")
	b.waitForText("Published to 1 subscriber of news.")
	b.waitForText("hello") // publishing keeps the subscription and its messages
	if n := ask[int](b, `document.querySelectorAll("main script, main img").length`); n != 0 {
		t.Errorf("a name has made %d elements", n)
	}
}

// Every node's page lists the clients of all nodes, and can disconnect them.
func TestConsoleEndsAClientOfAnotherNode(t *testing.T) {
	trial(t)
	t.Parallel()
	c := serveCluster(t)
	far := c.nodes[1].client()
	mustDo(t, far, "CLIENT", "SETNAME", "checkout")
	b := browse(t, c.nodes[0].console())
	b.open("/clients")
	b.press("checkout")
	b.waitForText("Matching clients\n1")
	b.waitForText("on " + c.nodes[1].Addr)
	b.checkLayout("clients-of-a-cluster")
	b.click("[action='/clients/end'] button")
	b.press("Disconnect client")
	b.waitForText("Disconnected client")
	b.waitForText("Matching clients\n0")
}
