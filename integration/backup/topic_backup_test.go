package backup

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/internal/testing/goredis"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/redistest"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// fillOrders creates the topic orders, with 60 entries in three of its four shards, most of them cold. The group billing has read 40,
// of which 2 are pending. The group audit has read and acknowledged 5, out of order. It returns the entries.
func fillOrders(t *testing.T, c goredis.Client) []redis.XMessage {
	do := func(line string) { node.MustDo(t, c, redisconn.Args(strings.Fields(line))...) }
	add := func(from, to int) {
		for n := from; n < to; n++ {
			do(fmt.Sprintf("XADD orders IDMP shop %d * k %d n %d", n, n%3, n))
		}
	}
	do("CONFIG SET stream-node-max-entries 5")
	do("XQ.TOPIC orders SHARDS 4 KEY k")
	do("XCFGSET orders IDMP-DURATION 3600")
	do("XGROUP CREATE orders billing 0")
	do("XGROUP CREATE orders audit 0")
	add(0, 40)
	do("XREADGROUP GROUP billing ann STREAMS orders >")
	read := ordersOf(t, c)
	for _, e := range read[2:] {
		do("XACK orders billing " + e.ID)
	}
	do("XNACK orders billing FAIL IDS 1 " + read[1].ID)
	add(40, 60)
	do("XREADGROUP GROUP audit bob COUNT 5 NOACK STREAMS orders >")
	do("XQ.SET orders GROUP billing ACKWAIT 3600000 DEADLETTER 5 dead MAXINFLIGHT 100 PERSHARD")
	do("XQ.SET orders MAXLEN 1000")
	do("XQ.PAUSE orders billing")
	do("XQ.SCHEDULE orders later IN 3600000 * k 0")
	do("XQ.SCHEDULE orders later IN 3600000 * k 1")
	do("XQ.SCHEDULE orders yearly CRON @yearly TZ Europe/Berlin FROM 4102444800000 * k 1")
	do("XADD dead * k 1")
	do("DEBUG PACK")
	return ordersOf(t, c)
}

func ordersOf(t *testing.T, c goredis.Client) []redis.XMessage {
	return must.Get(c.XRange(t.Context(), "orders", "-", "+").Result())(t)
}

// unaudited reads the rest of the group audit, and returns the numbers of the entries.
func unaudited(t *testing.T, c goredis.Client) map[any]bool {
	numbers := map[any]bool{}
	args := &redis.XReadGroupArgs{Group: "audit", Consumer: "bob", Streams: []string{"orders", ">"}, Block: -1, NoAck: true}
	for _, e := range must.Get(c.XReadGroup(t.Context(), args).Result())(t)[0].Messages {
		numbers[e.Values["n"]] = true
	}
	return numbers
}

func sameReplies(t *testing.T, c, source goredis.Client, lines ...string) {
	t.Helper()
	for _, line := range lines {
		args := redisconn.Args(strings.Fields(line))
		if have, want := fmt.Sprint(node.MustDo(t, c, args...)), fmt.Sprint(node.MustDo(t, source, args...)); have != want {
			t.Errorf("%s: %s, want %s", line, have, want)
		}
	}
}

func mentions(t *testing.T, output any, all ...string) {
	t.Helper()
	text := fmt.Sprint(output)
	for _, want := range all {
		if !strings.Contains(text, want) || strings.Contains(text, "shard{") {
			t.Errorf("want %q, and no key of a shard, in\n%s", want, text)
		}
	}
}

func TestToolsTreatATopicAsOneKey(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; it sends its commands one at a time")
	t.Parallel()
	dir := t.TempDir()
	in := func(name string) string { return filepath.Join(dir, name) }
	p := node.NewServer(t, in("data"), "--partitions", "3", "--enable-debug-command", "local")
	source := node.PlainClient(t, p.Addr)
	fillOrders(t, source)
	node.Prints(t, in("backup"), "backup", "--addr", p.Addr, "--to", in("backup"))
	owed := unaudited(t, source)

	losesNothing := func(t *testing.T, c goredis.Client) (repeated int) {
		t.Helper()
		if billing := must.Get(c.XInfoGroups(t.Context(), "orders").Result())(t)[1]; billing.Pending != 2 || billing.Lag != 20 {
			t.Errorf("the group is %+v", billing)
		}
		delivered := unaudited(t, c)
		for n := range owed {
			if !delivered[n] {
				t.Errorf("the group audit has lost entry %v", n)
			}
		}
		return len(delivered) - len(owed)
	}
	isCopy := func(t *testing.T, addr string) (repeated int) {
		t.Helper()
		c := node.PlainClient(t, addr)
		sameReplies(t, c, source, "XRANGE orders - +", "DBSIZE")
		return losesNothing(t, c)
	}
	t.Run("restore", func(t *testing.T) {
		mentions(t, node.Prints(t, "", "check", in("backup")), "keys        2\n", "2, with 61 entries", "pending     2\n")
		for _, n := range []string{"3", "2"} {
			out := node.Prints(t, "2, with 61 entries", "restore", in("backup"), "--dir", in(n), "--partitions", n)
			mentions(t, out, "(partitions: "+n+")")
			restored := node.NewServer(t, in(n))
			if n := isCopy(t, restored.Addr); n != 0 {
				t.Errorf("%d entries were delivered again", n)
			}
			restored.MustStop()
		}
	})
	t.Run("recover", func(t *testing.T) {
		node.Prints(t, "2, with 61 entries", "restore", in("backup"), "--dir", in("old"))
		node.NewServer(t, in("old")).MustStop()
		node.Prints(t, ": 2 keys", "recover", "--dir", in("old"), "--to", in("recovered"))
		isCopy(t, node.NewServer(t, in("recovered")).Addr)
		if err := os.RemoveAll(in("old/packs")); err != nil {
			t.Fatal(err)
		}
		mentions(t, node.Prints(t, "missing", "check", "--dir", in("old")), `of stream "orders"`)
		mentions(t, node.Prints(t, "lost: ", "recover", "--dir", in("old"), "--to", in("salvaged")), `of stream "orders"`)
	})
	t.Run("rdb", func(t *testing.T) {
		out := node.Prints(t, ": 2 keys", "export", "--from", in("backup"), "--to", in("dump.rdb"), "--leave-out")
		mentions(t, out, "become plain streams: 2", "XQ.SET settings: 1", "scheduled entries: 3", "which resume: 1",
			`group "billing" of "orders" in database 0`)
		if n := isCopy(t, redistest.Start(t, "--dir", dir)); n > 0 {
			mentions(t, out, fmt.Sprintf("deliver again: %d\n", n))
		}
		sent := t.TempDir()
		node.RedisTool(t, p, "", "redis-cli", "--rdb", filepath.Join(sent, "dump.rdb"))
		sameReplies(t, node.PlainClient(t, redistest.Start(t, "--dir", sent)), source, "XRANGE orders - +", "DBSIZE")
	})
	t.Run("import", func(t *testing.T) {
		target := node.NewServer(t, t.TempDir(), "--partitions", "2")
		c := node.PlainClient(t, target.Addr)
		imports := func(want, file string, args ...string) {
			t.Helper()
			node.Prints(t, want, append([]string{"import", "--from", in(file), "--addr", target.Addr}, args...)...)
		}
		node.Prints(t, "share their name: 1", "export", "--from", in("backup"), "--to", in("all.jsonl"))
		imports("Imported 2 of 2", "all.jsonl")
		isCopy(t, target.Addr)

		imports("no key matches", "backup", "--match", "*shard*")
		imports("already exist", "backup")
		imports("Imported 2 of 2", "backup", "--replace")
		node.MustDo(t, c, "DEL", "orders")
		imports("Imported 1 of 1", "backup", "--match", "orders")
		imports("already exist", "all.jsonl")
		imports(`"orders" is a topic on the node`, "all.jsonl", "--replace", "--match", "orders")
		node.MustDo(t, c, "XADD", "orders", "IDMP", "shop", 7, "*", "k", 1, "n", "duplicate")
		if n := isCopy(t, target.Addr); n != 0 {
			t.Errorf("%d entries were delivered again", n)
		}
		imports("Imported 2 of 2", "backup", "--replace")
		node.MustDo(t, c, "DEL", "dead")
		imports("Imported 1 of 1", "backup", "--match", "dead")
		sameReplies(t, c, source, "XPENDING orders billing", "XRANGE dead - +")
		sameReplies(t, c, source, "XQ.SCHEDULED orders - + WITHCRON", "XLEN dead")
		mentions(t, node.MustDo(t, c, "XQ.INFO", "orders"), "shards 4", "MAXLEN 1000")
		mentions(t, node.MustDo(t, c, "XQ.INFO", "orders", "billing"), "DEADLETTER 5 dead", "MAXINFLIGHT 100")
		if reply, err := c.Do(t.Context(), "XREADGROUP", "GROUP", "billing", "ann", "STREAMS", "orders", ">").Result(); err != redis.Nil {
			t.Errorf("the paused group delivers %v (%v)", reply, err)
		}
	})
}

// The imported group has one position, before the first undelivered entry. A shard that was ahead has pending entries after it.
func TestImportKeepsPendingEntriesAfterTheGroupsPosition(t *testing.T) {
	t.Parallel()
	p := node.NewServer(t, t.TempDir())
	c := node.PlainClient(t, p.Addr)
	node.MustDo(t, c, "XQ.TOPIC", "orders", "SHARDS", 4, "KEY", "k")
	node.MustDo(t, c, "XGROUP", "CREATE", "orders", "billing", 0)
	for n := range 3 {
		node.MustDo(t, c, "XADD", "orders", "*", "k", 0, "n", n)
	}
	orders := ordersOf(t, c) // FORCE gives that state whichever shard XREADGROUP would choose
	node.MustDo(t, c, "XCLAIM", "orders", "billing", "ann", 0, orders[1].ID, "RETRYCOUNT", 3, "FORCE", "JUSTID")
	node.MustDo(t, c, "XNACK", "orders", "billing", "FAIL", "IDS", 1, orders[2].ID, "RETRYCOUNT", 4, "FORCE")
	node.MustDo(t, c, "XGROUP", "CREATE", "orders", "queue", 0)
	node.MustDo(t, c, "XQ.SET", "orders", "GROUP", "queue", "ACKWAIT", 60000)
	node.MustDo(t, c, "XREADGROUP", "GROUP", "queue", "ann", "STREAMS", "orders", ">")
	node.MustDo(t, c, "XNACK", "orders", "queue", "FATAL", "IDS", 1, orders[0].ID)
	file := filepath.Join(t.TempDir(), "backup")
	node.Prints(t, file, "backup", "--addr", p.Addr, "--to", file)
	node.MustDo(t, c, "DEL", "orders")
	node.Prints(t, "Imported 1 of 1", "import", "--from", file, "--addr", p.Addr)

	mentions(t, node.MustDo(t, c, "XQ.INFO", "orders", "queue"), "parked 1")
	pending := must.Get(c.XPendingExt(t.Context(), &redis.XPendingExtArgs{Stream: "orders", Group: "billing", Start: "-", End: "+", Count: 10}).Result())(t)
	for i := range pending {
		pending[i].Idle = 0
	}
	orders = ordersOf(t, c)
	want := []redis.XPendingExt{{ID: orders[1].ID, Consumer: "ann", RetryCount: 3}, {ID: orders[2].ID, RetryCount: 4}}
	if !slices.Equal(pending, want) {
		t.Errorf("the pending entries are %+v, want %+v", pending, want)
	}
}

func TestImportContinuesIfADeadLetterNameIsTaken(t *testing.T) {
	t.Parallel()
	p := node.NewServer(t, t.TempDir())
	c := node.PlainClient(t, p.Addr)
	for _, name := range []string{"a", "b", "c"} {
		node.MustDo(t, c, "XQ.TOPIC", name, "SHARDS", 2)
		node.MustDo(t, c, "XGROUP", "CREATE", name, "g", 0)
		node.MustDo(t, c, "XQ.SET", name, "GROUP", "g", "ACKWAIT", 1000, "DEADLETTER", 1, name+".dead")
	}
	file := filepath.Join(t.TempDir(), "backup")
	node.Prints(t, file, "backup", "--addr", p.Addr, "--to", file)
	target := node.NewServer(t, t.TempDir())
	node.MustDo(t, node.PlainClient(t, target.Addr), "SET", "b.dead", "taken")
	out, err := node.RunProgram(t, "import", "--from", file, "--addr", target.Addr, "--match", "?")
	if err == nil || !strings.Contains(out, `of topic "b" was imported paused`) {
		t.Errorf("%v: %s", err, out)
	}
	for name, want := range map[string]string{"a": "a.dead", "b": "blocked-by pause", "c": "c.dead"} {
		mentions(t, node.MustDo(t, node.PlainClient(t, target.Addr), "XQ.INFO", name, "g"), want)
	}
}

func TestDeletedTopicIsRestoredFromTheArchive(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; it sends its commands one at a time")
	t.Parallel()
	location, dir := t.TempDir(), filepath.Join(t.TempDir(), "restored")
	c := node.NewServer(t, t.TempDir(), "--backup-to", location, "--backup-log", "yes", "--partitions", "3", "--enable-debug-command", "local").Client()
	waittest.Until(t, "a backup", func() bool { return node.InfoField(t, c, "persistence", "backup_last_file") != "" })
	orders := fillOrders(t, c)
	node.MustDo(t, c, "SET", "before", "1")
	awaitArchived(t, c, "SET before", location, "--match", "before") // ensures a recovery point before the deletion
	node.MustDo(t, c, "DEL", "orders")
	out := strings.TrimSpace(awaitArchived(t, c, "topic.delete orders", location, "--match", "orders"))
	mentions(t, out, "XADD orders")
	position := strings.Fields(out[strings.LastIndex(out, "\n"):])[0]
	node.Prints(t, "2, with 61 entries", "restore", location, "--before", position, "--dir", dir)
	if restored := ordersOf(t, node.NewServer(t, dir).Client()); fmt.Sprint(restored) != fmt.Sprint(orders) {
		t.Errorf("the topic has %v, want %v", restored, orders)
	}
}
