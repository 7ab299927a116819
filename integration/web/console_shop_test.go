//go:build gate

package web

import (
	"fmt"
	"testing"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/integration/node/browser"
)

// With 50 streams and 200 groups, the overview fits on one screen. All pages stay readable when a node is down, and a read-only user
// sees no button that modifies anything.
func TestConsoleLayoutOfAShop(t *testing.T) {
	node.NeedHeavy(t)
	t.Parallel()
	c := node.NewCluster(t)
	p := c.Nodes[0].Server
	client := p.Client()
	for i := range 50 {
		stream := fmt.Sprint("orders:", i)
		for _, group := range []string{"ledger", "mail", "search", "audit"} {
			node.MustDo(t, client, "XGROUP", "CREATE", stream, group, "$", "MKSTREAM")
		}
		node.MustDo(t, client, "XADD", stream, "*", "customer", i)
	}
	node.MustDo(t, client, "SET", "session", "ann", "EX", 3600)
	b := browser.Open(t, p.Console())
	b.Emulate(1400, "light")
	b.Open("/")
	b.WaitForText("Show all 50 streams")
	if end := browser.Ask[float64](b, `document.querySelector("main").lastElementChild.getBoundingClientRect().bottom`); end > 1000 {
		t.Errorf("the overview is %v pixels high", end)
	}
	b.CheckLayout("shop-overview")

	addPast(t, client, "payments", 600)
	node.MustDo(t, client, "XGROUP", "CREATE", "payments", "ledger", "0")
	node.MustDo(t, client, "XREADGROUP", "GROUP", "ledger", "ann", "COUNT", 20, "STREAMS", "payments", ">")
	node.MustDo(t, client, "ACL", "SETUSER", "look", "on", ">sesame", "%R~*", "+@read", "+@connection", "-@dangerous", "+pubsub", "+millrace|overview", "+millrace|streams", "+millrace|history")
	paths := map[string]string{
		"overview": "/", "streams": "/streams", "groups": "/groups", "stream": at("/stream", "payments", ""), "group": at("/group", "payments", "ledger"),
		"key": at("/key", "session", ""), "letters": "/letters", "nodes": "/nodes", "history": "/history",
	}
	b.Open("/login")
	b.Fill("input[name=user]", "look")
	b.Fill("input[name=password]", "sesame\r")
	b.WaitForText("Log out")
	for _, path := range paths {
		b.Open(path)
		b.WaitForText("live")
		if n := browser.Ask[int](b, `document.querySelectorAll("main form[method=post]").length`); n != 0 {
			t.Errorf("%s has %d forms that change something", path, n)
		}
	}
	b.Press("Log out")
	b.WaitForText("Log in")

	c.Nodes[2].Kill()
	b.Open("/")
	b.WaitForText("Node " + c.Nodes[2].Addr + " has been down")
	b.Open("/clients")
	b.WaitForText("unknown")
	paths["clients"], paths["users"] = "/clients", "/users"
	readable(t, p, "node-down", paths)
}
