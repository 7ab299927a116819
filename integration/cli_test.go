package integration

import (
	"cmp"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/cmd/millrace/admin"
	cliclient "github.com/millrace-io/millrace/cmd/millrace/client"
	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/redistest"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/streams"
)

// shell runs command lines, in which millrace connects to one server.
type shell struct {
	*testing.T
	*redis.Client
	dir string
	env []string
}

func newShell(t *testing.T, addr string) *shell {
	h := newHandbook(t)
	return &shell{t, plainClient(t, addr), h.dir, append(h.env, "MILLRACE_ADDR="+addr, "TMPDIR="+h.dir)}
}

// onEachKind runs a test in which the key s is a stream, a topic with the KEY k, and a stream of Redis.
func onEachKind(t *testing.T, kinds string, test func(sh *shell)) {
	t.Parallel()
	for i, kind := range strings.Fields(kinds) {
		t.Run(kind, func(t *testing.T) {
			if i > 0 {
				suite.Heavy(t, suite.Gate, "a further kind of stream")
			}
			t.Parallel()
			if kind == "redis" {
				test(newShell(t, redistest.Start(t)))
				return
			}
			sh := newShell(t, serve(t, t.TempDir(), "--partitions", "2").Addr)
			if kind == "topic" {
				sh.do("XQ.TOPIC s SHARDS 4 KEY k")
			}
			test(sh)
		})
	}
}

func (sh *shell) do(command string) string {
	sh.Helper()
	var args []any
	for _, word := range strings.Fields(command) {
		args = append(args, word)
	}
	return fmt.Sprint(mustDo(sh.T, sh.Client, args...))
}

// background is a command line that is running.
type background struct {
	*exec.Cmd
	t     *testing.T
	input io.WriteCloser
	log   string // path of its output
	ended chan struct{}
}

func (sh *shell) start(line string) *background {
	out, err := os.CreateTemp(sh.dir, "out")
	must.OK(sh, err)
	defer out.Close()
	b := &background{Cmd: exec.Command("bash", "-o", "pipefail", "-c", line), t: sh.T, log: out.Name(), ended: make(chan struct{})}
	b.Dir, b.Env, b.Stdout, b.Stderr = sh.dir, sh.env, out, out
	b.input, err = b.StdinPipe()
	must.OK(sh, cmp.Or(err, b.Start()))
	go func() {
		defer close(b.ended)
		_ = b.Wait()
	}()
	sh.Cleanup(func() {
		_ = b.Process.Kill()
		<-b.ended
	})
	return b
}

func (b *background) output() string {
	text, _ := os.ReadFile(b.log)
	return string(text)
}

// awaits waits for a text in the output.
func (b *background) awaits(text string) {
	b.t.Helper()
	waittest.Until(b.t, text, func() bool {
		select {
		case <-b.ended:
			b.exits(0, text)
		default:
		}
		return strings.Contains(b.output(), text)
	})
}

// exits waits for the end, and checks the exit code and the output.
func (b *background) exits(code int, texts ...string) string {
	b.t.Helper()
	<-b.ended
	out := b.output()
	if b.ProcessState.ExitCode() != code || slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(out, text) }) {
		b.t.Fatalf("%s: %v, want %d and %q:\n%.3000s", b.Args[4], b.ProcessState, code, texts, out)
	}
	return out
}

func (sh *shell) succeeds(line string, texts ...string) string {
	sh.Helper()
	return sh.start(line).exits(0, texts...)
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
	onEachKind(t, "stream", func(sh *shell) {
		guide, err := os.ReadFile("../docs/build/cli.md")
		must.OK(sh, err)
		reference, err := os.ReadFile("../docs/reference/cli.md") // its examples continue those of the guide
		must.OK(sh, err)
		script := "set -ex\n"
		for line := range strings.Lines(string(guide) + string(reference)) {
			if command, ok := strings.CutPrefix(line, "    $ "); ok {
				script += command
			}
		}
		sh.succeeds(script, `"items": "[1,2]", "total": "19.90"`, "Deleted 3 entries", "delivers 3 entries again", "Redrove 1 dead letter", " 0 lost")
		if keys := sh.do("KEYS *bench*"); keys != "[]" {
			sh.Errorf("bench has left %s", keys)
		}
	})
}

func TestCLIAsksBeforeItDeletesOrSkips(t *testing.T) {
	suite.Heavy(t, suite.Gate, "starts the program for each case; see TestCLIPageRuns")
	onEachKind(t, "topic redis", func(sh *shell) {
		sh.do("ACL SETUSER ann on nopass ~s +@stream +scan +del")
		sh.do("XADD hidden * f v")
		sh.succeeds(`for n in 1 2 3 4 5; do echo '{"k": 1}'; done | millrace produce s && millrace group create s g --user ann`)
		effects := map[string]string{
			"stream trim s --keep 2": "deletes 3 of 5 entries", "stream trim s --before end": "deletes 5 of 5", "stream delete s": "5 entries and 1 group",
			"stream set s --max-len 1": "deletes 4 of 5", "group seek s g --to end": "skips 5 entries", "group delete s g": "5 undelivered",
			"group set s g --filter k=2": "skip up to 5 entries",
		}
		for command, effect := range effects {
			sh.start("millrace "+command+" --user ann").exits(64, effect, "--yes")
		}
		if out := sh.succeeds("millrace stream list --json --user ann", `"length": 5`, `"lag": 5`); strings.Contains(out, "hidden") {
			sh.Error(out)
		}
		sh.succeeds("millrace __complete tail hi; millrace __complete group seek s ''", "hidden\n", "g\n:")
		sh.succeeds("millrace group seek s g --to end -y --user ann && millrace group list s --json", `"lag": 0`)
		sh.succeeds("millrace stream delete s -y --user ann")
		sh.start("millrace tail s").exits(1, "no such stream")
	})
}

func TestCLISchedulesByCron(t *testing.T) {
	t.Parallel()
	addr := serve(t, t.TempDir()).Addr
	add := func(name string, flags ...string) []string {
		return append([]string{"schedule", "add", "jobs", name, "f=v", "--addr", addr}, flags...)
	}
	prints(t, "in Europe/Berlin", add("digest", "--cron", "0 9 29 feb *", "--tz", "Europe/Berlin")...)
	prints(t, "Scheduled", add("tick", "--every", "500s", "--keep-due")...)
	prints(t, "for every 500 s", add("tick", "--every", "500s", "--keep-due")...)
	prints(t, "0 9 29 feb * (Europe/Berlin)", "schedule", "list", "jobs", "--addr", addr)
	for want, flags := range map[string][]string{
		"cannot be combined": {"--cron", "@daily", "--every", "1h"}, "requires --cron": {"--in", "1h", "--tz", "UTC"},
		"requires --every": {"--in", "1h", "--keep-due"}, "never fires": {"--cron", "0 0 30 2 *"},
	} {
		if out, err := run(t, add("wrong", flags...)...); err == nil || !strings.Contains(out, want) {
			t.Errorf("%q: %v, %s", flags, err, out)
		}
	}
}

func TestCLICreatesNoStreamWithoutItsSettings(t *testing.T) {
	t.Parallel()
	p := serve(t, t.TempDir())
	c := p.client()
	mustDo(t, c, "ACL", "SETUSER", "ann", "on", ">x", "~*", "+@all", "-xq.alter")
	for want, flags := range map[string]string{
		"--per-shard": "--shards 4 --refuse 10", "xq.alter": "--max-len 10 --user ann --password x",
	} {
		out, err := run(t, strings.Fields("stream create s --addr "+p.Addr+" "+flags)...)
		if err == nil || !strings.Contains(out, want) || c.Exists(t.Context(), "s").Val() != 0 {
			t.Errorf("%s: %v, %s", flags, err, out)
		}
	}
	prints(t, "Created topic", strings.Fields("stream create s --shards 4 --refuse 10 --per-shard --addr "+p.Addr)...)
}

func TestCLIChangesNoMoreThanItSays(t *testing.T) {
	onEachKind(t, "topic", func(sh *shell) {
		server := &cliclient.Server{Notify: func(string) {}, Dial: func(addr string) (*redisconn.Conn, error) {
			socket, err := net.Dial("tcp", addr)
			return redisconn.New(socket, patience), err
		}}
		ctx := sh.T.Context()
		session, err := server.Connect(ctx, sh.Options().Addr)
		must.OK(sh, err)
		defer session.Close()
		a := admin.Admin{Session: session, Confirm: func(string) error {
			sh.do("XADD s * k 1") // while the user reads the question
			return nil
		}}
		sh.do("XADD s * k 1")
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
		if err := a.Join(ctx, "s", "g", admin.Settings{Set: []display.Text{"BATCH", "5"}}); err == nil || sh.do("XINFO GROUPS s") != "[]" {
			sh.Error(err, sh.do("XINFO GROUPS s"))
		}
	})
}
