package integration

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// as returns a client that authenticates as the given user.
func (p *process) as(name, password string) *redis.Client {
	c := redis.NewClient(&redis.Options{Addr: p.Addr, Username: name, Password: password, MaxRetries: -1, ReadTimeout: patience, PoolSize: 1})
	p.t.Cleanup(func() { c.Close() })
	return c
}

// codeOf runs a command and returns its error code, or "" on success.
func codeOf(c *redis.Client, args ...any) string {
	err := c.Do(context.Background(), args...).Err()
	if err == nil || err == redis.Nil {
		return ""
	}
	code, _, _ := strings.Cut(err.Error(), " ")
	return code
}

func TestUsersOutliveACrash(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	p := serve(t, dir)
	c := p.client()
	mustDo(t, c, "ACL", "SETUSER", "shop", "on", ">sesame", "~orders:*", "+@stream", "+@read")
	mustDo(t, c, "SAVE")
	mustDo(t, c, "ACL", "SETUSER", "shop", "-xdel")
	mustDo(t, c, "ACL", "SETUSER", "gone", "on")
	mustDo(t, c, "ACL", "DELUSER", "gone")
	before := mustDo(t, c, "ACL", "LIST").([]any)
	p.kill()

	p = serve(t, dir)
	shop := p.as("shop", "sesame")
	mustDo(t, shop, "XADD", "orders:1", "*", "item", "tea")
	for _, args := range [][]any{{"XADD", "other", "*", "f", "v"}, {"XDEL", "orders:1", "1-0"}, {"FLUSHALL"}, {"ACL", "LIST"}} {
		if got := codeOf(shop, args...); got != "NOPERM" {
			t.Errorf("%v: %q", args, got)
		}
	}
	after := mustDo(t, p.client(), "ACL", "LIST").([]any)
	if len(after) != 2 || after[0] != before[0] || after[1] != before[1] {
		t.Errorf("users after the crash: %v, want %v", after, before)
	}
	if got := codeOf(p.as("shop", "wrong"), "PING"); got != "WRONGPASS" {
		t.Errorf("wrong password: %q", got)
	}
}

// A change on one node applies to all nodes, even for connected clients.
func TestUsersApplyToTheWholeCluster(t *testing.T) {
	t.Parallel()
	c := serveCluster(t)
	first, second := c.nodes[0], c.nodes[1]
	mustDo(t, first.client(), "ACL", "SETUSER", "shop", "on", ">sesame", "~*", "&*", "+@all")
	waittest.Until(t, "the user is on the second node", func() bool { return codeOf(second.as("shop", "sesame"), "PING") == "" })

	shop := second.as("shop", "sesame")
	mustDo(t, shop, "STRLEN", "k")
	mustDo(t, first.client(), "ACL", "SETUSER", "shop", "-strlen")
	waittest.Until(t, "STRLEN is refused on the second node", func() bool { return codeOf(shop, "STRLEN", "k") == "NOPERM" })

	listener := second.as("shop", "sesame").Subscribe(t.Context(), "news")
	defer listener.Close()
	if _, err := listener.Receive(t.Context()); err != nil {
		t.Fatal(err)
	}
	mustDo(t, first.client(), "ACL", "SETUSER", "shop", "resetchannels")
	waittest.Until(t, "the subscriber is gone", func() bool {
		return len(mustDo(t, second.client(), "PUBSUB", "CHANNELS").([]any)) == 0
	})
	mustDo(t, first.client(), "ACL", "DELUSER", "shop")
	waittest.Until(t, "the user's connections are closed", func() bool {
		return !strings.Contains(mustDo(t, second.client(), "CLIENT", "LIST").(string), "user=shop")
	})

	mustDo(t, second.client(), "CONFIG", "SET", "requirepass", "pw")
	waittest.Until(t, "the password is asked for on the first node", func() bool { return codeOf(first.client(), "PING") == "NOAUTH" })
	mustDo(t, first.as("", "pw"), "PING")
}

// A client that revokes its own permissions is disconnected after the reply.
func TestClientRemovesItsOwnRights(t *testing.T) {
	t.Parallel()
	onBoth(t, nil, func(t *testing.T, p *process) {
		for _, row := range []struct{ send, want string }{
			{"ACL DELUSER me nobody\r\n", ":1\r\n"},
			{"CLIENT REPLY SKIP\r\nHELLO 3\r\nSUBSCRIBE news\r\nACL SETUSER me resetchannels\r\n", ">3\r\n$9\r\nsubscribe\r\n$4\r\nnews\r\n:1\r\n+OK\r\n"},
			{"MONITOR\r\nACL SETUSER me -monitor\r\n", "+OK\r\n+OK\r\n"},
			{"CLIENT REPLY SKIP\r\nHELLO 3\r\nCLIENT TRACKING ON\r\nACL SETUSER me -client\r\n", "+OK\r\n+OK\r\n"},
			{"MULTI\r\nPING\r\nACL DELUSER me\r\nEXEC\r\n", "+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n+PONG\r\n:1\r\n"},
		} {
			mustDo(t, p.client(), "ACL", "SETUSER", "me", "reset", "on", "nopass", "&*", "+@all")
			raw := dialRaw(t, p.Addr)
			raw.write("AUTH me x\r\n" + row.send + "PING\r\n")
			raw.expect("+OK\r\n"+row.want, true, false)
		}
	})
}

// The node logs the clients that run admin commands, on one line and without passwords.
func TestOperatorsAreLogged(t *testing.T) {
	t.Parallel()
	p := serve(t, t.TempDir())
	c := p.client()
	mustDo(t, c, "ACL", "SETUSER", "ops", "on", ">sesame", "+@all")
	ops := p.as("ops", "sesame")
	mustDo(t, ops, "CONFIG", "SET", "timeout", "7")
	mustDo(t, ops, "CONFIG", "SET", "requirepass", "sesame")
	mustDo(t, ops, "CONFIG", "GET", "maxmemory")
	if _, err := ops.TxPipelined(t.Context(), func(tx redis.Pipeliner) error { return tx.FlushAll(t.Context()).Err() }); err != nil {
		t.Fatal(err)
	}
	_ = ops.Do(t.Context(), "CLIENT", "KILL", "ID", "7\nERROR forged").Err()
	for _, want := range []string{
		`"command":"ACL SETUSER ops on (redacted) +@all","user":"default"`, `"command":"CONFIG SET timeout 7","user":"ops","client":"127.0.0.1:`,
		`"command":"flushall"`, `CLIENT KILL ID \"7\\nERROR forged\"`,
	} {
		waittest.Until(t, "in the log: "+want, func() bool { return strings.Contains(p.log(), want) })
	}
	if strings.Contains(p.log(), "sesame") || strings.Contains(p.log(), "maxmemory") {
		t.Errorf("the log has a password, or commands that programs send all the time:\n%s", p.log())
	}
}

// A password in a node's configuration overrides the cluster's users on that node, until it is changed on that node.
func TestOwnPassword(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	p := serve(t, dir, "--requirepass", "own")
	if got := codeOf(p.client(), "PING"); got != "NOAUTH" {
		t.Errorf("without a password: %q", got)
	}
	own := p.as("", "own")
	mustDo(t, own, "ACL", "SETUSER", "default", "-flushall") // does not change a password
	mustDo(t, own, "CONFIG", "SET", "requirepass", "new")
	mustDo(t, p.as("", "new"), "PING")
	if got := codeOf(p.as("", "own"), "PING"); got != "WRONGPASS" {
		t.Errorf("the password before: %q", got)
	}
	p.stop()

	p = serve(t, dir)
	if got := codeOf(p.as("", "new"), "FLUSHALL"); got != "NOPERM" {
		t.Errorf("FLUSHALL after a start without the setting: %q", got)
	}
	p.stop()
	p = serve(t, dir, "--requirepass", "own")
	mustDo(t, p.as("", "own"), "PING")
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
	p := serve(t, dir, "--aclfile", users)
	mustDo(t, p.as("ann", "a"), "STRLEN", "k")

	write(users, "user default on nopass ~* &* +@all\nuser bob on >b ~* +strlen +nosuch\nfoo\n")
	err := p.client().Do(t.Context(), "ACL", "LOAD").Err()
	if err == nil || !strings.Contains(err.Error(), "users.acl:2") || !strings.Contains(err.Error(), "users.acl:3") {
		t.Errorf("a file with errors: %v", err)
	}
	mustDo(t, p.as("ann", "a"), "STRLEN", "k")
	write(users, "user bob on >b ~* +strlen\n")
	mustDo(t, p.client(), "ACL", "LOAD")
	if got := codeOf(p.as("ann", "a"), "PING"); got != "WRONGPASS" {
		t.Errorf("a user that is not in the file: %q", got)
	}
	mustDo(t, p.client(), "ACL", "SETUSER", "carl", "on", "nopass")
	mustDo(t, p.client(), "ACL", "SAVE")
	if text, err := os.ReadFile(users); err != nil || !strings.Contains(string(text), "\nuser carl on nopass sanitize-payload resetchannels -@all\n") {
		t.Errorf("the file after ACL SAVE: %q, %v", text, err)
	}
	p.stop()
	write(users, "\ufeffuser eve on >e +ping\r")
	p = serve(t, dir, "--aclfile", users)
	if got := codeOf(p.as("eve", "e"), "PING"); got != "WRONGPASS" {
		t.Errorf("a user that was added to the file later: %q", got)
	}
	p.stop()
	p = serve(t, dir, "--aclfile", users, "--aclfile-load", "always")
	mustDo(t, p.as("eve", "e"), "PING")
	p.stop()

	conf := filepath.Join(baseDir, "redis.conf")
	write(filepath.Join(baseDir, "users.conf"), "user dan on >d ~* +strlen +flushall\n")
	write(conf, "bind 127.0.0.1\nrename-command FLUSHALL \"\"\ninclude "+baseDir+"/u*.conf\n")
	p = serve(t, filepath.Join(baseDir, "other"), "--config", conf)
	mustDo(t, p.as("dan", "d"), "STRLEN", "k")
	for _, c := range []*redis.Client{p.client(), p.as("dan", "d")} {
		if got := codeOf(c, "FLUSHALL"); got != "NOPERM" {
			t.Errorf("a command without a name: %q", got)
		}
	}
	if got := codeOf(p.client(), "EVAL", "return redis.call('flushall')", "0"); got != "ERR" {
		t.Errorf("a script that calls it: %q", got)
	}
}

// A work queue writes its dead letters to another key. A user without access to that key cannot make the node write to it by copying a
// queue.
func TestCopiesNeedTheRightToDeadLetters(t *testing.T) {
	t.Parallel()
	p := serve(t, t.TempDir())
	c := p.client()
	mustDo(t, c, "XGROUP", "CREATE", "jobs", "crew", "0", "MKSTREAM")
	mustDo(t, c, "XQ.SET", "jobs", "GROUP", "crew", "ACKWAIT", "1000", "DEADLETTER", "1", "{jobs}.dead")
	dump := mustDo(t, c, "DUMP", "jobs")
	mustDo(t, c, "SET", "text", "x")
	mustDo(t, c, "ACL", "SETUSER", "shop", "on", ">sesame", "~jobs", "~{jobs}.copy", "~text*", "%R~{jobs}.dead", "+@all")
	shop := p.as("shop", "sesame")
	copied := []any{"COPY", "jobs", "{jobs}.copy"}
	for _, args := range [][]any{copied, {"RESTORE", "jobs", "0", dump, "REPLACE"}, {"XQ.SET", "jobs", "GROUP", "crew", "ACKWAIT", "1000", "DEADLETTER", "1", "{jobs}.dead"}} {
		if got := codeOf(shop, args...); got != "NOPERM" {
			t.Errorf("%v: %q", args[0], got)
		}
	}
	mustDo(t, shop, "COPY", "text", "text2")
	mustDo(t, shop, "COPY", "text-that-is-missing", "text2")
	mustDo(t, c, "ACL", "SETUSER", "shop", "%W~{jobs}.dead")
	mustDo(t, shop, copied...)
	mustDo(t, shop, "RESTORE", "jobs", "0", dump, "REPLACE")
}

// A dead letter is a copy of its entry. A user who may only write to a stream must not be able to have its entries copied elsewhere.
func TestDeadLetterStreamNeedsReadPermissionOnItsSource(t *testing.T) {
	t.Parallel()
	p := serve(t, t.TempDir())
	c := p.client()
	policy := []any{"GROUP", "spy", "ACKWAIT", "1000", "DEADLETTER", "1", "{cards}.dead"}
	for _, key := range []string{"cards", "{cards}.own"} {
		mustDo(t, c, "XGROUP", "CREATE", key, "spy", "0", "MKSTREAM")
	}
	mustDo(t, c, "ACL", "SETUSER", "eve", "on", ">sesame", "%W~cards", "%W~{cards}.new", "~{cards}.own", "%W~{cards}.dead", "+@all")
	eve := p.as("eve", "sesame")
	mustDo(t, eve, "XQ.SET", "cards", "GROUP", "spy", "ACKWAIT", "1000")
	mustDo(t, eve, append([]any{"XQ.SET", "{cards}.own"}, policy...)...)
	dump := mustDo(t, eve, "DUMP", "{cards}.own")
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
		if got := codeOf(eve, args...); got != "NOPERM" {
			t.Errorf("%v: %q", args[0], got)
		}
	}
	mustDo(t, c, "ACL", "SETUSER", "eve", "%R~cards")
	mustDo(t, eve, attempts[0]...)
}
