package migrate

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/integration/node"
)

// A deleted stream is restored from a backup with all its associated state, while the other keys keep changing.
func TestImportFromABackup(t *testing.T) {
	t.Parallel()
	baseDir := t.TempDir()
	p := node.NewServer(t, filepath.Join(baseDir, "d"), "--partitions", "3")
	c := p.Client()
	node.MustDo(t, c, "XGROUP", "CREATE", "jobs:1", "crew", "0", "MKSTREAM")
	node.MustDo(t, c, "XQ.SET", "jobs:1", "GROUP", "crew", "ACKWAIT", "3600000", "DEADLETTER", "5", "{jobs:1}.dead")
	node.MustDo(t, c, "XQ.SCHEDULE", "jobs:1", "later", "IN", "3600000", "*", "task", "bill")
	node.MustDo(t, c, "XADD", "jobs:1", "1-0", "task", "mail")
	node.MustDo(t, c, "XREADGROUP", "GROUP", "crew", "w1", "STREAMS", "jobs:1", ">")
	for i := range 250 {
		node.MustDo(t, c, "SET", fmt.Sprint("jobs:n", i), i, "PX", 3600000)
	}
	node.MustDo(t, c, "SET", "jobs:past", "v", "PX", 1)
	node.MustDo(t, c, "SET", "other", "old")
	asked := [][]any{{"XQ.INFO", "jobs:1", "crew"}, {"XRANGE", "jobs:1", "-", "+"}, {"XPENDING", "jobs:1", "crew"}, {"XQ.SCHEDULED", "jobs:1", "-", "+"}, {"PEXPIRETIME", "jobs:n7"}}
	age := regexp.MustCompile(`oldest-ms:\d+`) // time-dependent
	ask := func(a []any) string { return age.ReplaceAllString(fmt.Sprint(node.MustDo(t, c, a...)), "") }
	var before []string
	for _, a := range asked {
		before = append(before, ask(a))
	}
	file := filepath.Join(baseDir, "b")
	if out, err := node.RunProgram(t, "backup", "--addr", p.Addr, "--to", file); err != nil {
		t.Fatal(err, out)
	}

	node.MustDo(t, c, "DEL", "jobs:1", "jobs:n7")
	node.MustDo(t, c, "SET", "other", "new")
	node.MustDo(t, c, "SET", "jobs:n8", "new")
	args := []string{"import", "--from", file, "--addr", p.Addr, "--match"}
	out, err := node.RunProgram(t, append(args, "jobs:*")...)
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
	if out, err := node.RunProgram(t, append(args, "jobs:n8", "--replace")...); err != nil || c.Get(t.Context(), "jobs:n8").Val() != "8" {
		t.Errorf("%v: %s", err, out)
	}
	if out, err := node.RunProgram(t, append(args, "job")...); err == nil || !strings.Contains(out, `no key matches "job"`) {
		t.Errorf("%v: %s", err, out)
	}

	whole, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, whole[:len(whole)-9], 0o600); err != nil {
		t.Fatal(err)
	}
	node.MustDo(t, c, "DEL", "jobs:1")
	if out, err := node.RunProgram(t, append(args, "*")...); err == nil || !strings.Contains(out, "damaged") || c.Exists(t.Context(), "jobs:1").Val() != 0 {
		t.Errorf("%v: %s", err, out)
	}
}

// A new node that finds Redis data files logs the command that imports them.
func TestImportFromARedis(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	file, err := os.ReadFile("../../rdb/testdata/redis.rdb")
	if err == nil {
		err = os.WriteFile(filepath.Join(dir, "dump.rdb"), file, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	p := node.NewServer(t, dir)
	command := regexp.MustCompile(`"command":"millrace (import [^"]+)"`).FindStringSubmatch(p.Log())
	if command == nil {
		t.Fatalf("no command in the log:\n%s", p.Log())
	}
	if out, err := node.RunProgram(t, strings.Fields(command[1])...); err != nil || !strings.Contains(out, "7 of 7 keys") {
		t.Fatalf("%v: %s", err, out)
	}
	c := p.Client()
	if got := fmt.Sprint([]any{node.MustDo(t, c, "GET", "string"), node.MustDo(t, c, "HGET", "hash", "f"), node.MustDo(t, c, "XLEN", "stream")}); got != "[text v 1]" {
		t.Errorf("the node has %s", got)
	}
}
