package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

func TestCLICopiesBytesWithNarrowRights(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "starts the program for each step")
	onEachKind(t, "stream topic redis", func(sh *node.Shell) {
		fields := []any{"a", "\xff\x00", "a", "\x1b[2J\u009b\u202e\x7f", "\xfe", "", "k", "$(id)"}
		for range 12 {
			node.MustDo(sh.T, sh.Client, append([]any{"XADD", "original", "*"}, fields...)...)
		}
		sh.Do("XGROUP CREATE s g 0 MKSTREAM")
		sh.Do("ACL SETUSER reader on nopass ~original +xrange +xrevrange")
		sh.Do("ACL SETUSER writer on >pw ~s +xadd")
		sh.Do("ACL SETUSER worker on nopass ~s +xreadgroup +xack")
		sh.Succeeds("millrace tail original --all --user reader | millrace produce s -u redis://writer:pw@$MILLRACE_ADDR", "Stored 12 records")
		if copied := sh.Do("XRANGE s - +"); strings.Count(copied, fmt.Sprint(fields)) != 12 {
			sh.Errorf("copied %q", copied)
		}
		last := sh.Succeeds("millrace tail s", "only the last 10")
		all := sh.Succeeds("millrace consume s -g g -n 12 --user worker", last[:strings.Index(last, "Printed")])
		if strings.ContainsAny(all, "\x1b\u009b\u202e\x7f") || !strings.HasPrefix(sh.Do("XPENDING s g"), "[0 ") {
			sh.Errorf("printed %q, pending %s", all, sh.Do("XPENDING s g"))
		}
		sh.Start("echo x | millrace produce s --user reader").Exits(1, "NOPERM", "Nothing was stored")
		sh.Start(`printf '{"a":1}\n\n{\n{"a":3}' | millrace produce s`).Exits(1, "line 3", "Stored 1 record", "--skip 1", "--skip 2")
		if runtime.GOOS == "linux" { // macOS has no such device
			sh.Start("millrace consume s -g g > /dev/full").Exits(1, "no space")
		}
		sh.Succeeds("millrace consume s -g g -n 1", `"a": "1"`)
	})
}

func TestConsumeAcknowledgesOnlyWhatThePipesReaderHasTaken(t *testing.T) {
	onEachKind(t, "stream topic redis", func(sh *node.Shell) {
		for i := range 20 {
			sh.Do(fmt.Sprint("XADD s * k 1 n ", i))
		}
		sh.Succeeds("millrace consume s -g g | head -n 1", `"n": "0"`)
		sh.Succeeds(`millrace consume s -g g | { read -r job; echo "$job"; read -r -n 5 part; }`, `"n": "1"`)
		rest := sh.Succeeds("millrace consume s -g g -n 18 | cat", `"n": "2"`, `"n": "19"`)
		if !strings.HasPrefix(sh.Do("XPENDING s g"), "[0 ") || strings.Contains(rest, `"n": "1"`) {
			sh.Errorf("printed %s, pending %s", rest, sh.Do("XPENDING s g"))
		}
	})
}

func TestProduceKeepsOrderWhileTheStreamIsFull(t *testing.T) {
	onEachKind(t, "topic stream", func(sh *node.Shell) {
		sh.Do("XGROUP CREATE s g 0 MKSTREAM")
		sh.Do("XQ.SET s MAXLEN 0 ACKED REFUSE 7 PERSHARD")
		producer := sh.Start("millrace produce s")
		fmt.Fprint(producer.Input, numbered(0, 200))
		producer.Input.Close()
		producer.Awaits("The stream is full")
		wantNumbered(sh.T, sh.Succeeds("millrace consume s -g g -n 200"), 200)
		producer.Exits(0, "Stored 200 records")
	})
}

func TestProduceStopsIfItCannotDeduplicate(t *testing.T) {
	suite.Heavy(t, suite.Gate, "waits for a reply to time out")
	t.Parallel()
	p := node.NewServer(t, t.TempDir(), "--stream-idmp-duration", "1")
	sh := node.NewShell(t, p.Addr)
	producer := sh.Start("millrace produce s")
	fmt.Fprint(producer.Input, numbered(0, 3))
	waittest.Until(t, "a slow pipe is flushed", func() bool { return sh.Do("XLEN s") == "3" })
	sh.Do("SET later 1") // XLEN can be answered before the producer is
	must.OK(t, p.Freeze())
	fmt.Fprint(producer.Input, numbered(3, 5))
	producer.Awaits("is unavailable")
	must.OK(t, p.Thaw())
	producer.Exits(1, "deduplication window", "Stored 3 records", "Lines 4 to 5 may or may not be stored")
}

func TestTailWarnsOfATrimDuringAnOutage(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "one goroutine")
	onEachKind(t, "stream topic redis", func(sh *node.Shell) {
		sh.Do("XADD s * k 1 n first")
		follower := sh.Start("millrace tail s -f")
		waittest.Until(sh, "it is blocked", func() bool { return strings.Contains(sh.Do("INFO clients"), "blocked_clients:1") })
		must.OK(sh, node.Suspend(follower.Process))
		for _, command := range []string{"CLIENT KILL TYPE normal", "XADD s * k 1 n missed", "XADD s MAXLEN 1 * k 1 n last"} {
			sh.Do(command)
		}
		must.OK(sh, follower.Process.Signal(syscall.SIGCONT))
		follower.Awaits("last")
		if out := follower.Output(); strings.Contains(out, "missed") == strings.Contains(out, "trimmed") || strings.Count(out, "first") != 1 {
			sh.Error(out)
		}
		sh.Succeeds("seq 5000 | millrace produce s && millrace tail s --all | head -n 1")
		sh.Do("XTRIM s MAXLEN 100")
		if out := sh.Succeeds("millrace tail s --all > /dev/null"); out != "" {
			sh.Errorf("after an earlier trim: %s", out)
		}
	})
}

func TestConsumeRunsAProgramForEachJob(t *testing.T) {
	const worker = `case "$(cat)$JOB_ATTEMPT" in
		*flaky*1) echo busy >&2; exit 1 ;;
		*poison*) echo invalid >&2; exit 65 ;;
		*slow*) echo started; sleep 1000 ;;
		*) echo "done $JOB_STREAM $JOB_GROUP $JOB_ATTEMPT" ;;
		esac`
	onEachKind(t, "topic stream redis", func(sh *node.Shell) {
		must.OK(sh, os.WriteFile(filepath.Join(sh.Dir, "worker"), []byte(worker), 0o600))
		sh.Do("XGROUP CREATE s g 0 MKSTREAM")
		queue, user := strings.HasSuffix(sh.Name(), "topic"), "default"
		if queue {
			user = "ann"
			sh.Do("ACL SETUSER ann on nopass ~s +xreadgroup +xack +xpending +xclaim +xq.info +xq.nack +xq.touch")
			sh.Do("XQ.SET s GROUP g ACKWAIT 600000 BACKOFF 1 1 DEADLETTER 5 dead")
		}
		consume := func(flags string) *node.Background {
			return sh.Start("millrace consume s -g g --claim-after 10m --user " + user + " --exec sh " + flags + " -- worker")
		}
		sh.Do("XADD s * k flaky")
		sh.Do("XADD s * k poison")
		consume("--concurrency 2 -n 3").Exits(0, `attempt 1: "busy"`, `permanently: "invalid"`, "done s g 2")
		if queue {
			sh.Succeeds("millrace dlq list s --json", `"error": "invalid"`, `"k": "poison"`)
		} else {
			sh.Succeeds("millrace group pending s g", "parked")
		}
		sh.Do("XADD s * k slow")
		stopped := consume("--drain 10ms")
		stopped.Awaits("started")
		must.OK(sh, stopped.Process.Signal(syscall.SIGTERM))
		stopped.Exits(0, "--drain has expired")
		consume("-n 1 --timeout 200ms").Exits(0, "attempt 1", "timed out")
	})
}

func TestConsumeKeepsALongJobUntilItIsLost(t *testing.T) {
	suite.Heavy(t, suite.Gate, "waits for heartbeats")
	onEachKind(t, "topic redis", func(sh *node.Shell) {
		id, flags := sh.Do("XADD s * k 1"), "--claim-after 10m"
		sh.Do("XGROUP CREATE s g 0")
		if strings.HasSuffix(sh.Name(), "topic") {
			sh.Do("XQ.SET s GROUP g ACKWAIT 1000 BACKOFF 5 7")
			flags = "--ack-wait 10m"
		}
		worker := sh.Start("millrace consume s -g g -n 1 --consumer w " + flags + " --exec sh -- -c 'echo started; sleep 1000'")
		worker.Awaits("started")
		sh.Do("XCLAIM s g w 0 " + id + " IDLE 300000 JUSTID")
		waittest.Until(sh, "a heartbeat", func() bool { return sh.Do("XPENDING s g IDLE 300000 - + 1") == "[]" })
		sh.Do("XCLAIM s g other 0 " + id + " JUSTID")
		worker.Exits(0, "no longer owns it")
		if flags == "--ack-wait 10m" && !strings.Contains(sh.Do("XQ.INFO s g"), "[ACKWAIT 600000 BACKOFF 5 7]") {
			sh.Error(sh.Do("XQ.INFO s g"))
		}
	})
}

func TestConsumeStopsACancelledJob(t *testing.T) {
	suite.Heavy(t, suite.Gate, "waits for a heartbeat")
	onEachKind(t, "topic", func(sh *node.Shell) {
		slow, next := sh.Do("XADD s * k 1 is slow"), sh.Do("XADD s * k 1")
		worker := sh.Start("millrace consume s -g g -n 2 --ack-wait 10m --order-by k --history 1h --exec sh -- -c '! grep slow || sleep 1000'")
		worker.Awaits("slow")
		sh.Succeeds("millrace job find s k=1", "running", "waiting")
		waiter := sh.Start("millrace job wait s " + slow)
		sh.Succeeds("millrace job cancel s " + slow)
		waiter.Exits(4, "cancelled")
		sh.Succeeds("millrace job wait s --timeout 1m "+next, "done")
		worker.Exits(0, "it was canceled")
	})
}

func TestConsumeEndsIfItsOutputIsClosedOrBlocked(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "starts the program for each step")
	onEachKind(t, "stream", func(sh *node.Shell) {
		sh.Do("XADD s * f " + strings.Repeat("x", 2<<20))
		sh.Succeeds("millrace consume s -g g --ack-wait 1h --max-attempts 1 --exec cat | head -c 1")
		blocked := sh.Start("mkfifo unread; exec millrace consume s -g g --drain 1ms 1<>unread")
		waittest.Until(sh, "the job is delivered again", func() bool { return strings.Contains(sh.Do("XQ.INFO s"), "in-flight 1") })
		must.OK(sh, blocked.Process.Signal(syscall.SIGTERM))
		blocked.Exits(0)
		sh.Succeeds("millrace group pending s g --json", `"deliveries": 0`)
	})
}
