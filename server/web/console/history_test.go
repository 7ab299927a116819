package console_test

import (
	"net/url"
	"regexp"
	"testing"

	"github.com/millrace-io/millrace/server/nodetest"
)

// What users mark stays text, and a user without the right to mark sees no button for it.
func TestConsoleShowsMarksInTheHistory(t *testing.T) {
	p := startNode(t)
	c := nodetest.Dial(t, p)
	c.Do(t, "ACL SETUSER guest on >x ~* +@read +@connection +millrace|overview +millrace|history")
	c.Do(t, "ACL SETUSER other on >x ~* +@read +@connection")
	r, guest, other := p.Reader(t, ""), p.Reader(t, "guest:x"), p.Reader(t, "other:x")
	r.Open("/history/mark", url.Values{"text": {"shop 4.19 <b>"}})
	for _, span := range []string{"hour", "day", "week", "year"} {
		page := r.Open("/history?span="+span, nil)
		r.Says(page, "shop 4.19 <b>", true)
		r.Says(page, "Add annotation", true)
	}
	page := guest.Open("/history", nil)
	guest.Says(page, "shop 4.19 <b>", true)
	guest.Says(page, "Add annotation", false)
	guest.Says(page, `href="/history"`, true)
	other.Says(other.Open("/streams", nil), `href="/history"`, false)
	r.Says(r.Open("/history?day=2020-13-01", nil), "Invalid or future date: 2020-13-01", true)
}

// A user that may read everything can open all pages that the menu offers.
func TestRoleOfReadersOpensTheMenu(t *testing.T) {
	p := startNode(t)
	form := p.Reader(t, "").Open("/users?user=eve&may=look&keys=*", nil)
	command := regexp.MustCompile(`<code>(ACL SETUSER [^<]+)`).FindStringSubmatch(form)
	if command == nil {
		t.Fatal(form)
	}
	nodetest.Dial(t, p).Do(t, command[1]+" >x")
	eve := p.Reader(t, "eve:x")
	menu := regexp.MustCompile(`<nav.*?</nav>`).FindString(eve.Open("/", nil))
	links := regexp.MustCompile(`href="([^"]+)"`).FindAllStringSubmatch(menu, -1)
	if len(links) < 6 {
		t.Errorf("%q", menu)
	}
	for _, l := range append(links, []string{"", "/history"}) {
		eve.Says(eve.Open(l[1], nil), "Request failed", false)
	}
}

// A new node shows its first hour, not a day in which nothing can be seen. A user who may only look has no button for the first steps
// or to listen, and is denied nothing by looking.
func TestFirstVisitOfAReader(t *testing.T) {
	p := startNode(t)
	c := nodetest.Dial(t, p)
	c.Do(t, "ACL SETUSER guest on >x ~* +@read +@connection +pubsub +millrace|overview +millrace|history")
	r, guest := p.Reader(t, ""), p.Reader(t, "guest:x")
	r.Says(r.Open("/", nil), `name="command" value="XADD`, true)
	guest.Says(guest.Open("/", nil), `name="command" value="XADD`, false)
	guest.Says(guest.Open("/history", nil), "Previous hour", true)
	r.Says(r.Open("/channels", nil), `action="/tail"`, true)
	guest.Says(guest.Open("/channels", nil), `action="/tail"`, false)
	r.Says(r.Open("/users", nil), "Recent denials", false)
}
