package integration

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// A deleted stream is restored from a backup with all its associated state, while the other keys keep changing.
func TestImportFromABackup(t *testing.T) {
	t.Parallel()
	baseDir := t.TempDir()
	p := serve(t, filepath.Join(baseDir, "d"), "--partitions", "3")
	c := p.client()
	mustDo(t, c, "XGROUP", "CREATE", "jobs:1", "crew", "0", "MKSTREAM")
	mustDo(t, c, "XQ.SET", "jobs:1", "GROUP", "crew", "ACKWAIT", "3600000", "DEADLETTER", "5", "{jobs:1}.dead")
	mustDo(t, c, "XQ.SCHEDULE", "jobs:1", "later", "IN", "3600000", "*", "task", "bill")
	mustDo(t, c, "XADD", "jobs:1", "1-0", "task", "mail")
	mustDo(t, c, "XREADGROUP", "GROUP", "crew", "w1", "STREAMS", "jobs:1", ">")
	for i := range 250 {
		mustDo(t, c, "SET", fmt.Sprint("jobs:n", i), i, "PX", 3600000)
	}
	mustDo(t, c, "SET", "jobs:past", "v", "PX", 1)
	mustDo(t, c, "SET", "other", "old")
	asked := [][]any{{"XQ.INFO", "jobs:1", "crew"}, {"XRANGE", "jobs:1", "-", "+"}, {"XPENDING", "jobs:1", "crew"}, {"XQ.SCHEDULED", "jobs:1", "-", "+"}, {"PEXPIRETIME", "jobs:n7"}}
	age := regexp.MustCompile(`oldest-ms:\d+`) // time-dependent
	ask := func(a []any) string { return age.ReplaceAllString(fmt.Sprint(mustDo(t, c, a...)), "") }
	var before []string
	for _, a := range asked {
		before = append(before, ask(a))
	}
	file := filepath.Join(baseDir, "b")
	if out, err := run(t, "backup", "--addr", p.Addr, "--to", file); err != nil {
		t.Fatal(err, out)
	}

	mustDo(t, c, "DEL", "jobs:1", "jobs:n7")
	mustDo(t, c, "SET", "other", "new")
	mustDo(t, c, "SET", "jobs:n8", "new")
	args := []string{"import", "--from", file, "--addr", p.Addr, "--match"}
	out, err := run(t, append(args, "jobs:*")...)
	if err == nil || !strings.Contains(out, "Imported 2 of 251 keys, as of") || !strings.Contains(out, "249 of the keys, such as") {
		t.Errorf("%v: %s", err, out)
	}
	for i, a := range asked {
		if got := ask(a); got != before[i] {
			t.Errorf("%v: %s, before %s", a, got, before[i])
		}
	}
	if got := c.MGet(t.Context(), "other", "jobs:n8").Val(); fmt.Sprint(got) != "[new new]" {
		t.Errorf("the other keys are now %v", got)
	}
	if out, err := run(t, append(args, "jobs:n8", "--replace")...); err != nil || c.Get(t.Context(), "jobs:n8").Val() != "8" {
		t.Errorf("%v: %s", err, out)
	}
	if out, err := run(t, append(args, "job")...); err == nil || !strings.Contains(out, `no key matches "job"`) {
		t.Errorf("%v: %s", err, out)
	}

	whole, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, whole[:len(whole)-9], 0o600); err != nil {
		t.Fatal(err)
	}
	mustDo(t, c, "DEL", "jobs:1")
	if out, err := run(t, append(args, "*")...); err == nil || !strings.Contains(out, "damaged") || c.Exists(t.Context(), "jobs:1").Val() != 0 {
		t.Errorf("%v: %s", err, out)
	}
}

// A new node that finds Redis data files logs the command that imports them.
func TestImportFromARedis(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	file, err := os.ReadFile("../rdb/testdata/redis.rdb")
	if err == nil {
		err = os.WriteFile(filepath.Join(dir, "dump.rdb"), file, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	p := serve(t, dir)
	command := regexp.MustCompile(`"command":"millrace (import [^"]+)"`).FindStringSubmatch(p.log())
	if command == nil {
		t.Fatalf("no command in the log:\n%s", p.log())
	}
	if out, err := run(t, strings.Fields(command[1])...); err != nil || !strings.Contains(out, "7 of 7 keys") {
		t.Fatalf("%v: %s", err, out)
	}
	c := p.client()
	if got := fmt.Sprint([]any{mustDo(t, c, "GET", "string"), mustDo(t, c, "HGET", "hash", "f"), mustDo(t, c, "XLEN", "stream")}); got != "[text v 1]" {
		t.Errorf("the node has %s", got)
	}
}
