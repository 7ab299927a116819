package standalone

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/goredis"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

func TestUsersOutliveACrash(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	p := node.NewServer(t, dir)
	c := p.Client()
	node.MustDo(t, c, "ACL", "SETUSER", "shop", "on", ">sesame", "~orders:*", "+@stream", "+@read")
	node.MustDo(t, c, "SAVE")
	node.MustDo(t, c, "ACL", "SETUSER", "shop", "-xdel")
	node.MustDo(t, c, "ACL", "SETUSER", "gone", "on")
	node.MustDo(t, c, "ACL", "DELUSER", "gone")
	before := node.MustDo(t, c, "ACL", "LIST").([]any)
	p.Kill()

	p = node.NewServer(t, dir)
	shop := p.ClientAs("shop", "sesame")
	node.MustDo(t, shop, "XADD", "orders:1", "*", "item", "tea")
	for _, args := range [][]any{{"XADD", "other", "*", "f", "v"}, {"XDEL", "orders:1", "1-0"}, {"FLUSHALL"}, {"ACL", "LIST"}} {
		if got := node.CodeOf(shop, args...); got != "NOPERM" {
			t.Errorf("%v: %q", args, got)
		}
	}
	after := node.MustDo(t, p.Client(), "ACL", "LIST").([]any)
	if len(after) != 2 || after[0] != before[0] || after[1] != before[1] {
		t.Errorf("users after the crash: %v, want %v", after, before)
	}
	if got := node.CodeOf(p.ClientAs("shop", "wrong"), "PING"); got != "WRONGPASS" {
		t.Errorf("wrong password: %q", got)
	}
}

// A change on one node applies to all nodes, even for connected clients.
func TestUsersApplyToTheWholeCluster(t *testing.T) {
	t.Parallel()
	c := node.NewCluster(t)
	first, second := c.Nodes[0], c.Nodes[1]
	node.MustDo(t, first.Client(), "ACL", "SETUSER", "shop", "on", ">sesame", "~*", "&*", "+@all")
	waittest.Until(t, "the user is on the second node", func() bool { return node.CodeOf(second.ClientAs("shop", "sesame"), "PING") == "" })

	shop := second.ClientAs("shop", "sesame")
	node.MustDo(t, shop, "STRLEN", "k")
	node.MustDo(t, first.Client(), "ACL", "SETUSER", "shop", "-strlen")
	waittest.Until(t, "STRLEN is refused on the second node", func() bool { return node.CodeOf(shop, "STRLEN", "k") == "NOPERM" })

	listener := goredis.Full(second.ClientAs("shop", "sesame")).Subscribe(t.Context(), "news")
	defer listener.Close()
	if _, err := listener.Receive(t.Context()); err != nil {
		t.Fatal(err)
	}
	node.MustDo(t, first.Client(), "ACL", "SETUSER", "shop", "resetchannels")
	waittest.Until(t, "the subscriber is gone", func() bool {
		return len(node.MustDo(t, second.Client(), "PUBSUB", "CHANNELS").([]any)) == 0
	})
	node.MustDo(t, first.Client(), "ACL", "DELUSER", "shop")
	waittest.Until(t, "the user's connections are closed", func() bool {
		return !strings.Contains(node.MustDo(t, second.Client(), "CLIENT", "LIST").(string), "user=shop")
	})

	node.MustDo(t, second.Client(), "CONFIG", "SET", "requirepass", "pw")
	waittest.Until(t, "the password is asked for on the first node", func() bool { return node.CodeOf(first.Client(), "PING") == "NOAUTH" })
	node.MustDo(t, first.ClientAs("", "pw"), "PING")
}

// A client that revokes its own permissions is disconnected after the reply.
func TestClientRemovesItsOwnRights(t *testing.T) {
	t.Parallel()
	node.OnEachListener(t, nil, func(t *testing.T, p *node.Server) {
		for _, row := range []struct{ send, want string }{
			{"ACL DELUSER me nobody\r\n", ":1\r\n"},
			{"CLIENT REPLY SKIP\r\nHELLO 3\r\nSUBSCRIBE news\r\nACL SETUSER me resetchannels\r\n", ">3\r\n$9\r\nsubscribe\r\n$4\r\nnews\r\n:1\r\n+OK\r\n"},
			{"MONITOR\r\nACL SETUSER me -monitor\r\n", "+OK\r\n+OK\r\n"},
			{"CLIENT REPLY SKIP\r\nHELLO 3\r\nCLIENT TRACKING ON\r\nACL SETUSER me -client\r\n", "+OK\r\n+OK\r\n"},
			{"MULTI\r\nPING\r\nACL DELUSER me\r\nEXEC\r\n", "+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n+PONG\r\n:1\r\n"},
		} {
			node.MustDo(t, p.Client(), "ACL", "SETUSER", "me", "reset", "on", "nopass", "&*", "+@all")
			raw := node.DialRaw(t, p.Addr)
			raw.Send("AUTH me x\r\n" + row.send + "PING\r\n")
			raw.Expect("+OK\r\n"+row.want, true, false)
		}
	})
}

// The node logs the clients that run admin commands, on one line and without passwords.
func TestOperatorsAreLogged(t *testing.T) {
	t.Parallel()
	p := node.NewServer(t, t.TempDir())
	c := p.Client()
	node.MustDo(t, c, "ACL", "SETUSER", "ops", "on", ">sesame", "+@all")
	ops := p.ClientAs("ops", "sesame")
	node.MustDo(t, ops, "CONFIG", "SET", "timeout", "7")
	node.MustDo(t, ops, "CONFIG", "SET", "requirepass", "sesame")
	node.MustDo(t, ops, "CONFIG", "GET", "maxmemory")
	if _, err := ops.TxPipelined(t.Context(), func(tx redis.Pipeliner) error { return tx.FlushAll(t.Context()).Err() }); err != nil {
		t.Fatal(err)
	}
	_ = ops.Do(t.Context(), "CLIENT", "KILL", "ID", "7\nERROR forged").Err()
	for _, want := range []string{
		`"command":"ACL SETUSER ops on (redacted) +@all","user":"default"`, `"command":"CONFIG SET timeout 7","user":"ops","client":"127.0.0.1:`,
		`"command":"flushall"`, `CLIENT KILL ID \"7\\nERROR forged\"`,
	} {
		waittest.Until(t, "in the log: "+want, func() bool { return strings.Contains(p.Log(), want) })
	}
	if strings.Contains(p.Log(), "sesame") || strings.Contains(p.Log(), "maxmemory") {
		t.Errorf("the log has a password, or commands that programs send all the time:\n%s", p.Log())
	}
}

// A password in a node's configuration overrides the cluster's users on that node, until the password is changed.
func TestOwnPassword(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	p := node.NewServer(t, dir, "--requirepass", "own")
	if got := node.CodeOf(p.Client(), "PING"); got != "NOAUTH" {
		t.Errorf("without a password: %q", got)
	}
	own := p.ClientAs("", "own")
	node.MustDo(t, own, "ACL", "SETUSER", "default", "-flushall") // does not change a password
	node.MustDo(t, own, "CONFIG", "SET", "requirepass", "new")
	node.MustDo(t, p.ClientAs("", "new"), "PING")
	if got := node.CodeOf(p.ClientAs("", "own"), "PING"); got != "WRONGPASS" {
		t.Errorf("the password before: %q", got)
	}
	p.MustStop()

	p = node.NewServer(t, dir)
	if got := node.CodeOf(p.ClientAs("", "new"), "FLUSHALL"); got != "NOPERM" {
		t.Errorf("FLUSHALL after a start without the setting: %q", got)
	}
	p.MustStop()
	p = node.NewServer(t, dir, "--requirepass", "own")
	if got := node.CodeOf(p.ClientAs("", "own"), "PING"); got != "WRONGPASS" {
		t.Errorf("the password before, after a start with it: %q", got)
	}
	node.MustDo(t, p.ClientAs("", "new"), "PING")
}

func TestUsersFromFiles(t *testing.T) {
	t.Parallel()
	baseDir := t.TempDir()
	users := filepath.Join(baseDir, "users.acl")
	write := func(path, text string) {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write(users, "user default on nopass ~* &* +@all\nuser ann on >a ~* +strlen\n\n")
	dir := filepath.Join(baseDir, "data")
	p := node.NewServer(t, dir, "--aclfile", users)
	node.MustDo(t, p.ClientAs("ann", "a"), "STRLEN", "k")

	write(users, "user default on nopass ~* &* +@all\nuser bob on >b ~* +strlen +nosuch\nfoo\n")
	err := p.Client().Do(t.Context(), "ACL", "LOAD").Err()
	if err == nil || !strings.Contains(err.Error(), "users.acl:2") || !strings.Contains(err.Error(), "users.acl:3") {
		t.Errorf("a file with errors: %v", err)
	}
	node.MustDo(t, p.ClientAs("ann", "a"), "STRLEN", "k")
	write(users, "user bob on >b ~* +strlen\n")
	node.MustDo(t, p.Client(), "ACL", "LOAD")
	if got := node.CodeOf(p.ClientAs("ann", "a"), "PING"); got != "WRONGPASS" {
		t.Errorf("a user that is not in the file: %q", got)
	}
	node.MustDo(t, p.Client(), "ACL", "SETUSER", "carl", "on", "nopass")
	node.MustDo(t, p.Client(), "ACL", "SAVE")
	if text, err := os.ReadFile(users); err != nil || !strings.Contains(string(text), "\nuser carl on nopass sanitize-payload resetchannels -@all\n") {
		t.Errorf("the file after ACL SAVE: %q, %v", text, err)
	}
	p.MustStop()
	write(users, "\ufeffuser eve on >e +ping\r")
	p = node.NewServer(t, dir, "--aclfile", users)
	node.MustDo(t, p.ClientAs("eve", "e"), "PING")
	if got := node.CodeOf(p.ClientAs("bob", "b"), "PING"); got != "WRONGPASS" {
		t.Errorf("a user that was removed from the file: %q", got)
	}
	node.MustDo(t, p.Client(), "ACL", "DELUSER", "eve")
	p.MustStop()
	p = node.NewServer(t, dir, "--aclfile", users, "--aclfile-load", "always")
	node.MustDo(t, p.ClientAs("eve", "e"), "PING")
	p.MustStop()

	conf := filepath.Join(baseDir, "redis.conf")
	write(filepath.Join(baseDir, "users.conf"), "user dan on >d ~* +strlen +flushall\n")
	write(conf, "bind 127.0.0.1\nrename-command FLUSHALL \"\"\ninclude "+baseDir+"/u*.conf\n")
	p = node.NewServer(t, filepath.Join(baseDir, "other"), "--config", conf)
	node.MustDo(t, p.ClientAs("dan", "d"), "STRLEN", "k")
	for _, c := range []goredis.Client{p.Client(), p.ClientAs("dan", "d")} {
		if got := node.CodeOf(c, "FLUSHALL"); got != "NOPERM" {
			t.Errorf("a command without a name: %q", got)
		}
	}
	if got := node.CodeOf(p.Client(), "EVAL", "return redis.call('flushall')", "0"); got != "ERR" {
		t.Errorf("a script that calls it: %q", got)
	}
}

// A work queue writes its dead letters to another key. A user without access to that key cannot make the node write to it by copying a
// queue.
func TestCopiesNeedTheRightToDeadLetters(t *testing.T) {
	t.Parallel()
	p := node.NewServer(t, t.TempDir())
	c := p.Client()
	node.MustDo(t, c, "XGROUP", "CREATE", "jobs", "crew", "0", "MKSTREAM")
	node.MustDo(t, c, "XQ.SET", "jobs", "GROUP", "crew", "ACKWAIT", "1000", "DEADLETTER", "1", "{jobs}.dead")
	dump := node.MustDo(t, c, "DUMP", "jobs")
	node.MustDo(t, c, "SET", "text", "x")
	node.MustDo(t, c, "ACL", "SETUSER", "shop", "on", ">sesame", "~jobs", "~{jobs}.copy", "~text*", "%R~{jobs}.dead", "+@all")
	shop := p.ClientAs("shop", "sesame")
	copied := []any{"COPY", "jobs", "{jobs}.copy"}
	for _, args := range [][]any{copied, {"RESTORE", "jobs", "0", dump, "REPLACE"}, {"XQ.SET", "jobs", "GROUP", "crew", "ACKWAIT", "1000", "DEADLETTER", "1", "{jobs}.dead"}} {
		if got := node.CodeOf(shop, args...); got != "NOPERM" {
			t.Errorf("%v: %q", args[0], got)
		}
	}
	node.MustDo(t, shop, "COPY", "text", "text2")
	node.MustDo(t, shop, "COPY", "text-that-is-missing", "text2")
	node.MustDo(t, c, "ACL", "SETUSER", "shop", "%W~{jobs}.dead")
	node.MustDo(t, shop, copied...)
	node.MustDo(t, shop, "RESTORE", "jobs", "0", dump, "REPLACE")
}

// A dead letter is a copy of its entry. A user who may only write to a stream must not be able to have its entries copied elsewhere.
func TestDeadLetterStreamNeedsReadPermissionOnItsSource(t *testing.T) {
	t.Parallel()
	p := node.NewServer(t, t.TempDir())
	c := p.Client()
	policy := []any{"GROUP", "spy", "ACKWAIT", "1000", "DEADLETTER", "1", "{cards}.dead"}
	for _, key := range []string{"cards", "{cards}.own"} {
		node.MustDo(t, c, "XGROUP", "CREATE", key, "spy", "0", "MKSTREAM")
	}
	node.MustDo(t, c, "ACL", "SETUSER", "eve", "on", ">sesame", "%W~cards", "%W~{cards}.new", "~{cards}.own", "%W~{cards}.dead", "+@all")
	eve := p.ClientAs("eve", "sesame")
	node.MustDo(t, eve, "XQ.SET", "cards", "GROUP", "spy", "ACKWAIT", "1000")
	node.MustDo(t, eve, append([]any{"XQ.SET", "{cards}.own"}, policy...)...)
	dump := node.MustDo(t, eve, "DUMP", "{cards}.own")
	attempts := [][]any{
		append([]any{"XQ.SET", "cards"}, policy...),
		{"XQ.ALTER", "cards", "GROUP", "spy", "EXPIRE", "1"},
		{"RESTORE", "cards", "0", dump, "REPLACE"},
		{"XQ.RESTORE", "cards", "{cards}.own", dump, "REPLACE"},
		{"COPY", "{cards}.own", "cards", "REPLACE"},
		{"RENAMENX", "{cards}.own", "{cards}.new"},
		{"RENAME", "{cards}.own", "cards"},
	}
	for _, args := range attempts {
		if got := node.CodeOf(eve, args...); got != "NOPERM" {
			t.Errorf("%v: %q", args[0], got)
		}
	}
	node.MustDo(t, c, "ACL", "SETUSER", "eve", "%R~cards")
	node.MustDo(t, eve, attempts[0]...)
}
