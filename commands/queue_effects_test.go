package commands_test

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/blocking"
	"github.com/millrace-io/millrace/internal/testing/suite"
)

// Readers are woken when an entry that blocked others leaves the PEL, whichever command removed it. A client that watches or caches
// the stream is notified when the stream shrinks.
func TestQueueEffects(t *testing.T) {
	for _, row := range []struct {
		settings, command string
		wakes, shorter    bool
	}{
		{"", "XDELEX s DELREF IDS 1 1-0", true, true},
		{"", "XDELEX s IDS 1 1-0", false, true},
		{"", "XTRIM s DELREF MINID 2", true, true},
		{"", "XCLAIM s g b 0 9-0", true, false}, // 9-0 was deleted
		{"", "XAUTOCLAIM s g b 1000 9-0", true, false},
		{"DEADLETTER 1 {s}dead", "XREADGROUP GROUP g a STREAMS s 0", true, true},
		{"DEADLETTER 1 {s}dead", "XNACK s g FAIL IDS 1 1-0", true, true},
		{"", "XACK s g 1-0", true, true},
	} {
		a := newApplier()
		for _, line := range []string{
			"XADD s 1-0 k x", "XADD s 2-0 k x", "XADD s 9-0 k y", "XGROUP CREATE s g 0", "XQ.SET s MAXLEN 0 ACKED",
			"XQ.SET s GROUP g ACKWAIT 1000 ORDERBY k " + row.settings, "XREADGROUP GROUP g a STREAMS s >", "XDEL s 9-0",
		} {
			if reply := a.do(strings.Fields(line)...); reply[0] == '-' {
				t.Fatal(line, reply)
			}
		}
		before, length := version(a, "s"), a.do("XLEN", "s")
		a.index++
		a.machine.Begin(a.index, a.now)
		a.machine.Apply(a.request(strings.Fields(row.command)...), 0, nil)
		ready, _ := a.machine.Ready()
		if wakes := slices.ContainsFunc(ready, func(s blocking.Signal) bool { return s.Name == "s" }); wakes != row.wakes {
			t.Errorf("%s: wakes readers: %v", row.command, wakes)
		}
		changed := version(a, "s") != before
		if shorter := a.do("XLEN", "s") != length; shorter != row.shorter || shorter && !changed {
			t.Errorf("%s: shorter: %v, changes a watched key: %v", row.command, shorter, changed)
		}
	}
}

// A queue cannot become its own dead-letter stream, because a failing entry would grow and loop forever. Nor can it move to another
// slot, where no client would find its dead letters.
func TestQueueStaysInTheSlotOfItsDeadLetters(t *testing.T) {
	a := newApplier()
	a.do("XGROUP", "CREATE", "s", "g", "0", "MKSTREAM")
	a.do("XQ.SET", "s", "GROUP", "g", "ACKWAIT", "1000", "DEADLETTER", "1", "{s}dead")
	for _, line := range []string{"RENAME s {s}dead", "RENAMENX s {s}dead", "COPY s {s}dead", "COPY s {s}dead DB 1"} {
		if got := a.do(strings.Fields(line)...); got != "-ERR A stream can't be its own dead-letter stream\r\n" {
			t.Errorf("%s: %q", line, got)
		}
	}
	_, dump, _ := strings.Cut(a.do("DUMP", "s"), "\r\n")
	dump = strings.TrimSuffix(dump, "\r\n")
	for key, want := range map[string]string{
		"{s}dead": "-ERR A stream can't be its own dead-letter stream\r\n",
		"other":   "-CROSSSLOT Keys in request don't hash to the same slot\r\n",
		"{s}more": "+OK\r\n",
	} {
		if got := a.do("RESTORE", key, "0", dump); got != want {
			t.Errorf("RESTORE as %s: %q", key, got)
		}
	}
}

// One command creates a limited number of dead letters, of limited total size. The remaining entries are left for the next command.
func TestDeadLettersOfOneCommandAreLimited(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race, and runs on one goroutine")
	for _, row := range []struct {
		id             string
		entries, bytes int
		limit          int
	}{
		{">", 3000, 1, 1000}, {"0", 3000, 1, 1000}, {">", 100, 100_000, 12}, {"0", 100, 100_000, 12},
	} {
		a := newApplier()
		for range row.entries {
			a.do("XADD", "s", "*", "f", strings.Repeat("v", row.bytes))
		}
		a.do("XGROUP", "CREATE", "s", "g", "0")
		a.do("XQ.SET", "s", "GROUP", "g", "ACKWAIT", "1000", "DEADLETTER", "1", "{s}dead")
		a.do("XREADGROUP", "GROUP", "g", "a", "STREAMS", "s", ">")
		a.now += 1000
		for n := 1; n <= 2; n++ {
			a.do("XADD", "s", "*", "f", "v") // a read that has nothing to return would run more rounds
			reply := a.do("XREADGROUP", "GROUP", "g", "a", "STREAMS", "s", row.id)
			var dead int
			if _, err := fmt.Sscanf(a.do("XLEN", "{s}dead"), ":%d", &dead); err != nil || dead == 0 || dead > n*row.limit {
				t.Errorf("%s of %d entries of %d bytes: %d are dead after %d reads, at most %d should be: %.80q", row.id, row.entries, row.bytes, dead, n, n*row.limit, reply)
			}
		}
	}
}

// The server log explains why entries cannot be dead-lettered, once a minute rather than once per entry.
func TestLogSaysWhyEntriesAreHeld(t *testing.T) {
	a := newApplier()
	var log strings.Builder
	a.machine = commands.NewMachine(a.table, 16, slog.New(slog.NewTextHandler(&log, nil)))
	a.machine.AtLevel(a.table.Level())
	for _, line := range []string{
		"SET {s}dead x", "XADD s 1-0 f v", "XADD s 2-0 f v", "XGROUP CREATE s g 0", "XQ.SET s GROUP g ACKWAIT 1000 DEADLETTER 1 {s}dead",
		"XREADGROUP GROUP g a STREAMS s >", "XNACK s g FAIL IDS 1 1-0", "XNACK s g FAIL IDS 1 2-0",
	} {
		if reply := a.do(strings.Fields(line)...); reply[0] == '-' {
			t.Fatal(line, reply)
		}
	}
	for lines := 1; lines <= 2; lines++ {
		if got := log.String(); strings.Count(got, "\n") != lines || !strings.Contains(got, "stream=s deadletter={s}dead") {
			t.Errorf("want %d lines in\n%s", lines, got)
		}
		a.now += 60_000
		a.do("XREADGROUP", "GROUP", "g", "a", "STREAMS", "s", ">")
	}
}

// A dead letter stays where it is as long as its entry can't be added again.
func TestRedriveKeepsWhatDoesNotFit(t *testing.T) {
	a := newApplier()
	for _, line := range []string{
		"XADD s 1-0 f v", "XGROUP CREATE s g 0", "XQ.SET s GROUP g ACKWAIT 1000 DEADLETTER 1 {s}dead", "XREADGROUP GROUP g a STREAMS s >",
		"XNACK s g FAIL IDS 1 1-0", "XDEL s 1-0", "XSETID s 18446744073709551615-18446744073709551615",
	} {
		if reply := a.do(strings.Fields(line)...); reply[0] == '-' {
			t.Fatal(line, reply)
		}
	}
	if got := a.do("XQ.REDRIVE", "{s}dead", "s", "g", "-", "+"); !strings.HasSuffix(got, ":0\r\n") || a.do("XLEN", "{s}dead") != ":1\r\n" {
		t.Errorf("%q, and %q are left", got, a.do("XLEN", "{s}dead"))
	}
}

func TestDeadLettersInAnotherSlotGetANameThatWorks(t *testing.T) {
	for _, row := range []struct{ stream, deadKey, want string }{
		{"orders", "orders-dlq", "{orders}-dlq"},
		{"orders", "dlq", "{orders}.dlq"},
		{"orders", "{dead}letters", "{orders}.{dead}letters"},
		{"{eu}orders", "orders-dlq", "{eu}.orders-dlq"},
		{"{eu}orders", "orders", "{eu}.orders"},
		{"a}b", "dlq", ""},
		{"a\r\nb", "dlq", ""},
	} {
		a := newApplier()
		a.do("XGROUP", "CREATE", row.stream, "g", "0", "MKSTREAM")
		set := func(deadKey string) string {
			return a.do("XQ.SET", row.stream, "GROUP", "g", "ACKWAIT", "1000", "DEADLETTER", "5", deadKey)
		}
		reply := set(row.deadKey)
		_, example, _ := strings.Cut(strings.TrimSuffix(reply, "'\r\n"), ", for example '")
		if !strings.HasPrefix(reply, "-CROSSSLOT ") || !strings.Contains(reply, "hash tag") || example != row.want {
			t.Errorf("%q for %q: %q", row.deadKey, row.stream, reply)
		}
		if row.want != "" && set(row.want) != "+OK\r\n" {
			t.Errorf("%q does not work for %q", row.want, row.stream)
		}
	}
}
