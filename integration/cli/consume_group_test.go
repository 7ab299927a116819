package cli

import (
	"strings"
	"testing"

	"github.com/millrace-io/millrace/integration/node"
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
