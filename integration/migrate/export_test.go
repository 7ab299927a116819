package migrate

import (
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/internal/testing/goredis"
	"github.com/millrace-io/millrace/internal/testing/redistest"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// A Redis that loads an exported file gives the same replies as the node.
func TestExportToARedis(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; it sends its commands one at a time")
	t.Parallel()
	baseDir := t.TempDir()
	p := node.NewServer(t, filepath.Join(baseDir, "d"))
	c := goredis.Patient(&redis.Options{Addr: p.Addr, Protocol: 2, PoolSize: 1})
	defer c.Close()
	growAtRandom(t, c, c, rand.New(rand.NewPCG(node.StartSeed(t), 0)))
	fillRedis(t, c)
	node.MustDo(t, c, "ZADD", "zset", "0.5", "m") // 7.0 writes 0.1 with 17 digits
	node.MustDo(t, c, "XADD", "released", "1-1", "f", "v")
	node.MustDo(t, c, "XGROUP", "CREATE", "released", "g", "0")
	node.MustDo(t, c, "XREADGROUP", "GROUP", "g", "w", "STREAMS", "released", ">")
	node.MustDo(t, c, "XNACK", "released", "g", "FAIL", "IDS", "1", "1-1")
	node.MustDo(t, c, "XQ.SCHEDULE", "released", "later", "IN", "3600000", "*", "f", "v")
	node.MustDo(t, c, "HEXPIRE", "hash", "3600", "FIELDS", "1", "f")

	file := filepath.Join(baseDir, "dump.rdb")
	out, err := node.RunProgram(t, "export", "--addr", p.Addr, "--to", file, "--leave-out")
	for _, want := range []string{"1 function libraries", "field expiration times: 1", "scheduled entries: 1", `assigned to consumer "released": 1`, "users: 1"} {
		if err != nil || !strings.Contains(out, want) {
			t.Errorf("%q is missing: %v\n%s", want, err, out)
		}
	}
	old := goredis.Patient(&redis.Options{Addr: redistest.Start(t, "--dir", baseDir), Protocol: 2, PoolSize: 1})
	defer old.Close()
	sameAnswers(t, old, c, "DBSIZE", "GET number", "XRANGE s - +", "XLEN s", "XINFO GROUPS s", "XPENDING s g0", "XPENDING s g1", "XREADGROUP GROUP g1 c1 STREAMS s 0")
	if got := node.MustDo(t, old, "XPENDING", "released", "g", "-", "+", "9").([]any)[0].([]any); got[1] != "released" || got[3] != int64(1) {
		t.Errorf("the released entry is pending as %v", got)
	}

	// Repeat with an export from a backup, and check the error cases.
	saved := filepath.Join(baseDir, "b")
	if out, err := node.RunProgram(t, "backup", "--addr", p.Addr, "--to", saved); err != nil {
		t.Fatal(err, out)
	}
	again := filepath.Join(baseDir, "again.rdb")
	if out, err := node.RunProgram(t, "export", "--from", saved, "--to", again, "--for", "7.4", "--match", "h*"); err != nil || !strings.Contains(out, "again.rdb: 1 keys") || strings.Contains(out, "field expiration") {
		t.Errorf("%v: %s", err, out)
	}
	for _, row := range []struct{ args, want string }{
		{"--from " + saved + " --to " + again, "already exists"},
		{"--from " + saved + " --to " + baseDir, "--to is a directory"},
		{"--from " + saved, "--to is required"},
		{"--from " + saved + " --to " + file + "2 --for 4.0", "--for 4.0 is not supported"},
		{"--from " + file + " --to " + file + "2", "not a Millrace backup"},
	} {
		if out, err := node.RunProgram(t, append([]string{"export"}, strings.Fields(row.args)...)...); err == nil || !strings.Contains(out, row.want) {
			t.Errorf("%s: %v: %s", row.args, err, out)
		}
	}
	if _, err := os.Stat(file + "2"); err == nil {
		t.Error("a failed export leaves a file")
	}
}

// mixedNode returns a node with several partitions, and with keys of all kinds.
func mixedNode(t *testing.T) (*node.Server, goredis.Client) {
	p := node.NewServer(t, t.TempDir(), "--partitions", "3")
	c, r := node.PlainClient(t, p.Addr), rand.New(rand.NewPCG(node.StartSeed(t), 0))
	pipe := c.Pipeline()
	for range 3000 {
		pipe.Do(t.Context(), mixedCommand(r)...)
	}
	_, _ = pipe.Exec(t.Context()) // many commands fail because their keys do not exist
	fillRedis(t, c)
	fillLarge(t, c)
	return p, c
}

// redis-cli --rdb receives a file that Redis can load. A Redis that tries to replicate is refused, because it would never receive
// later changes.
func TestRedisCLIGetsAFile(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; it sends many megabytes")
	t.Parallel()
	cli := suite.Tool(t, "redis-cli")
	p, c := mixedNode(t)
	host, port, _ := net.SplitHostPort(p.Addr)
	load := func(flag string) goredis.Client {
		dir := t.TempDir()
		if out, err := exec.Command(cli, "-h", host, "-p", port, flag, filepath.Join(dir, "dump.rdb")).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		return node.PlainClient(t, redistest.Start(t, "--dir", dir))
	}
	sameData(t, load("--rdb"), c)
	if want := "hashes that lose their field expiration times"; !strings.Contains(p.Log(), want) {
		t.Errorf("the log lacks %q:\n%s", want, p.Log())
	}
	if old := load("--functions-rdb"); node.MustDo(t, old, "FCALL", "one", 0) != int64(1) || old.DBSize(t.Context()).Val() != 0 {
		t.Error("the file should have the function, and no key")
	}

	replica := node.PlainClient(t, redistest.Start(t, "--replicaof", host, port))
	waittest.Until(t, "SYNC is refused", func() bool {
		return regexp.MustCompile(`cmdstat_sync:.*failed_calls=1`).MatchString(c.Info(t.Context(), "commandstats").Val())
	})
	if n := replica.DBSize(t.Context()).Val(); n != 0 {
		t.Errorf("a replica has got %d keys", n)
	}
}

// A client that disconnects in the middle of a transfer frees its slot for other backups.
func TestFileForARedisEndsWithItsClient(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; it sends many megabytes")
	t.Parallel()
	p, _ := mixedNode(t)
	for range 4 { // more than the limit on concurrent transfers
		waittest.Until(t, "a file begins", func() bool {
			conn, err := net.Dial("tcp", p.Addr)
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			fmt.Fprint(conn, "REPLCONF rdb-only 1\r\nSYNC\r\n")
			begin := make([]byte, len("+OK\r\n$EOF:"))
			_, _ = io.ReadFull(conn, begin)
			return string(begin) == "+OK\r\n$EOF:"
		})
	}
}

// The JSON Lines export contains everything that a node holds, with bytes encoded as in the API.
func TestExportAsLines(t *testing.T) {
	t.Parallel()
	p := node.NewServer(t, t.TempDir())
	c := node.PlainClient(t, p.Addr)
	for _, line := range []string{
		"SET text <\"ü\"> PXAT 4102444800000", "SET \xff \xfe", "RPUSH list a b", "HSET hash f v g w", "HPEXPIREAT hash 4102444800000 FIELDS 1 f", "SADD set m",
		"ZADD zset -inf low 0.1 m", "XADD jobs 1-1 task mail", "XADD jobs 2-1 f 1 f 2", "XGROUP CREATE jobs crew 0", "XCLAIM jobs crew w1 0 1-1 FORCE TIME 5 RETRYCOUNT 2",
		"XQ.SCHEDULE jobs later AT 4102444800000 * task bill", "XQ.SET jobs GROUP crew ACKWAIT 3600000",
	} {
		node.MustDo(t, c, redisconn.Args(strings.Split(line, " "))...)
	}
	file := filepath.Join(t.TempDir(), "all.jsonl")
	if out, err := node.RunProgram(t, "export", "--addr", p.Addr, "--to", file); err != nil || !strings.Contains(out, ": 7 keys") || strings.Contains(out, "Omitted") {
		t.Fatalf("%v: %s", err, out)
	}
	got, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	want, err := os.ReadFile("testdata/export.jsonl")
	unmarked := strings.NewReplacer(" \t}", "}", "\t }", "}").Replace(string(got))
	before, after, hasSettings := strings.Cut(unmarked, `, "settings": ["ACKWAIT", "3600000"]`) // new in 0.5.0
	if err != nil || !hasSettings || before+after != string(want) {
		t.Errorf("%v: the file has\n%s", err, got)
	}
	for line := range strings.Lines(string(got)) {
		if !json.Valid([]byte(line)) {
			t.Errorf("this is not JSON: %s", line)
		}
	}
}

// A hash field that has expired since the backup must not be exported as a field without a TTL.
func TestExportLeavesOutFieldsThatAreOver(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	p := node.NewServer(t, t.TempDir())
	c, saved := node.PlainClient(t, p.Addr), filepath.Join(dir, "b")
	node.MustDo(t, c, "HSET", "some", "stays", "v")
	node.MustDo(t, c, "HSETEX", "some", "PX", 1500, "FIELDS", 1, "goes", "v")
	node.MustDo(t, c, "HSETEX", "all", "PX", 1500, "FIELDS", 1, "goes", "v")
	if out, err := node.RunProgram(t, "backup", "--addr", p.Addr, "--to", saved); err != nil {
		t.Fatal(err, out)
	}
	waittest.Until(t, "the fields are over", func() bool { return c.Exists(t.Context(), "all").Val() == 0 })
	if out, err := node.RunProgram(t, "export", "--from", saved, "--to", filepath.Join(dir, "dump.rdb")); err != nil || !strings.Contains(out, ": 1 keys") {
		t.Fatalf("%v: %s", err, out)
	}
	sameData(t, node.PlainClient(t, redistest.Start(t, "--dir", dir)), c)
}
