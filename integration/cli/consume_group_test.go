package cli

import (
	"strings"
	"syscall"
	"testing"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

func TestConsumeRetriesAKeyBeforeItsTombstone(t *testing.T) {
	onEachKind(t, "stream topic", func(sh *node.Shell) {
		sh.Do("XQ.SET s COMPACTBY k TOMBSTONE deleted COMPACTAFTER 3600000")
		sh.Do("XADD s * k a v 1")
		sh.Do("XADD s * k a deleted 1")
		const apply = ` --exec sh -- -c 'job=$(cat); case "$job$JOB_ATTEMPT" in *deleted*) echo deleted ;; *1) exit 1 ;; *) echo set ;; esac'`
		sh.Do("XGROUP CREATE s unused 0")
		for _, group := range []string{"new", "unused"} {
			if out := sh.Succeeds("millrace consume s -n 3 -g " + group + apply); !strings.Contains(out, "set\ndeleted\n") {
				sh.Errorf("the group %s prints %q, want the retry before the tombstone", group, out)
			}
		}

		sh.Do("XGROUP CREATE s plain 0")
		sh.Do("XREADGROUP GROUP plain c COUNT 1 STREAMS s >")
		sh.Start("millrace consume s -g plain -n 1 --exec true").Exits(1, "is compacted", "pass --ack-wait")
		sh.Succeeds("millrace consume s -g plain -n 1 --ack-wait 100ms --exec true")
	})
}

func TestConsumeRunsNoJobThatRetentionCouldDelete(t *testing.T) {
	onEachKind(t, "stream", func(sh *node.Shell) {
		sh.Do("XQ.SET s MAXLEN 5")
		sh.Do("XADD s * k 1")
		sh.Do("XGROUP CREATE s unused 0")
		sh.Succeeds("millrace consume s -g unused -n 1 --exec true")
		if info := sh.Do("XQ.INFO s unused"); !strings.Contains(info, "ACKWAIT") {
			sh.Errorf("got %s, want a work queue", info)
		}
		sh.Do("XGROUP CREATE s plain 0")
		sh.Do("XREADGROUP GROUP plain c STREAMS s >")
		sh.Start("millrace consume s -g plain -n 1 --exec true").Exits(1, "has a retention limit", "pass --ack-wait")
		sh.Do("XQ.ALTER s ACKED")
		sh.Succeeds("millrace consume s -g plain -n 1 --claim-after 1ms --exec true")
	})
}

func TestConsumeMakesOnlyNewGroupsOfProgramsWorkQueues(t *testing.T) {
	onEachKind(t, "stream redis", func(sh *node.Shell) {
		sh.Do("XADD s * k 1")
		sh.Succeeds("millrace consume s -g new -n 1 --exec true")
		if strings.HasSuffix(sh.Name(), "redis") {
			return
		}
		sh.Do("XGROUP CREATE s existing 0")
		sh.Do("ACL SETUSER ann on nopass ~s +@all -xq.alter")
		for _, row := range []struct{ group, flags, ackWait string }{
			{"new", "--idle-exit 1ms --claim-after 1m --exec true", "ACKWAIT 30000"},
			{"short", "--claim-after 1ms --exec true", "ACKWAIT 100 "},
			{"named", "--ack-wait 7s --exec true", "ACKWAIT 7000"},
			{"existing", "--exec true", ""},
			{"printing", "> printed", ""},
			{"denied", "--user ann --exec true", ""},
		} {
			sh.Succeeds("millrace consume s -n 1 -g " + row.group + " " + row.flags)
			info := sh.Do("XQ.INFO s " + row.group)
			if !strings.Contains(info, row.ackWait) || strings.Contains(info, "ACKWAIT") != (row.ackWait != "") {
				sh.Errorf("got %s, want %q", info, row.ackWait)
			}
		}
	})
}

func TestCommandsReportANewGroupThatHoldsEntries(t *testing.T) {
	onEachKind(t, "stream topic", func(sh *node.Shell) {
		const advice = "millrace group delete s 'a crew'"
		const consume, create = "millrace consume s -n 1 -g 'a crew' ", "millrace group create s 'a crew' "
		for _, row := range []struct {
			settings, line string
			holds          bool
		}{
			{"MAXLEN 1000", consume + "--exec true", true},
			{"MAXLEN 1000", consume + "--ack-wait 1s", true},
			{"MAXLEN 1000", create + "--ack-wait 1s", true},
			{"MAXLEN 1000", create + "&& " + consume + "--exec true", true}, // it converts the plain group
			{"MAXLEN 1000 ACKED", consume, true},
			{"MAXLEN 1000", consume, false},
			{"MAXLEN 1000", create, false},
			{"MAXLEN 1000", create + "--ack-wait 1s > first && " + consume + "--exec true", false},
			{"", consume + "--exec true", false},
			{"COMPACTBY k", consume, true},
		} {
			sh.Do("DEL s")
			if strings.HasSuffix(sh.Name(), "topic") {
				sh.Do("XQ.TOPIC s SHARDS 4 KEY k")
			}
			sh.Do("XADD s * k 1")
			sh.Do("XQ.SET s " + row.settings)

			if out := sh.Succeeds(row.line); strings.HasSuffix(out, advice+"\n") != row.holds {
				sh.Errorf("with %q, %s prints %q; want the advice at its end: %t", row.settings, row.line, out, row.holds)
			}
			sh.Succeeds(advice + " --yes")
		}

		worker := sh.Start("exec millrace consume s -g stopped --exec echo -- ran")
		worker.Awaits("ran\n")
		must.OK(sh, worker.Process.Signal(syscall.SIGTERM))
		worker.Exits(0, "millrace group delete s stopped")
	})
}

func TestGroupThatExpiresIsNotReported(t *testing.T) {
	onEachKind(t, "stream", func(sh *node.Shell) {
		sh.Succeeds("millrace stream create s --max-len 1000")
		if out := sh.Succeeds("millrace group create s g --ack-wait 1s --group-idle 1h"); strings.Contains(out, "group delete") {
			sh.Errorf("got %q, want no advice", out)
		}
	})
}

func TestConsumeReplacesAFilterInUseOnlyOnRequest(t *testing.T) {
	onEachKind(t, "stream topic", func(sh *node.Shell) {
		sh.Do("XADD s * k a kind mail")
		sh.Succeeds("millrace consume s -g g -n 1 --filter kind=mail")
		sh.Succeeds("millrace consume s -g g --idle-exit 1ms --filter kind=mail")
		sh.Start("millrace consume s -g g --idle-exit 1ms --filter kind=report").Exits(1, "FILTER kind mail", "its own --group", "--replace-filter")
		sh.Start("millrace consume s -g g --replace-filter").Exits(64, "needs --filter")

		sh.Succeeds("millrace consume s -g g --idle-exit 1ms --filter kind=report --replace-filter")
		if info := sh.Do("XQ.INFO s g"); !strings.Contains(info, "FILTER kind report") {
			sh.Errorf("got %s, want the new filter", info)
		}
	})
}

func TestConsumeReturnsWhatAnotherFilterAdmitsToAPlainGroup(t *testing.T) {
	onEachKind(t, "stream", func(sh *node.Shell) {
		sh.Do("XGROUP CREATE s g 0 MKSTREAM")
		worker := sh.Start("millrace consume s -g g -n 1 --filter kind=mail")
		waittest.Until(sh.T, "the worker reads", func() bool { return strings.Contains(sh.Do("XINFO CONSUMERS s g"), "pending") })

		sh.Do("XQ.ALTER s GROUP g UNSET FILTER")
		sh.Do("XADD s * kind report")
		sh.Do("XADD s * kind mail")
		worker.Exits(0, "the group now has no filter")

		if out := sh.Succeeds("millrace consume s -g g -n 1"); !strings.Contains(out, "report") {
			sh.Errorf("the next worker prints %q, want the report", out)
		}
	})
}
