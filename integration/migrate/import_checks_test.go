package migrate

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/internal/testing/ports"
	"github.com/millrace-io/millrace/internal/testing/redistest"
	"github.com/millrace-io/millrace/internal/testing/suite"
)

// The dry run fails whenever the real run would, with the same reason, and neither writes anything.
func TestDryRunAndImportRejectTheSame(t *testing.T) {
	suite.Heavy(t, suite.Gate, "starts a Redis and a node for each case; package redisimport tests the checks")
	t.Parallel()
	for _, row := range []struct {
		name, redis, node, script, reason string
		ways                              string // l: live, r: dump.rdb, a: AOF
	}{
		{"a replica", "--replicaof 127.0.0.1 %", "", "", "the server is a replica", "l"},
		{"no CONFIG", "--rename-command CONFIG hidden", "", "", "needs CONFIG", "l"},
		{"no DUMP", "--rename-command DUMP hidden", "", "", "needs DUMP", "l"},
		{"no right to XINFO", "--user default on nopass ~* +@all -xinfo", "", "", "needs XINFO", "l"},
		{"database 40", "--databases 64", "", "redis.call('select', 40) redis.call('set', 'k', 'v')", "--databases 41", "lra"},
		{"beyond maxmemory", "", "--maxmemory 64mb", "for i = 1, 70 do redis.call('rpush', 'big', string.rep('x', 1e6)) end", "raise maxmemory", "lr"},
		{"a reserved deadline", "", "", "redis.call('set', 'k', 'v', 'pxat', '3141592653589793300')", "reserved by the import", "la"},
		{"SORT BY", "", "--partitions 2", "redis.call('rpush', 'l', 1) redis.call('sort', 'l', 'by', 'w*', 'store', 'out')", "unsupported data", "a"},
	} {
		t.Run(row.name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			args := strings.Fields(strings.ReplaceAll(row.redis, "%", node.PortOf(ports.Reserve(t))))
			if strings.Contains(row.ways, "a") {
				args = append(args, "--appendonly", "yes", "--appendfsync", "always")
			}
			addr := redistest.Start(t, append(args, "--dir", dir, "--repl-diskless-sync-delay", "0")...)
			old, p := node.PlainClient(t, addr), node.NewServer(t, t.TempDir(), strings.Fields(row.node)...)
			node.MustDo(t, old, "EVAL", row.script+" return 1", 0)
			node.MustDo(t, old, "SAVE")
			for _, way := range row.ways {
				from := map[rune]string{'l': addr, 'r': filepath.Join(dir, "dump.rdb"), 'a': dir}[way]
				for _, flag := range []string{"--dry-run", "--dry-run=false"} {
					if out, err := node.RunProgram(t, "import", "--from", from, "--addr", p.Addr, flag); err == nil || !strings.Contains(out, row.reason) ||
						strings.Contains(out, "Migration complete") || strings.Contains(out, "All data can be imported") {
						t.Errorf("%c %s: %v: %s", way, flag, err, out)
					}
				}
			}
			if keys := p.Client().Info(t.Context(), "keyspace").Val(); strings.Contains(keys, "keys=") {
				t.Errorf("the node has keys: %s", keys)
			}
		})
	}
}

// A backup of a node with more databases must not put their keys into database 0.
func TestImportOfABackupChecksDatabases(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further case of import; TestImportFromARedis covers RDB files")
	t.Parallel()
	source, target := node.NewServer(t, t.TempDir(), "--databases", "64"), node.NewServer(t, t.TempDir())
	node.MustDo(t, source.Client(), "SET", "a", "of database 0")
	node.MustDo(t, databaseClient(t, source.Addr, 40), "SET", "k", "of database 40")
	node.MustDo(t, target.Client(), "SET", "k", "own")
	file := filepath.Join(t.TempDir(), "backup")
	if out, err := node.RunProgram(t, "backup", "--addr", source.Addr, "--to", file); err != nil {
		t.Fatal(err, out)
	}
	node.Prints(t, "select database 40", "import", "--from", file, "--addr", target.Addr, "--replace")
	if got := fmt.Sprint(node.MustDo(t, target.Client(), "MGET", "k", "a")); got != "[own <nil>]" {
		t.Errorf("the node has %s", got)
	}
}

func TestImportOfAnEmptyDump(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	node.MustDo(t, node.PlainClient(t, redistest.Start(t, "--dir", dir)), "SAVE")
	if out, err := node.RunProgram(t, "import", "--from", dir, "--addr", node.NewServer(t, t.TempDir()).Addr); err != nil || !strings.Contains(out, "0 of 0 keys") {
		t.Errorf("%v: %s", err, out)
	}
}

func writeAOF(t *testing.T, lines ...string) string {
	var aof strings.Builder
	for _, line := range lines {
		words := strings.Fields(line)
		fmt.Fprintf(&aof, "*%d\r\n", len(words))
		for _, word := range words {
			fmt.Fprintf(&aof, "$%d\r\n%s\r\n", len(word), word)
		}
	}
	file := filepath.Join(t.TempDir(), "appendonly.aof")
	if err := os.WriteFile(file, []byte(aof.String()), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

// Uses the forms that Redis 8 and Valkey 9 write. The field's first expiry time is long past, but was extended before it was reached.
func TestImportOfAnAOFOfRedis8(t *testing.T) {
	t.Parallel()
	p := node.NewServer(t, t.TempDir())
	file := writeAOF(t, "HSETEX h PXAT 1000 FIELDS 2 kept 1 gone 2", "HPEXPIREAT h 4100000000000 GT FIELDS 1 kept",
		"HSETEX v PXAT 3000000000000 FIELDS 2 a 1 b 2",
		"HPEXPIREAT v 5000000000000 FIELDS 1 a", "HPEXPIREAT v 3500000000000 GT FIELDS 2 a b", "XADD s IDMP p i 4100000000000-1 f v", "XADD s MAXLEN = 5 LIMIT 100 4100000000000-2 f w")
	if out, err := node.RunProgram(t, "import", "--from", file, "--addr", p.Addr); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	for line, want := range map[string]string{
		"HPEXPIRETIME v FIELDS 2 a b":       "[5000000000000 3500000000000]",
		"HPEXPIRETIME h FIELDS 2 kept gone": "[4100000000000 -2]",
		"XADD s IDMP p i * f v":             "4100000000000-1",
		"XLEN s":                            "2",
	} {
		if got := fmt.Sprint(node.MustDo(t, p.Client(), redisconn.Args(strings.Fields(line))...)); got != want {
			t.Errorf("%s: got %s, want %s", line, got, want)
		}
	}
}

func TestFailedImportEmptiesTheNode(t *testing.T) {
	t.Parallel()
	p := node.NewServer(t, t.TempDir())
	file := writeAOF(t, "SET k v PXAT 3900000000000", "LPUSH k x")
	node.Prints(t, "the node is empty again", "import", "--from", file, "--addr", p.Addr)
	if keys := p.Client().DBSize(t.Context()).Val(); keys != 0 {
		t.Errorf("the node has %d keys", keys)
	}
}

func TestImportOfAnIncompleteAOF(t *testing.T) {
	t.Parallel()
	dir := filepath.Dir(writeAOF(t, "SET a 1"))
	for name, text := range map[string]string{"incr.aof": "*3\r\n$3\r\nSET", "a.manifest": "file appendonly.aof seq 1 type b\nfile incr.aof seq 1 type i\n"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	node.Prints(t, "is one of the 2 files of a multi-part AOF", "import", "--from", filepath.Join(dir, "incr.aof"), "--dry-run")
	node.Prints(t, "the last command, which is truncated", "import", "--from", filepath.Join(dir, "a.manifest"), "--addr", node.NewServer(t, t.TempDir()).Addr)
}

func TestImportWarnsOfAStaleAOF(t *testing.T) {
	t.Parallel()
	dir := filepath.Dir(writeAOF(t, "SET k old"))
	if out, err := node.RunProgram(t, "import", "--from", dir, "--dry-run"); err != nil || strings.Contains(out, "Warning") {
		t.Errorf("%v: %s", err, out)
	}
	node.MustDo(t, node.PlainClient(t, redistest.Start(t, "--dir", dir)), "SAVE")
	node.Prints(t, "dump.rdb is newer than the AOF", "import", "--from", dir, "--dry-run")
}

// Values that are small in the file but large in memory are written in pieces.
func TestImportOfCompressedValues(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further case of import; TestImportFromARedis covers RDB files")
	t.Parallel()
	dir := t.TempDir()
	old, p := node.PlainClient(t, redistest.Start(t, "--dir", dir)), node.NewServer(t, t.TempDir(), "--proto-max-bulk-len", "8mb")
	node.MustDo(t, old, "EVAL", `
		local filler = string.rep('x', 100000)
		for i = 1, 50 do
			redis.call('rpush', 'list', filler)
			redis.call('hset', 'hash', i, filler)
			redis.call('append', 'string', filler)
			redis.call('xadd', 'stream', i, filler, i)
		end
		return redis.call('expire', 'hash', 3600)`, 0)
	node.MustDo(t, old, "SAVE")
	node.Prints(t, "4 of 4 keys", "import", "--from", dir, "--addr", p.Addr)
	if calls := p.Client().Info(t.Context(), "commandstats").Val(); !strings.Contains(calls, "cmdstat_renamenx:calls=4,") || strings.Contains(calls, "cmdstat_xadd:") {
		t.Errorf("not all values came in pieces: %s", calls)
	}
	sameData(t, old, node.PlainClient(t, p.Addr))
	if out, err := node.RunProgram(t, "import", "--from", dir, "--addr", p.Addr, "--dry-run"); err == nil || !strings.Contains(out, "4 of the keys, such as") {
		t.Errorf("a dry run for a node that has the keys: %v: %s", err, out)
	}
}

func TestImportOfExportedLines(t *testing.T) {
	t.Parallel()
	source, target := node.NewServer(t, t.TempDir()), node.NewServer(t, t.TempDir())
	for _, line := range []string{"SET text v EX 7200", "RPUSH list a b", "XADD jobs 1-1 f v", "XQ.SCHEDULE jobs later IN 3600000 * task bill",
		"XQ.SCHEDULE jobs yearly CRON @yearly TZ Europe/Berlin FROM 4102444800000 * task close"} {
		node.MustDo(t, source.Client(), redisconn.Args(strings.Fields(line))...)
	}
	file := filepath.Join(t.TempDir(), "all.jsonl")
	if out, err := node.RunProgram(t, "export", "--addr", source.Addr, "--to", file); err != nil {
		t.Fatal(err, out)
	}
	node.Prints(t, "3 of 3 keys", "import", "--from", file, "--addr", target.Addr)
	sameData(t, node.PlainClient(t, source.Addr), node.PlainClient(t, target.Addr))
	if want, got := node.MustDo(t, source.Client(), "XQ.SCHEDULED", "jobs", "-", "+", "WITHCRON"), node.MustDo(t, target.Client(), "XQ.SCHEDULED", "jobs", "-", "+", "WITHCRON"); fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("scheduled entries: got %v, want %v", got, want)
	}
}
