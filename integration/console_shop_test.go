//go:build gate

package integration

import (
	"fmt"
	"testing"
)

// With 50 streams and 200 groups, the overview fits on one screen. All pages stay readable when a node is down, and a read-only user
// sees no button that modifies anything.
func TestConsoleLayoutOfAShop(t *testing.T) {
	needHeavy(t)
	t.Parallel()
	c := serveCluster(t)
	p := c.nodes[0].process
	client := p.client()
	for i := range 50 {
		stream := fmt.Sprint("orders:", i)
		for _, group := range []string{"ledger", "mail", "search", "audit"} {
			mustDo(t, client, "XGROUP", "CREATE", stream, group, "$", "MKSTREAM")
		}
		mustDo(t, client, "XADD", stream, "*", "customer", i)
	}
	mustDo(t, client, "SET", "session", "ann", "EX", 3600)
	b := browse(t, p.console())
	b.emulate(1400, "light")
	b.open("/")
	b.waitForText("Show all 50 streams")
	if end := ask[float64](b, `document.querySelector("main").lastElementChild.getBoundingClientRect().bottom`); end > 1000 {
		t.Errorf("the overview is %v pixels high", end)
	}
	b.checkLayout("shop-overview")

	addPast(t, client, "payments", 600)
	mustDo(t, client, "XGROUP", "CREATE", "payments", "ledger", "0")
	mustDo(t, client, "XREADGROUP", "GROUP", "ledger", "ann", "COUNT", 20, "STREAMS", "payments", ">")
	mustDo(t, client, "ACL", "SETUSER", "look", "on", ">sesame", "%R~*", "+@read", "+@connection", "-@dangerous", "+pubsub", "+millrace|overview", "+millrace|streams", "+millrace|history")
	paths := map[string]string{
		"overview": "/", "streams": "/streams", "groups": "/groups", "stream": at("/stream", "payments", ""), "group": at("/group", "payments", "ledger"),
		"key": at("/key", "session", ""), "letters": "/letters", "nodes": "/nodes", "history": "/history",
	}
	b.open("/login")
	b.fill("input[name=user]", "look")
	b.fill("input[name=password]", "sesame\r")
	b.waitForText("Log out")
	for _, path := range paths {
		b.open(path)
		b.waitForText("live")
		if n := ask[int](b, `document.querySelectorAll("main form[method=post]").length`); n != 0 {
			t.Errorf("%s has %d forms that change something", path, n)
		}
	}
	b.press("Log out")
	b.waitForText("Log in")

	c.nodes[2].kill()
	b.open("/")
	b.waitForText("Node " + c.nodes[2].Addr + " has been down")
	b.open("/clients")
	b.waitForText("unknown")
	paths["clients"], paths["users"] = "/clients", "/users"
	readable(t, p, "node-down", paths)
}
