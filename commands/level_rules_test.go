package commands_test

import (
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/state/keyspace"
)

// A log entry must always have the effect that it had when it was written, so a corrected rule applies only from the level that
// introduced it.
func TestCorrectedRulesWaitForTheirLevel(t *testing.T) {
	for _, row := range []struct {
		name       string
		commands   string // separated by ;
		was, since string // expected in the last reply, below the rule's level and at that level
		from       uint32 // the rule's level; 0 means 2
	}{
		{"a trim overtakes a group", "XGROUP CREATE s g 0; XREADGROUP GROUP g c COUNT 1 STREAMS s >; XTRIM s MAXLEN 1; XREADGROUP GROUP g c STREAMS s >; XINFO GROUPS s",
			"entries-read :2", "entries-read :3", 0},
		{"XGROUP CREATE with too high a counter", "XGROUP CREATE s g 0 ENTRIESREAD 1000000; XINFO GROUPS s", "entries-read :1000000", "entries-read :3", 0},
		{"XGROUP SETID with too high a counter", "XGROUP CREATE s g 0; XGROUP SETID s g 2-0 ENTRIESREAD 9; XINFO GROUPS s", "entries-read :9", "entries-read :3", 0},
		{"XSETID below the counter of a group", "XGROUP CREATE s g 0; XREADGROUP GROUP g c STREAMS s >; XDEL s 1-0 2-0; XSETID s 3-0 ENTRIESADDED 1; XINFO GROUPS s",
			"entries-read :3", "entries-read :1", 0},
		{"DELREF of an entry that is gone", "XGROUP CREATE s g 0; XREADGROUP GROUP g c STREAMS s >; XDEL s 1-0; XTRIM s MAXLEN 0 DELREF; XPENDING s g - + 9",
			"1-0", "*0", 0},
		{"an idempotent ID of a stream ahead of the clock", "XADD s 99999999999999-0 a b; XCFGSET s IDMP-DURATION 1; XADD s IDMP p i * v 1; (wait); XADD s IDMP p i * v 2; XLEN s",
			":5", ":6", 0},
		{"a dead letter comes back to a queue that keeps only what is not acknowledged", "XGROUP CREATE s g 0; XQ.SET s MAXLEN 0 ACKED; " +
			"XQ.SET s GROUP g ACKWAIT 1000 DEADLETTER 1 {s}d; XREADGROUP GROUP g c STREAMS s >; XNACK s g FATAL IDS 1 1-0; XQ.REDRIVE {s}d s g - +; XRANGE s - + COUNT 1",
			"2-0", "1-0", 3},
		{"two groups have their dead letters in each other's stream", "XGROUP CREATE s g 0; XGROUP CREATE {s}d h 0 MKSTREAM; " +
			"XQ.SET s GROUP g ACKWAIT 1000 DEADLETTER 1 {s}d; XQ.SET {s}d GROUP h ACKWAIT 1000 DEADLETTER 1 s; XREADGROUP GROUP g c STREAMS s >; " +
			"XNACK s g FATAL IDS 1 1-0; XREADGROUP GROUP h c STREAMS {s}d >; XNACK {s}d h FATAL IDS 1 1700000000000-0; XLEN s", ":4", ":3", 3},
		{"BITOP XOR of one string", "SET a abc; BITOP XOR to a; GET to", "\x00\x00\x00", "abc", 3},
		{"ZREMRANGEBYLEX of members with different scores", "ZADD z 1 c 2 a; ZREMRANGEBYLEX z [c +; ZRANGE z 0 -1", "*0", "a", 3},
		{"XQ.ALTER of a missing group", "XQ.ALTER s GROUP g ACKWAIT 1000 BATCH 2", "NOGROUP", "BATCH needs ORDERBY", 5},
		{"rawget without a key", "EVAL return(rawget({})) 0", "$-1", "value expected", 5},
		{"the iterator of ipairs with two wrong arguments", "EVAL return((ipairs({}))(1,{})) 0", "table expected", "number expected", 8},
		{"XQ.ALTER of a missing stream", "XQ.ALTER missing MAXLEN -1", "no such key", "MAXLEN is 0 or more", 5},
	} {
		from := max(row.from, 2)
		for level, want := range map[uint32]string{from - 1: row.was, from: row.since} {
			a := applierAt(level)
			reply := ""
			for command := range strings.SplitSeq("XADD s 1-0 f v; XADD s 2-0 f v; XADD s 3-0 f v; "+row.commands, "; ") {
				if command == "(wait)" {
					a.now += 2000
					continue
				}
				reply = a.do(strings.Fields(command)...)
			}
			if got := strings.ReplaceAll(reply, "\r\n", " "); !strings.Contains(got, want) {
				t.Errorf("%s, level %d: %q, want %q", row.name, level, got, want)
			}
		}
	}
}

// Without its form, an import would learn only halfway that the node lacks the level.
func TestEachVersionOfDumpNeedsItsLevel(t *testing.T) {
	for version := byte(6); keyspace.DumpLevel([]byte{'M', 'R', version}) != 0; version++ {
		dump := string([]byte{'M', 'R', version})
		for _, args := range [][]string{{"RESTORE", "k", "0", dump}, {"XQ.RESTORE", "k", "source", dump}} {
			r := newApplier().request(args...)
			if got, _ := r.Command.Needs(r.Args); got != keyspace.DumpLevel([]byte(dump)) {
				t.Errorf("%s of version %d needs level %d", args[0], version, got)
			}
		}
	}
}
