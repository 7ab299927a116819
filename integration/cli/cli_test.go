package cli

import (
	"fmt"
	"net"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/cmd/millrace/admin"
	cliclient "github.com/millrace-io/millrace/cmd/millrace/client"
	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/internal/testing/goredis"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/redistest"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/streams"
)

// onEachKind runs a test in which the key s is a stream, a topic with the KEY k, and a stream of Redis.
func onEachKind(t *testing.T, kinds string, test func(sh *node.Shell)) {
	t.Parallel()
	for i, kind := range strings.Fields(kinds) {
		t.Run(kind, func(t *testing.T) {
			if i > 0 {
				suite.Heavy(t, suite.Gate, "a further kind of stream")
			}
			t.Parallel()
			if kind == "redis" {
				test(node.NewShell(t, redistest.Start(t)))
				return
			}
			sh := node.NewShell(t, node.NewServer(t, t.TempDir(), "--partitions", "2").Addr)
			if kind == "topic" {
				sh.Do("XQ.TOPIC s SHARDS 4 KEY k")
			}
			test(sh)
		})
	}
}

// numbered returns JSON Lines with ten values of k, and the numbers in a range as n.
func numbered(from, to int) string {
	var b strings.Builder
	for n := from; n < to; n++ {
		fmt.Fprintf(&b, "{\"k\": %d, \"n\": %d}\n", n%10, n)
	}
	return b.String()
}

var numberField = regexp.MustCompile(`"n": "(\d+)"`)

// wantNumbered checks that printed entries are those of numbered, each once and in order for its k.
func wantNumbered(t *testing.T, printed string, count int) {
	t.Helper()
	var seen [10]int
	found := numberField.FindAllStringSubmatch(printed, -1)
	for _, m := range found {
		n, _ := strconv.Atoi(m[1])
		if n/10 != seen[n%10] {
			t.Fatalf("entry %d follows %d entries of its key", n, seen[n%10])
		}
		seen[n%10]++
	}
	if len(found) != count {
		t.Fatalf("%d entries, want %d", len(found), count)
	}
}

func TestCLIPageRuns(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "starts the program for each example")
	onEachKind(t, "stream", func(sh *node.Shell) {
		guide, err := os.ReadFile("../../docs/build/cli.md")
		must.OK(sh, err)
		script := "set -ex\n"
		for line := range strings.Lines(string(guide)) {
			if command, ok := strings.CutPrefix(line, "    $ "); ok {
				script += command
			}
		}
		sh.Succeeds(script, `"items": "[1,2]", "total": "19.90"`, "Deleted 3 entries", "delivers 3 entries again", "Redrove 1 dead letter", " 0 lost")
		if keys := sh.Do("KEYS *bench*"); keys != "[]" {
			sh.Errorf("bench has left %s", keys)
		}
	})
}

func TestCLIAsksBeforeItDeletesOrSkips(t *testing.T) {
	suite.Heavy(t, suite.Gate, "starts the program for each case; see TestCLIPageRuns")
	onEachKind(t, "topic redis", func(sh *node.Shell) {
		sh.Do("ACL SETUSER ann on nopass ~s +@stream +scan +del")
		sh.Do("XADD hidden * f v")
		sh.Succeeds(`for n in 1 2 3 4 5; do echo '{"k": 1}'; done | millrace produce s && millrace group create s g --user ann`)
		effects := map[string]string{
			"stream trim s --keep 2": "deletes 3 of 5 entries", "stream trim s --before end": "deletes 5 of 5", "stream delete s": "5 entries and 1 group",
			"stream set s --max-len 1": "deletes 4 of 5", "group seek s g --to end": "skips 5 entries", "group delete s g": "5 undelivered",
			"group set s g --filter k=2": "skip up to 5 entries",
		}
		for command, effect := range effects {
			sh.Start("millrace "+command+" --user ann").Exits(64, effect, "--yes")
		}
		if out := sh.Succeeds("millrace stream list --json --user ann", `"length": 5`, `"lag": 5`); strings.Contains(out, "hidden") {
			sh.Error(out)
		}
		sh.Succeeds("millrace __complete tail hi; millrace __complete group seek s ''", "hidden\n", "g\n:")
		sh.Succeeds("millrace group seek s g --to end -y --user ann && millrace group list s --json", `"lag": 0`)
		sh.Succeeds("millrace stream delete s -y --user ann")
		sh.Start("millrace tail s").Exits(1, "no such stream")
	})
}

func TestCLISchedulesByCron(t *testing.T) {
	t.Parallel()
	addr := node.NewServer(t, t.TempDir()).Addr
	add := func(name string, flags ...string) []string {
		return append([]string{"schedule", "add", "jobs", name, "f=v", "--addr", addr}, flags...)
	}
	node.Prints(t, "in Europe/Berlin", add("digest", "--cron", "0 9 29 feb *", "--tz", "Europe/Berlin")...)
	node.Prints(t, "Scheduled", add("tick", "--every", "500s", "--keep-due")...)
	node.Prints(t, "for every 500 s", add("tick", "--every", "500s", "--keep-due")...)
	node.Prints(t, "0 9 29 feb * (Europe/Berlin)", "schedule", "list", "jobs", "--addr", addr)
	for want, flags := range map[string][]string{
		"cannot be combined": {"--cron", "@daily", "--every", "1h"}, "requires --cron": {"--in", "1h", "--tz", "UTC"},
		"requires --every": {"--in", "1h", "--keep-due"}, "never fires": {"--cron", "0 0 30 2 *"},
	} {
		if out, err := node.RunProgram(t, add("wrong", flags...)...); err == nil || !strings.Contains(out, want) {
			t.Errorf("%q: %v, %s", flags, err, out)
		}
	}
}

func TestCLICreatesNoStreamWithoutItsSettings(t *testing.T) {
	t.Parallel()
	p := node.NewServer(t, t.TempDir())
	c := p.Client()
	node.MustDo(t, c, "ACL", "SETUSER", "ann", "on", ">x", "~*", "+@all", "-xq.alter")
	for want, flags := range map[string]string{
		"--per-shard": "--shards 4 --refuse 10", "xq.alter": "--max-len 10 --user ann --password x",
	} {
		out, err := node.RunProgram(t, strings.Fields("stream create s --addr "+p.Addr+" "+flags)...)
		if err == nil || !strings.Contains(out, want) || c.Exists(t.Context(), "s").Val() != 0 {
			t.Errorf("%s: %v, %s", flags, err, out)
		}
	}
	node.Prints(t, "Created topic", strings.Fields("stream create s --shards 4 --refuse 10 --per-shard --addr "+p.Addr)...)
}

func TestCLIAdvisesWhatWorksIfAStreamExists(t *testing.T) {
	onEachKind(t, "stream", func(sh *node.Shell) {
		sh.Do("XADD it's * k 1")
		sh.Do("XQ.TOPIC t SHARDS 4 KEY k")
		for args, want := range map[string]string{
			`"it's" --max-len 5`:         "millrace stream set",
			`"it's" --key-field k`:       "cannot be converted to a topic",
			"t --max-len 5":              "millrace stream set",
			"t --shards 4 --key-field k": "millrace stream set",
			"t --shards 8":               "cannot be changed",
			"t --shards 4 --key-field n": "cannot be changed",
		} {
			sh.Start("millrace stream create "+args).Exits(1, "already exists", want)
		}

		out := sh.Start(`millrace stream create "it's" --shards 4`).Exits(1, "another name")
		sh.Succeeds("millrace stream create NEW --shards 4")
		sh.Succeeds(out[strings.Index(out, "millrace tail"):])
		if copied := sh.Do("XLEN NEW"); copied != "1" {
			sh.Errorf("the advice %q has copied %s entries, want 1", out, copied)
		}
	})
}

func TestCLIChangesNoMoreThanItSays(t *testing.T) {
	onEachKind(t, "topic", func(sh *node.Shell) {
		server := &cliclient.Server{Notify: func(string) {}, Dial: func(addr string) (*redisconn.Conn, error) {
			socket, err := net.Dial("tcp", addr)
			return redisconn.New(socket, waittest.Patience), err
		}}
		ctx := sh.T.Context()
		session, err := server.Connect(ctx, goredis.Addr(sh.Client))
		must.OK(sh, err)
		defer session.Close()
		a := admin.Admin{Session: session, Confirm: func(string) error {
			sh.Do("XADD s * k 1") // while the user reads the question
			return nil
		}}
		sh.Do("XADD s * k 1")
		first, firstErr := a.TrimTo(ctx, "s", 0)
		second, err := a.TrimBefore(ctx, "s", streams.MaxID)
		if first.Entries != 1 || second.Entries != 1 {
			sh.Error(first, firstErr, second, err)
		}
		for k := range 16 {
			when := []admin.When{{In: time.Hour}, {Cron: "@yearly", Zone: "UTC"}}[k/8]
			when.Replace = k%2 == 0
			_, err := a.AddScheduled(ctx, "s", "name", when, []string{"k", fmt.Sprint(k)})
			if list, _ := a.ListScheduled(ctx, "s", 9); len(list.Scheduled) != 1 || (err == nil) != (k%2 == 0) {
				sh.Error(list, err)
			}
		}
		if _, err := a.Join(ctx, "s", "g", admin.Settings{Set: []display.Text{"BATCH", "5"}}, 0); err == nil || sh.Do("XINFO GROUPS s") != "[]" {
			sh.Error(err, sh.Do("XINFO GROUPS s"))
		}
	})
}
