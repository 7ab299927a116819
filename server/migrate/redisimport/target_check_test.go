package redisimport_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/resptest"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/server/migrate/redisimport"
)

// target is a node whose keys are saved, changed, and then imported again.
type target struct {
	*testing.T
	addr, dir string
	conn      *redisconn.Conn
}

func newTarget(t *testing.T, args ...string) *target {
	addr := node.Standalone(t, args...)
	conn, err := redisimport.Dial(addr)
	must.OK(t, err)
	t.Cleanup(func() { conn.Close() })
	n := &target{t, addr, t.TempDir(), conn}
	must.OK(t, os.WriteFile(filepath.Join(n.dir, "password"), []byte("x"), 0o600))
	n.do("SET plain saved; XQ.TOPIC jobs SHARDS 2; XADD jobs * f saved; XGROUP CREATE jobs g 0; XQ.SET jobs GROUP g ACKWAIT 1000 DEADLETTER 3 dead")
	return n
}

// do runs commands that are separated by semicolons, and returns their replies.
func (n *target) do(lines string) (replies string) {
	n.Helper()
	for line := range strings.SplitSeq(lines, ";") {
		var args []any
		for _, word := range strings.Fields(line) {
			args = append(args, word)
		}
		reply, err := n.conn.Do(n.Context(), args...).Result()
		must.OK(n, err)
		replies += fmt.Sprintln(reply)
	}
	return replies
}

func (n *target) run(line string) error {
	_, err := n.output(line)
	return err
}

func (n *target) output(line string) (string, error) {
	cmd := exec.CommandContext(n.Context(), node.Program(n), append(strings.Fields(line), "--addr", n.addr)...)
	cmd.Dir = n.dir
	out, err := cmd.CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("%w: %s", err, out)
	}
	return string(out), nil
}

// replace imports as a user who has all permissions except as the rules state.
func (n *target) replace(from, rules string) error {
	n.do("ACL SETUSER ann reset on >x ~* +@all " + rules)
	return n.run("import --replace --user ann --password-file password --from " + from)
}

func (n *target) state() string {
	keys := n.conn.Client.Keys(n.Context(), "*").Val()
	slices.Sort(keys)
	return fmt.Sprint(keys, n.do("GET plain; XLEN dead; XRANGE jobs - +"))
}

// rejects checks that an import fails for a reason, and changes nothing.
func (n *target) rejects(from, rules, reason string) {
	n.Helper()
	n.do("SET plain live; XADD jobs * f live")
	before := n.state()
	if err := n.replace(from, rules); err == nil || !strings.Contains(err.Error(), reason) {
		n.Errorf("%s with %q: %v, want %s", from, rules, err, reason)
	}
	if after := n.state(); after != before {
		n.Errorf("%s with %q has changed\n%.300s\nto\n%.300s", from, rules, before, after)
	}
}

func TestRejectedReplaceChangesNothing(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "starts the program for each case")
	n := newTarget(t)
	saved := n.state()
	must.OK(t, n.run("backup --fast --to backup"))
	must.OK(t, n.run("export --from backup --to dump.rdb"))
	for _, rules := range []string{"-xadd", "-del", "-restore", "-xq.topic", "-xq.set", "-xcfgset", "-xrevrange"} {
		n.rejects("backup", rules, "NOPERM")
	}
	n.rejects("backup --match jobs", "resetkeys ~jobs*", "NOPERM") // for the dead-letter topic
	n.rejects("dump.rdb", "resetkeys ~plain", "NOPERM")
	n.rejects("dump.rdb", "", "is a topic on the node")
	n.do("DEL jobs dead; XQ.TOPIC jobs SHARDS 4; XGROUP CREATE jobs g 0; XQ.SET jobs GROUP g ACKWAIT 1000 DEADLETTER 3 dead; XADD dead * f live")
	n.rejects("backup --match dead", "", "receives the dead letters")
	must.OK(t, n.replace("backup", "-@all +@stream +@keyspace"))
	if got := n.state(); got != saved {
		t.Errorf("imported %s, want %s", got, saved)
	}
}

func TestTopicImportNeedsThePermissionsThatKeepItsIDs(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "starts the program for each case")
	n := newTarget(t)
	n.do("XQ.TOPIC a{b SHARDS 2; XADD a{b * f v")
	saved := n.state()
	must.OK(t, n.run("backup --fast --to backup"))
	n.rejects("backup --match [jd]*", "resetkeys ~jobs ~dead ~dead.*", `"~*jobs.importing-*"`)
	n.rejects("backup --match a*", "resetkeys ~a*", `"~*a{b.importing-*"`) // each shard has a prefix
	for _, command := range []string{"xq.restore", "xsetid", "pexpire"} {
		n.rejects("backup", "-"+command, "+"+command)
	}
	must.OK(t, n.replace("backup", "resetkeys ~plain ~jobs ~dead ~a{b ~*jobs.importing-* ~*dead.importing-* ~*a{b.importing-*"))
	if got := n.state(); got != saved {
		t.Errorf("imported %s, want %s", got, saved)
	}
	n.do("FLUSHALL; ACL SETUSER ann -xq.restore")
	if err := n.run("import --user ann --password-file password --from backup"); err == nil || n.do("DBSIZE") != "0\n" {
		t.Errorf("without --replace: %v, and the keys %s", err, n.do("KEYS *"))
	}
}

func TestTopicImportKeepsDelays(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "starts the program for each case")
	n := newTarget(t)
	n.do("XQ.SET jobs GROUP g ACKWAIT 3600000")
	id := n.do("XADD jobs * f delayed")
	n.do("XREADGROUP GROUP g c STREAMS jobs >; XQ.NACK jobs g c FAIL IDS 1 " + id + " DELAY 3600000")
	must.OK(t, n.run("backup --fast --to backup"))
	must.OK(t, n.run("import --replace --from backup"))
	n.do("XADD jobs * f new")
	if read := n.do("XREADGROUP GROUP g c STREAMS jobs >"); strings.Contains(read, "delayed") || !strings.Contains(read, "new") {
		t.Errorf("read %s", read)
	}
}

func TestLinesRestoreSettings(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "starts the program")
	n := newTarget(t)
	n.do(`XQ.SET jobs MAXLEN 5 MAXAGE 9000000; XQ.ALTER jobs GROUP g RATE 3 100 PERSHARD; XQ.PAUSE jobs g 9000000;
		XGROUP CREATE mail g 0 MKSTREAM; XQ.SET mail GROUP g ACKWAIT 500 DEADLETTER 2 {mail}.x ORDERBY k; XQ.PAUSE mail g`)
	must.OK(t, n.run("export --to all.jsonl"))
	n.rejects("all.jsonl --match mail", "-xq.set", "NOPERM")
	n.rejects("all.jsonl --match mail", "-xq.pause", "NOPERM")
	n.rejects("all.jsonl --match mail", "resetkeys ~mail", "{mail}.x")
	n.do("FLUSHALL; XGROUP CREATE mail g 0 MKSTREAM")
	if err := n.run("import --from all.jsonl"); err == nil || strings.Contains(n.do("XQ.INFO mail"), "ACKWAIT") {
		t.Errorf("an existing stream was not kept: %v", err)
	}
	must.OK(t, n.replace("all.jsonl --match mail", ""))
	info := n.do("XQ.INFO jobs; XQ.INFO mail")
	for _, want := range []string{
		"[MAXLEN 10 MAXAGE 9000000]", "[ACKWAIT 1000 DEADLETTER 3 {jobs}.dead RATE 6 100]", "[ACKWAIT 500 DEADLETTER 2 {mail}.x ORDERBY k]",
	} {
		if !strings.Contains(info, want) {
			t.Errorf("%s is missing from %s", want, info)
		}
	}
	if job := n.conn.Do(t.Context(), "XREADGROUP", "GROUP", "g", "c", "STREAMS", "jobs", ">").Val(); job != nil {
		t.Errorf("the paused group has delivered %v", job)
	}
}

func TestLinesRestoreDedup(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "starts the program")
	n := newTarget(t)
	n.do("XQ.SCHEDULE jobs later DEDUP IN 9000000 * f v")
	must.OK(t, n.run("export --to all.jsonl"))
	n.do("FLUSHALL; SET other v") // an empty node is rolled back instead of checked
	old := *n
	old.addr = resptest.Hide(t, n.addr, "DEDUP")
	if err := old.run("import --from all.jsonl"); !strings.Contains(fmt.Sprint(err), "at feature level 9") || n.do("DBSIZE") != "1\n" {
		t.Errorf("a node without DEDUP: %v, and the keys %s", err, n.do("KEYS *"))
	}
	must.OK(t, n.run("import --from all.jsonl"))
	must.OK(t, n.run("export --to again.jsonl"))
	if again := must.Get(os.ReadFile(filepath.Join(n.dir, "again.jsonl")))(t); !strings.Contains(string(again), `"dedup": true`) {
		t.Errorf("imported\n%s", again)
	}
}

func TestLinesRestoreWorkflows(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "starts the program")
	n := newTarget(t)
	n.do("XQ.SCHEDULE flow first AFTER g 0 * f v; XQ.SCHEDULE flow next AFTER g 1 first * f v")
	waittest.Until(t, "the first job is added", func() bool { return n.do("XLEN flow") == "1\n" })
	n.do("XGROUP CREATE flow g 0; XQ.SET flow GROUP g ACKWAIT 60000 HISTORY 60000 DEADLETTER 3 {flow}.dead")
	must.OK(t, n.run("export --to all.jsonl"))
	n.do("FLUSHALL; SET other v") // an empty node is rolled back instead of checked
	old := *n
	old.addr = resptest.Hide(t, n.addr, "AFTER")
	if err := old.run("import --from all.jsonl"); !strings.Contains(fmt.Sprint(err), "at feature level 9") || n.do("DBSIZE") != "1\n" {
		t.Errorf("a node without AFTER: %v, and the keys %s", err, n.do("KEYS *"))
	}
	must.OK(t, n.run("import --from all.jsonl"))
	if got := n.do("XLEN flow; XQ.JOB flow g NAME next"); !strings.HasPrefix(got, "1\n") || !strings.Contains(got, "[[first waiting]]") {
		t.Fatalf("imported %s", got)
	}
	first := n.conn.Client.XRange(t.Context(), "flow", "-", "+").Val()[0].ID
	n.do("XREADGROUP GROUP g c STREAMS flow >; XQ.ACK flow g " + first + " 42")
	waittest.Until(t, "the next job is added", func() bool { return strings.Contains(n.do("XRANGE flow - +"), "after:first 42") })
}

func TestRejectedReplaceOfLargeKeysChangesNothing(t *testing.T) {
	suite.Heavy(t, suite.Gate, "imports 50 MB several times")
	n := newTarget(t, "--proto-max-bulk-len", "1mb", "--stream-memory", "all")
	n.do("XQ.TOPIC large SHARDS 2")
	value := strings.Repeat("x", 500_000)
	for i := range 3 {
		n.do(fmt.Sprintf("RPUSH list %s; HSET hash %d %[1]s; ZADD zset 1 %[2]d%[1]s; XADD stream * f %[1]s", value, i))
	}
	for range 100 {
		n.do("XADD large * f " + value)
	}
	must.OK(t, n.run("backup --fast --to backup"))
	for _, rules := range []string{"-rpush", "-hset", "-zadd", "-rename", "-persist", "-pexpire", "-xsetid"} {
		n.rejects("backup", rules, "NOPERM")
	}
	for rules, reason := range map[string]string{"": "raise maxmemory", "-info -millrace": "OOM"} {
		small := newTarget(t, "--stream-memory", "all")
		// An empty node's memory includes the resident part of its binary, which varies.
		used := must.Get(strconv.Atoi(small.conn.Client.InfoMap(t.Context(), "memory").Item("Memory", "used_memory")))(t)
		small.do(fmt.Sprint("CONFIG SET maxmemory ", used+20<<20))
		small.dir = n.dir
		small.rejects("backup", rules, reason)
	}
	must.OK(t, n.replace("backup", "-acl"))
	if got := n.state(); strings.Contains(got, "importing") {
		t.Errorf("temporary keys remain: %s", got)
	}
}

func TestImportKeepsOrReportsJobRecords(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "starts the program for each case")
	n := newTarget(t, "--proto-max-bulk-len", "1mb")
	n.do("XGROUP CREATE small g 0 MKSTREAM; XGROUP CREATE large g 0 MKSTREAM")
	queries := "PING"
	for _, key := range []string{"jobs", "small", "large"} {
		n.do("XQ.ALTER " + key + " GROUP g ACKWAIT 3600000 HISTORY 3600000")
		for _, report := range []string{"XQ.ACK %s g %s saved", "XQ.TOUCH %s g c IDS 1 %s PROGRESS half", "XQ.ABORT %s %s"} {
			id := n.do("XADD " + key + " * f v")
			n.do(fmt.Sprintf("XCLAIM %s g c 0 %s FORCE; XGROUP SETID %[1]s g $", key, id))
			n.do(fmt.Sprintf(report, key, id))
			queries += "; XQ.JOB " + key + " g " + id
		}
	}
	for range 3 {
		n.do("XADD large * f " + strings.Repeat("x", 500_000))
	}
	want := n.do(queries)
	must.OK(t, n.run("backup --fast --to backup"))
	n.do("FLUSHALL")
	must.OK(t, n.run("import --from backup"))
	if got := n.do(queries); got != want || strings.Count(got, "saved") != 3 {
		t.Errorf("imported\n%s\nwant\n%s", got, want)
	}
	if out, err := n.output("export --from backup --to dump.rdb"); !strings.Contains(out, "results, errors and progress: 3") {
		t.Errorf("export: %s, %v", out, err)
	}
}
