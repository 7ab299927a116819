package assembly

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/observe/overview"
	"github.com/millrace-io/millrace/server/servertest"
)

// A blocked client whose permission is revoked gets NOPERM. The new data remains available to other clients.
func TestBlockedCommandRechecksPermissions(t *testing.T) {
	t.Parallel()
	p := start(t, newDisk(), servertest.InPartitions(3))
	c := dial(t, p)
	c.Must(t, "XGROUP CREATE jobs crew 0 MKSTREAM")
	for _, row := range []struct{ command, revoke, write, read string }{
		{"BLPOP list 0", "resetkeys", "RPUSH list x", "LPOP list"},
		{"BLPOP list 0", "-blpop", "RPUSH list x", "LPOP list"},
		{"BLPOP a b c list d e 0", "resetkeys ~list", "RPUSH list x", "LPOP list"},
		{"BLMOVE list {list}2 LEFT LEFT 0", "resetkeys %R~list", "RPUSH list x", "LPOP list"},
		{"BZPOPMIN zset 0", "-@sortedset", "ZADD zset 1 x", "ZPOPMIN zset"},
		{"XREAD BLOCK 0 STREAMS news $", "resetkeys", "XADD news * f v", "XRANGE news - + COUNT 1"},
		{"XREAD BLOCK 0 STREAMS a b c news $ $ $ $", "-@read", "XADD news * f v", "XRANGE news - + COUNT 1"},
		{"XREADGROUP GROUP crew ann BLOCK 0 STREAMS jobs >", "resetkeys %W~jobs", "XADD jobs * f v", "XREADGROUP GROUP crew bob COUNT 1 STREAMS jobs >"},
	} {
		c.Must(t, "ACL SETUSER u reset on nopass ~* +@all")
		waiter := dial(t, p)
		waiter.Must(t, "AUTH u x")
		must.OK(t, waiter.SendLines(row.command))
		p.blocked(t, 1)
		c.Must(t, "ACL SETUSER u "+row.revoke)
		c.Must(t, row.write)
		if got, err := waiter.Next(); err != nil || !strings.HasPrefix(fmt.Sprint(got), "NOPERM ") {
			t.Errorf("%s, then %s: %v, %v", row.command, row.revoke, got, err)
		}
		if got := c.Must(t, row.read); got == nil || fmt.Sprint(got) == "[]" {
			t.Errorf("%s, then %s: the denied client consumed the data", row.command, row.revoke)
		}
	}
	if denied := fmt.Sprint(c.Must(t, "ACL LOG")); !strings.Contains(denied, "blpop") {
		t.Errorf("ACL LOG lacks the denied BLPOP: %s", denied)
	}
}

// A connection is closed when its user is deleted, or loses the permission for its active MONITOR or subscription.
func TestRevocationClosesConnection(t *testing.T) {
	t.Parallel()
	p := start(t, newDisk())
	c := dial(t, p)
	c.Must(t, "RPUSH other x")
	for _, row := range []struct{ command, revoke string }{
		{"MONITOR", "SETUSER u -monitor"},
		{"SUBSCRIBE news", "SETUSER u resetchannels"},
		{"BLPOP list 0", "DELUSER u"},
		{"PING", "DELUSER u"},
	} {
		c.Must(t, "ACL SETUSER u reset on nopass ~* &* +@all")
		revoked := dial(t, p)
		revoked.Must(t, "AUTH u x")
		must.OK(t, revoked.SendLines(row.command))
		if strings.HasPrefix(row.command, "BLPOP") {
			p.blocked(t, 1)
		} else if _, err := revoked.Next(); err != nil {
			t.Fatal(err)
		}
		c.Must(t, "ACL "+row.revoke)
		c.Must(t, "RPUSH list x")
		if got, err := revoked.Next(); err != io.EOF {
			t.Errorf("%s, then %s: %v, %v", row.command, row.revoke, got, err)
		}
		if got := c.Must(t, "LPOP list"); got != "x" {
			t.Errorf("%s, then %s: the closed connection consumed the element", row.command, row.revoke)
		}
	}
}

// lastSeen returns the node's client report, and the address and name of each user's most recent client.
func lastSeen(t *testing.T, c *servertest.Client) (report overview.Clients, addrs map[string]string) {
	t.Helper()
	var nodes []overview.Clients
	text, _ := c.Must(t, "MILLRACE CLIENTS").(string)
	must.OK(t, json.Unmarshal([]byte(text), &nodes))
	addrs = map[string]string{}
	for _, s := range nodes[0].Seen {
		addrs[string(s.User)] = string(s.Addr + " " + s.Name)
	}
	return nodes[0], addrs
}

// A node records when each user was last seen, whether or not the client is still connected. The records survive a restart.
func TestNodeRecordsWhenUsersWereLastSeen(t *testing.T) {
	t.Parallel()
	disk := newDisk()
	p := start(t, disk)
	first := dial(t, p)
	for _, user := range []string{"ops", "gone", "other", "never", "deleted"} {
		first.Must(t, "ACL SETUSER "+user+" on >x ~* &* +@all")
	}
	want := map[string]string{"default": first.Conn.LocalAddr().String() + " "}
	ops := dial(t, p)
	ops.Must(t, "AUTH ops x") // not attributed to the default user
	want["ops"] = ops.Conn.LocalAddr().String() + " "
	for _, user := range []string{"gone", "deleted"} {
		c := dial(t, p)
		c.Must(t, "AUTH "+user+" x")
		c.Must(t, "CLIENT SETNAME worker")
		if user == "gone" {
			want["gone"] = c.Conn.LocalAddr().String() + " worker"
			c.Must(t, "AUTH other x")
			want["other"] = c.Conn.LocalAddr().String() + " worker"
		}
		c.Conn.Close()
	}
	probe := dial(t, p) // a TCP health check, which sends no command
	probe.Conn.Close()
	ops.Must(t, "ACL DELUSER deleted")
	waittest.Until(t, "the clients have disconnected", func() bool { return p.front.Clients() == 2 })
	before, got := lastSeen(t, ops)
	if !maps.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
	must.OK(t, p.stop(t))
	p = start(t, disk)
	ops = dial(t, p)
	ops.Must(t, "AUTH ops x")
	want["ops"] = ops.Conn.LocalAddr().String() + " "
	after, got := lastSeen(t, ops)
	if !maps.Equal(got, want) || !after.Since.Equal(before.Since) || after.Since.IsZero() {
		t.Errorf("after a restart: %v, want %v, since %v and %v", got, want, before.Since, after.Since)
	}
	at := func(user display.Text) time.Time {
		return after.Seen[slices.IndexFunc(after.Seen, func(s stats.Sighting) bool { return s.User == user })].At
	}
	if !at("gone").Before(at("ops")) {
		t.Errorf("the disconnected user was not last seen before the connected user: %+v", after.Seen)
	}
}

// CONFIG SET requirepass applies to all nodes, including those configured with a different password.
func TestPasswordIsChangedOnAllNodes(t *testing.T) {
	t.Parallel()
	own := func(c *config.Config) { c.RequirePass = "old" }
	first := start(t, newDisk(), clustered(nil), own)
	second := start(t, newDisk(), clustered(first), own)
	ping := func(p *process, password string) any {
		c := dial(t, p)
		if password != "" {
			c.Do(t, "AUTH "+password)
		}
		return c.Do(t, "PING")
	}
	before := "old"
	for i, password := range []string{"new", "old", ""} {
		at, other := first, second
		if i == 1 {
			at, other = second, first
		}
		c := dial(t, at)
		c.Must(t, "AUTH "+before)
		must.OK(t, c.SendWords("CONFIG", "SET", "requirepass", password))
		if got, err := c.Next(); got != "OK" {
			t.Fatal(got, err)
		}
		for _, p := range []*process{at, other} {
			waittest.Until(t, fmt.Sprintf("%q is the password", password), func() bool { return ping(p, password) == "PONG" })
			if got := fmt.Sprint(ping(p, before)); password != "" && !strings.HasPrefix(got, "NOAUTH ") {
				t.Errorf("with the password %q, after it was changed to %q: %s", before, password, got)
			}
		}
		before = password
	}
}

// Arguments that may be secrets are redacted, even in the wrong position.
func TestMistypedSecretsAreRedacted(t *testing.T) {
	t.Parallel()
	p := start(t, newDisk(), func(c *config.Config) { c.SlowlogLogSlowerThan = 0 })
	monitor, c := dial(t, p), dial(t, p)
	monitor.Must(t, "MONITOR")
	for _, command := range []string{
		"CONFIG SET cluster-secret hush", "CONFIG SET requirepas hush", "CONFIG SET hush requirepass", "CONFIG SET masterauth hush", "CONFIG SET timeout 7 timeout",
		"ACL SETUSER u (>hush +get)", "ACL SETUSER u (+get >hush )", "ACL SETUSER u (+get ~a >hush", "ACL SETUSER >hush u", "ACL SETUSER u +hush", "ACL SETUSER u hush",
		"ACL DRYRUN default AUTH hush", "ACL DRYRUN default CONFIG SET requirepass hush",
		"HELLO AUTH u hush", "HELLO 3 AUTH hush", "HELLO hush", "HELLO 3 AUTH setname hush", "AUTH hush hush", "AUTH u hush",
	} {
		c.Do(t, command)
	}
	c.Must(t, "CONFIG SET timeout 7")
	c.Must(t, "ACL SETUSER u on +get (+set ~a*)")
	c.Must(t, "ECHO end")
	var seen strings.Builder
	for !strings.Contains(seen.String(), `"end"`) {
		line, err := monitor.Next()
		must.OK(t, err)
		fmt.Fprintln(&seen, line)
	}
	for name, text := range map[string]string{
		"MONITOR": seen.String(), "SLOWLOG": fmt.Sprint(c.Must(t, "SLOWLOG GET -1")), "the overview": fmt.Sprint(c.Must(t, "MILLRACE OVERVIEW")),
	} {
		if strings.Contains(text, "hush") {
			t.Errorf("%s leaks a secret: %s", name, text)
		}
		if name != "MONITOR" && (!strings.Contains(text, "timeout 7") || !strings.Contains(text, "u on +get (+set ~a*)")) {
			t.Errorf("%s redacts arguments that are not secrets: %s", name, text)
		}
	}
}
