package console_test

import (
	"bufio"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/server"
	"github.com/millrace-io/millrace/server/nodetest"
	"github.com/millrace-io/millrace/server/servertest"
)

var loginOfOps = regexp.MustCompile(`name="id" value="(\d+)"><input type="hidden" name="user" value="ops"`)

// The page of users has the logins to the consoles of all nodes. Only users with the right to CLIENT KILL can end them. A node
// that is down is said to be missing.
func TestLoginsOfAllConsoles(t *testing.T) {
	t.Parallel()
	nodes, _ := nodetest.ThreeNodesOn(t, server.Outside(nil), servertest.OnHTTP("auto"))
	c := nodetest.Dial(t, nodes[0])
	c.Must(t, "ACL SETUSER ops on >x ~* &* -@all +info") // it may not name its clients
	c.Must(t, "ACL SETUSER guest on >x ~* &* +@all -client|kill")
	c.Must(t, "ACL SETUSER admin on >x ~* &* +@all")
	ops, guest, admin := nodes[1].Reader(t, ""), nodes[0].Reader(t, "guest:x"), nodes[0].Reader(t, "admin:x")
	loggedIn := func() bool { return strings.Contains(ops.Open("/users", nil), "Logged in as ops") }
	second := nodetest.Dial(t, nodes[1])
	waittest.Until(t, "all nodes know the users", func() bool {
		return strings.Contains(fmt.Sprint(second.Do(t, "ACL GETUSER ops")), "[flags [on")
	})
	users := func(r *servertest.Reader) (page string) {
		waittest.Until(t, "all nodes tell their logins", func() bool { // on a busy machine the page may not wait for one of them
			page = r.Open("/users", nil)
			return !strings.Contains(page, "not counting ")
		})
		return page
	}
	ops.Open("/login", url.Values{"user": {"ops"}, "password": {"x"}})
	page := users(admin)
	found := loginOfOps.FindStringSubmatch(page)
	if found == nil {
		t.Fatalf("the login on another node is missing:\n%s", page)
	}
	end := url.Values{"id": {found[1]}, "user": {"ops"}, "to": {"/users"}}
	page = users(guest)
	guest.Says(page, "1 browser logged in", true)
	guest.Says(page, "/users/logout", false)
	guest.Says(guest.Open("/users/logout", end), "Failed: User guest has no permissions", true)
	if !loggedIn() {
		t.Error("a user without the right has ended a login")
	}
	admin.Says(admin.Open("/users/logout", end), "Logged out ops.", true)
	waittest.Until(t, "the login has ended", func() bool { return !loggedIn() })
	admin.Says(admin.Open("/users/logout", end), "ops was already logged out.", true)

	c.Must(t, "ACL SETUSER new on >x")
	admin.Says(users(admin), "not since ", true)
	gone := nodes[2].Addr
	must.OK(t, nodes[2].Stop(t))
	page = admin.Open("/users", nil)
	admin.Says(page, "not counting "+gone, true)
	admin.Says(page, "not since ", false) // it may have seen them
}

// An open page gets news until its user logs out, or could not log in any more.
func TestOpenPageEndsWithItsLogin(t *testing.T) {
	t.Parallel()
	p := startNode(t)
	c := nodetest.Dial(t, p)
	for name, end := range map[string]func(*servertest.Reader){
		"logout":       func(r *servertest.Reader) { r.Open("/logout", url.Values{}) },
		"new password": func(*servertest.Reader) { c.Must(t, "ACL SETUSER ops resetpass >y") },
	} {
		c.Must(t, "ACL SETUSER ops on >x ~* &* +@all")
		r := p.Reader(t, "")
		r.Open("/login", url.Values{"user": {"ops"}, "password": {"x"}})
		request, err := http.NewRequest(http.MethodGet, r.Base+"/clients", nil)
		must.OK(t, err)
		request.Header.Set("Accept", "text/event-stream")
		page, err := r.HTTP.Do(request)
		must.OK(t, err)
		defer page.Body.Close()
		lines := bufio.NewReader(page.Body)
		if event, err := lines.ReadString('\n'); event != "event: main\n" {
			t.Fatalf("%s: %q, %v", name, event, err)
		}
		end(r)
		if _, err := io.Copy(io.Discard, lines); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}
