//go:build !nohttp

package server

import (
	"bufio"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

var loginOfOps = regexp.MustCompile(`name="id" value="(\d+)"><input type="hidden" name="user" value="ops"`)

// The page of users has the logins to the consoles of all nodes. Only users with the right to CLIENT KILL can end them. A node
// that is down is said to be missing.
func TestLoginsOfAllConsoles(t *testing.T) {
	t.Parallel()
	nodes, _ := threeNodes(t, onHTTP("auto"))
	c := dial(t, nodes[0])
	c.must(t, "ACL SETUSER ops on >x ~* &* -@all +info") // it may not name its clients
	c.must(t, "ACL SETUSER guest on >x ~* &* +@all -client|kill")
	c.must(t, "ACL SETUSER admin on >x ~* &* +@all")
	ops, guest, admin := nodes[1].reader(t, ""), nodes[0].reader(t, "guest:x"), nodes[0].reader(t, "admin:x")
	loggedIn := func() bool { return strings.Contains(ops.open("/users", nil), "Logged in as ops") }
	waittest.Until(t, "all nodes know the users", func() bool {
		return nodes[1].users.Named("ops") != nil && nodes[1].users.Named("ops").Rights().On()
	})
	users := func(r *reader) (page string) {
		waittest.Until(t, "all nodes tell their logins", func() bool { // on a busy machine the page may not wait for one of them
			page = r.open("/users", nil)
			return !strings.Contains(page, "not counting ")
		})
		return page
	}
	ops.open("/login", url.Values{"user": {"ops"}, "password": {"x"}})
	page := users(admin)
	found := loginOfOps.FindStringSubmatch(page)
	if found == nil {
		t.Fatalf("the login on another node is missing:\n%s", page)
	}
	end := url.Values{"id": {found[1]}, "user": {"ops"}, "to": {"/users"}}
	page = users(guest)
	guest.says(page, "1 browser logged in", true)
	guest.says(page, "/users/logout", false)
	guest.says(guest.open("/users/logout", end), "Failed: User guest has no permissions", true)
	if !loggedIn() {
		t.Error("a user without the right has ended a login")
	}
	admin.says(admin.open("/users/logout", end), "Logged out ops.", true)
	waittest.Until(t, "the login has ended", func() bool { return !loggedIn() })
	admin.says(admin.open("/users/logout", end), "ops was already logged out.", true)

	c.must(t, "ACL SETUSER new on >x")
	admin.says(users(admin), "not since ", true)
	gone := nodes[2].addr
	must.OK(t, nodes[2].stop(t))
	page = admin.open("/users", nil)
	admin.says(page, "not counting "+gone, true)
	admin.says(page, "not since ", false) // it may have seen them
}

// An open page gets news until its user logs out, or could not log in any more.
func TestOpenPageEndsWithItsLogin(t *testing.T) {
	t.Parallel()
	p := start(t, newDisk(), onHTTP("auto"))
	c := dial(t, p)
	for name, end := range map[string]func(*reader){
		"logout":       func(r *reader) { r.open("/logout", url.Values{}) },
		"new password": func(*reader) { c.must(t, "ACL SETUSER ops resetpass >y") },
	} {
		c.must(t, "ACL SETUSER ops on >x ~* &* +@all")
		r := p.reader(t, "")
		r.open("/login", url.Values{"user": {"ops"}, "password": {"x"}})
		request, err := http.NewRequest(http.MethodGet, r.base+"/clients", nil)
		must.OK(t, err)
		request.Header.Set("Accept", "text/event-stream")
		page, err := r.http.Do(request)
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
