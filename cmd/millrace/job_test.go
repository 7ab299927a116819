package main

import (
	"os"
	"strings"
	"testing"
	"unicode/utf8"
)

// jobRow is commands for the node, and then a subcommand. Its output is compared with single spaces.
type jobRow struct {
	send       string
	code       int
	line, want string
}

// playJobRows begins with the jobs 1-1 to 4-1, of which the first three are running.
func playJobRows(t *testing.T, rows []jobRow) {
	n := newImportNode(t)
	n.send("XADD q 1-1 k a; XADD q 2-1 k b; XADD q 3-1 k a; XADD q 4-1 k c; XGROUP CREATE q plain 0")
	n.exits(0, "group create q g --from start --ack-wait 1h --max-attempts 1 --history 1d --history-bytes 2mb")
	n.send("XREADGROUP GROUP g c COUNT 3 STREAMS q >")
	for _, row := range rows {
		if row.send != "" {
			n.send(row.send)
		}
		out := strings.Join(strings.Fields(n.exits(row.code, row.line)), " ")
		if !strings.Contains(out, row.want) || strings.Contains(out, "\x1b") || !utf8.ValidString(out) {
			t.Errorf("%s: got %q, want %q", row.line, out, row.want)
		}
	}
}

func TestJobList(t *testing.T) {
	playJobRows(t, []jobRow{
		{"", 0, "job list q", "scheduled 0 waiting 1 running 3"},
		{"XQ.TOUCH q g c IDS 1 1-1 PROGRESS \x1b[2J", 0, "job list q running", "3-1"},
		{"", 0, "job list q running --limit 2 --json", `"truncated": true`},
		{"", 0, "job list q running --limit 3 --json", `"truncated": false`},
		{"XQ.SCHEDULE q report IN 3600000 * k a", 0, "job list q scheduled", "report"},
		{"", 0, "job list q --filter k=a*", `in "a*", a * inside a word is no wildcard`},
		{"", 0, "job list q dead", "No jobs are dead."},
		{"", 64, "job list q pending", "is not a state"},
		{"", 1, "job list q -g plain", "not a work queue"},
	})
}

func TestJobRetryAndDroppedResult(t *testing.T) {
	playJobRows(t, []jobRow{
		{"XQ.ALTER q GROUP g UNSET DEADLETTER; XQ.NACK q g c FATAL IDS 2 1-1 3-1 ERROR boom", 1, "job retry q 1-1 2-1", "retried 1 job; neither parked nor retrying, or replaced by a later entry: 2-1"},
		{"", 0, "job show q 1-1", "waiting"},
		{"XQ.ACK q g 2-1 x DROPPED", 0, "job show q 2-1", "result (dropped"},
		{"", 0, "job show q 2-1 --json", `"result": null, "result_dropped": true`},
		{"XQ.ALTER q GROUP g DEADLETTER 5 {q}.dead; XREADGROUP GROUP g c STREAMS q >", 0, "dlq list q", "3-1 g 1 k=a boom"},
	})
}

func TestJobShowAndCancel(t *testing.T) {
	playJobRows(t, []jobRow{
		{"", 0, "group set q g --history 2h", "Changed"},
		{"", 0, "group info q g --json", `"HISTORY", "7200000", "HISTORYBYTES", "2097152"`},
		{"", 1, "group set q g --history-bytes 1", "--history-bytes"},
		{"", 1, "group set q plain --history 1h", "--ack-wait"},
		{"XQ.TOUCH q g c IDS 1 1-1 PROGRESS \x1b[2J", 0, "job show q 1-1", "state running attempts 1 consumer c started"},
		{"", 0, "job show q 1-1", `progress \x1b[2J`},
		{"XQ.ACK q g 1-1 \xff", 0, "job show q 1-1", `result \xff`},
		{"", 0, "job show q 1-1 --json", `"progress": null, "result": { "base64": "/w==" }`},
		{"", 0, "job show q 9-9", "does not exist"},
		{"XQ.SCHEDULE q 9-9 IN 3600000 * k a", 0, "job show q 9-9 --name", "scheduled"},
		{"", 1, "job show missing 1-1", "no such stream"},
		{"", 1, "job show q 1-1 -g plain", "not a work queue"},
		{"XQ.SCHEDULE q report IN 3600000 * k a", 0, "job cancel q report 9-9", "Canceled 2 jobs."},
		{"", 1, "job cancel q report", "canceled 0 jobs; already finished"},
		{"XQ.SCHEDULE q report IN 0 * k a", 6, "job wait q report --timeout 1s", "waiting"},
		{"", 0, "job cancel q report", "Canceled 1 job."},
		{"XADD new 1-1 k a", 0, "job cancel new 1-1", "Canceled 1 job."},
		{"", 0, "job cancel q 2-1 2-1", "Canceled 1 job."},
		{"", 1, "job cancel q 1-1 4-1", "canceled 1 job; already finished"},
		{"XQ.SET q GROUP plain ACKWAIT 1000", 1, "job show q 4-1", "pass --group"},
		{"ACL SETUSER ann on nopass ~q +xq.job", 0, "job show q 4-1 -g g --user ann", "cancelled"},
		{"", 0, "group set q g --unset history,history-bytes", "Changed"},
		{"", 0, "job show q 4-1 -g g", "unknown"},
	})
}

func TestJobCancelFollowsARedrive(t *testing.T) {
	playJobRows(t, []jobRow{
		{"XQ.NACK q g c FAIL IDS 1 2-1", 1, "job cancel q 2-1", "already finished"},
		{"XDEL q 2-1; XQ.REDRIVE {q}.dead q g - +", 0, "job show q 2-1", "redriven as"},
		{"ACL SETUSER ann on nopass ~q +xq.abort +xdel", 1, "job cancel q 2-1 --user ann", "redriven with a new ID: NOPERM"},
		{"", 0, "job cancel q 2-1", "Canceled 1 job."},
		{"", 4, "job wait q 2-1 --timeout 1s", "cancelled"},
		{"", 1, "job cancel missing 2-1", "in no work queue"},
	})
}

func TestMissingPermissionIsNamed(t *testing.T) {
	playJobRows(t, []jobRow{
		{"ACL SETUSER ann on nopass ~* +@all -xgroup -xrange", 1, "consume q -g new --ack-wait 3s -n 1 --user ann", "'xgroup|create'"},
		{"XQ.NACK q g c FAIL IDS 1 2-1", 1, "dlq redrive q -g g --user ann", "after redriving 0 dead letters: NOPERM User ann has no permissions to run the 'xrange'"},
	})
}

func TestDurationOfASettingCanBeZero(t *testing.T) {
	playJobRows(t, []jobRow{
		{"XACK q g 1-1", 0, "group set q g --history 0 --backoff 0s,0s", "Changed"},
		{"PING", 64, "group set q g --backoff 2m,1m", "the first backoff exceeds the longest"},
		{"", 0, "job show q 1-1", "unknown"},
		{"", 64, "group set q g --ack-wait 0", "at least"},
		{"", 64, "group set q g --history 5", "with a unit"},
		{"", 64, "stream set q --max-age 0", "at least"},
	})
}

func TestJobWaitExitsWithTheOutcome(t *testing.T) {
	playJobRows(t, []jobRow{
		{"", 6, "job wait q 1-1 --timeout 50ms", "still running"},
		{"XQ.ACK q g 1-1 fine", 0, "job wait q 1-1", "result fine"},
		{"XQ.NACK q g c FAIL IDS 1 2-1 ERROR bad", 3, "job wait q 2-1 --json", `"error": "bad"`},
		{"XQ.ABORT q 4-1", 4, "job wait q 4-1", "cancelled"},
		{"", 5, "job wait q 9-9", "--history"},
		{"XQ.SCHEDULE q later IN 3600000 * k a", 6, "job wait q later --timeout 50ms", "still scheduled"},
		{"XQ.ALTER q GROUP g UNSET DEADLETTER; XQ.NACK q g c FATAL IDS 1 3-1", 3, "job wait q 3-1", "parked"},
		{"XDEL q 2-1; XQ.REDRIVE {q}.dead q g - +", 0, "consume q -g g -n 1", `"b"`},
		{"", 0, "job wait q 2-1", "done"},
	})
}

func TestJobsAndDeadLettersAreFoundByTheirFields(t *testing.T) {
	playJobRows(t, []jobRow{
		{"XQ.NACK q g c FAIL IDS 3 1-1 2-1 3-1 ERROR bad\x1b", 0, "job find q k=b", "dead 1 k=b bad"},
		{"XQ.ALTER q GROUP g UNSET HISTORY", 0, "job find q k=a --limit 1", "dead 1 k=a bad"},
		{"", 0, "job find q k=a --limit 2 --json", `"truncated": false`},
		{"XDEL q 2-1", 0, "job find q k=b", "dead 1 k=b bad"},
		{"", 0, "job find q k=b --until 1-1", "No jobs"},
		{"", 0, "job find q k=c", "waiting 0 k=c"},
		{"", 0, "job find q k=c --since yesterday --json", `"jobs": []`},
		{"XQ.SCHEDULE q later IN 3600000 * k c", 0, "job find q k=c --since yesterday", "scheduled 0 k=c"},
		{"", 0, "job find q k=c --limit 1", "There are more"},
		{strings.Repeat("XADD q * k d;", 100) + "XADD q * k d last 1", 0, "job find q k=d --limit 101", "last=1"},
		{"", 1, "job find q k=none -g plain", "not a work queue"},
		{"ACL SETUSER ann on nopass ~q +@stream", 1, "job find q k=b --user ann", "{q}.dead"},
		{"", 0, "dlq list q --filter k=b --limit 1", "2-1 g 1 k=b bad"},
		{"", 0, "dlq list q --filter dead-reason=expired", "No dead letters"},
		{"", 64, "dlq redrive q -g g --filter k", "field=value"},
		{"", 64, "dlq redrive q -g g --filter k=a 1-1", "cannot be combined"},
		{"", 0, "dlq redrive q -g g --filter k=none", "Redrove 0"},
		{"", 0, "dlq redrive q --filter k=a", "Redrove 2"},
		{"", 0, "dlq list q --limit 1", "k=b"},
	})
}

func TestJobIsFoundBeforeTheFirstWorker(t *testing.T) {
	playJobRows(t, []jobRow{
		{"XADD new 1-1 k v; XQ.SCHEDULE new 2030-12 IN 3600000 * k v", 0, "job show new 1-1", "waiting"},
		{"", 0, "job show new 1-1 -g workers", "waiting"},
		{"", 0, "job show new 2030-12", "scheduled"},
		{"", 1, "job show new 9-9", "has no work queue"},
		{"", 6, "job wait new 1-1 --timeout 300ms", "waiting"},
		{"", 1, "job show q 4-1 -g misspelled", "misspelled"},
	})
}

func TestLimitIsNotConfirmedForJobsThatItKeeps(t *testing.T) {
	playJobRows(t, []jobRow{
		{"XGROUP CREATE new g 0 MKSTREAM; XADD new 1 k a; XADD new 2 k b; XADD new 3 k c", 64, "stream set new --max-len 1", "deletes 2 of 3 entries"},
		{"XQ.SET new GROUP g ACKWAIT 60000", 0, "stream set new --max-len 1", "Changed"},
		{"", 64, "group set new g --unset ack-wait", "lets retention delete up to 3 unfinished jobs"},
		{"XQ.ALTER new ACKED", 0, "group set new g --unset ack-wait", "Changed"},
		{"", 64, "stream set q --max-len 1", "deletes up to 3 of 4 entries"},
	})
}

func TestSettingsThatDeleteKeysAreExplained(t *testing.T) {
	const loses = "this lets MAXAGE delete latest entries too"
	playJobRows(t, []jobRow{
		{"XADD rows * id 1 gone false; XADD rows * id 2 gone true; XADD rows * id gone", 64, "stream set rows --compact-by id --tombstone gone",
			"field id, and each key whose latest entry has a true value in the field gone (such tombstones are 1 of the newest 3 entries)"},
		{"XQ.ALTER rows COMPACTBY id", 0, "stream set rows --max-age 24h", "warning: " + loses},
		{"", 0, "stream info rows", "max-age"},
		{"", 64, "stream set rows --max-len 1", "deletes 2 of 3 entries, and lets MAXLEN delete latest entries too"},
		{"", 0, "stream create feed --compact-by id --max-age 24h", "warning: " + loses},
	})
}

func TestLaterLossesAreConfirmedOnAnEmptyQueue(t *testing.T) {
	playJobRows(t, []jobRow{
		{"XGROUP CREATE new g 0 MKSTREAM", 0, "group set new g --filter type=mial", "warning: this skips all later entries that do not match the filter type=mial"},
		{"XQ.SET new MAXLEN 0 ACKED", 64, "group set new g --filter type=maul", "lets retention delete them unprocessed"},
		{"XADD old 1 k v; XQ.SET old MAXLEN 0 ACKED", 64, "group create old g --from end", "lets retention delete up to 1 entry"},
		{"", 0, "group set q g --unset history", "warning: this deletes the states and results"},
	})
}

func TestEntryThatAPlainGroupHasReceivedIsNoJob(t *testing.T) {
	const read = "XADD log 1-1 k v; XGROUP CREATE log plain 0; XREADGROUP GROUP plain c STREAMS log >"
	playJobRows(t, []jobRow{
		{read, 1, "job show log 1-1", "has no work queue"},
		{"XACK log plain 1-1", 1, "job show log 1-1", "has no work queue"},
		{"", 1, "job wait log 1-1 --timeout 1m", "has no work queue"},
		{"", 1, "job show log 1-1 -g plain", "not a work queue"},
		{"", 1, "job wait log 1-1 -g workers --timeout 1m", "workers"},
		{"", 1, "job cancel log 1-1", "in no work queue"},
		{"XADD log 2-1 k v", 0, "job show log 2-1", "waiting"},
	})
}

func TestInvalidSettingsFailBeforeTheConfirmation(t *testing.T) {
	playJobRows(t, []jobRow{
		{"XADD p 1-1 k a", 1, "stream set p --max-len 0", "--max-len 0 needs --acked"},
		{"", 1, "stream set p --max-age 1ms --unset max-age", "--max-age is named twice"},
		{"", 0, "stream set q --max-len 4 --yes", "Changed"},
		{"", 1, "group set q g --unset ack-wait", "need --ack-wait"},
		{"", 1, "group set q g --expire 1s --group-idle 1m", "--group-idle must be greater than --ack-wait"},
	})
}

func TestKeyedStreams(t *testing.T) {
	playJobRows(t, []jobRow{
		{"", 1, "stream get q a", "is not compacted"},
		{"", 1, "stream create t --tombstone gone", "--tombstone needs --compact-by"},
		{"", 1, "stream create t --key-field a --compact-by b", "same field as --key-field"},
		{"", 1, "stream info t", "t"},
		{"", 1, "stream set q --compact-after 1h", "--compact-after needs --compact-by"},
		{"XQ.NACK q g c FAIL IDS 2 1-1 2-1", 0, "stream set q --compact-by k --compact-after 1h --yes", "Changed"},
		{"", 64, "stream set q --compact-after 30m", "deletes the replaced entries that are older than 30"},
		{"", 0, "stream set q --compact-after 2h", "Changed"},
		{"", 0, "stream get q a", "3-1 k=a"},
		{"", 0, "stream get q b --json", `"id": "2-1"`},
		{"", 1, "stream get q \x1b", `has no entry with k="\x1b"`},
		{"", 0, "stream info q", "keys 3 tombstones 0 replaced 1"},
		{"", 1, "dlq redrive q -g g --filter k=*", "redrove 1 dead letter, but the server keeps 1,"},
		{"", 1, "dlq redrive q -g g", "the same value of k, or retention has deleted that key, the dead letter is obsolete"},
		{"", 1, "stream set q --unique-by k", "--unique-by cannot be combined with --compact-by: unset the stream's --compact-by first"},
		{"", 0, "stream set q --unique-by k --unset compact-by", "Changed"},
		{"", 0, "produce q --from " + os.DevNull, "open job has absorbed"},
		{"XADD q * k z; XADD q * k z", 0, "stream info q", "open jobs 1 duplicates 1"},
	})
}
