package server

import (
	"encoding/json"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/server/observe/overview"
)

// seenBy returns when users were there last, by the addresses and names of their clients.
func seenBy(t *testing.T, c *client) (own overview.Clients, addrs map[string]string) {
	t.Helper()
	var nodes []overview.Clients
	text, _ := c.must(t, "MILLRACE CLIENTS").(string)
	if err := json.Unmarshal([]byte(text), &nodes); err != nil {
		t.Fatal(err)
	}
	addrs = map[string]string{}
	for _, s := range nodes[0].Seen {
		addrs[string(s.User)] = string(s.Addr + " " + s.Name)
	}
	return nodes[0], addrs
}

// A node knows when its users were there last, also after a restart, and whether their clients are still connected.
func TestNodeKnowsWhenUsersWereThere(t *testing.T) {
	disk := newDisk()
	p := start(t, disk)
	first := dial(t, p)
	for _, user := range []string{"ops", "gone", "other", "never", "deleted"} {
		first.must(t, "ACL SETUSER "+user+" on >x ~* &* +@all")
	}
	want := map[string]string{"default": first.Conn.LocalAddr().String() + " "}
	ops := dial(t, p)
	ops.must(t, "AUTH ops x") // not a command of default
	want["ops"] = ops.Conn.LocalAddr().String() + " "
	for _, user := range []string{"gone", "deleted"} {
		c := dial(t, p)
		c.must(t, "AUTH "+user+" x")
		c.must(t, "CLIENT SETNAME worker")
		if user == "gone" {
			want["gone"] = c.Conn.LocalAddr().String() + " worker"
			c.must(t, "AUTH other x")
			want["other"] = c.Conn.LocalAddr().String() + " worker"
		}
		c.Conn.Close()
	}
	looks := dial(t, p) // for an open port
	looks.Conn.Close()
	ops.must(t, "ACL DELUSER deleted")
	waittest.Until(t, "clients are gone", func() bool { return p.front.Clients() == 2 })
	before, got := seenBy(t, ops)
	if !maps.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
	if err := p.stop(t); err != nil {
		t.Fatal(err)
	}
	p = start(t, disk)
	ops = dial(t, p)
	ops.must(t, "AUTH ops x")
	want["ops"] = ops.Conn.LocalAddr().String() + " "
	after, got := seenBy(t, ops)
	if !maps.Equal(got, want) || !after.Since.Equal(before.Since) || after.Since.IsZero() {
		t.Errorf("after a restart: %v, want %v, since %v and %v", got, want, before.Since, after.Since)
	}
	at := func(user overview.Text) time.Time {
		return after.Seen[slices.IndexFunc(after.Seen, func(s overview.Sighting) bool { return s.User == user })].At
	}
	if !at("gone").Before(at("ops")) {
		t.Errorf("a user that is gone was there last: %+v", after.Seen)
	}
}
