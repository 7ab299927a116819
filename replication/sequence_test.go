package replication_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/replication"
)

func (l *lists) Rejects(*replication.Request) []byte                   { return nil }
func (l *lists) TransactionNote([]*replication.Request, uint32) []byte { return nil }
func (l *lists) RejectsNote([]byte, int64) []byte                      { return nil }
func (l *lists) ReturnsData(r *replication.Request) bool               { return word(r, 0) == "HUGE" }
func (l *lists) ReplySize(*replication.Request, int64) int64           { return 600 << 10 }

// runSequence submits units, which are separated by semicolons. Commas separate the commands of a
// transaction. The requests in before precede it in the same entry. It returns the replies of the commands that have run.
func (h *harness) runSequence(units string, before ...*replication.Request) string {
	h.t.Helper()
	r, done := h.request(replication.Read)
	r.Sequence = true
	var slots []slot
	for unit := range strings.SplitSeq(units, ";") {
		for i, line := range strings.Split(unit, ",") {
			c, s := h.request(replication.Change, strings.Fields(line)...)
			if i == 0 {
				c.Step = replication.Begins
			}
			if line == unit {
				c.Step |= replication.Single
			}
			switch name := word(c, 0); {
			case name == "LEN" || name == "HUGE":
				c.Kind = replication.Read
			case name == "POP" && line == unit:
				c.Step |= replication.Stops
				r.Kind = replication.Change
			default:
				c.InExec, r.Kind = true, replication.Change
			}
			r.Exec, slots = append(r.Exec, c), append(slots, s)
		}
	}
	h.Submit(append(before, r))
	done.want(h.t, "+OK\r\n")
	var replies []string
	for i, s := range slots {
		if answered := len(s.reply) > 0; answered != (i < len(r.Exec)) {
			h.t.Fatalf("%s: %d commands have run, but command %d has %d replies", units, len(r.Exec), i, len(s.reply))
		} else if answered {
			words := strings.Fields(<-s.reply)
			replies = append(replies, strings.TrimPrefix(words[len(words)-1], ":"))
		}
	}
	return strings.Join(replies, " ")
}

func TestSequenceRunsItsLeadingUnits(t *testing.T) {
	for _, row := range []struct {
		name, units, replies, list string
		entries                    int
	}{
		{"all in one entry", "PUSH l a; LEN l, PUSH l b; POP l; LEN l", "1 1 2 a 1", "[b]", 1},
		{"a command would block", "PUSH l a; POP l; POP l; PUSH l b", "1 a", "[]", 1},
		{"the first would block", "POP l; PUSH l a", "", "[]", 0},
		{"only reads", "LEN l; LEN l, LEN m", "0 0 0", "[]", 0},
		{"large replies", "HUGE l, PUSH l a; HUGE l, PUSH l b; HUGE l, PUSH l c", "0 1 1 2", "[a b]", 1},
		{"a large transaction", "HUGE l, HUGE l, HUGE l, PUSH l a; PUSH l b", "0 0 0 1", "[a]", 1},
	} {
		t.Run(row.name, func(t *testing.T) {
			h := start(t)
			must.OK(t, h.Raise(feature.Sequences))
			h.submit(replication.Change, "PUSH", "m2", "v").want(t, ":1\r\n")
			var before int
			h.Inspect(func(replication.StateMachine, int64) { before = h.lists.entries })
			if got := h.runSequence(row.units); got != row.replies {
				t.Errorf("got the replies %q, want %q", got, row.replies)
			}
			h.Inspect(func(replication.StateMachine, int64) {
				if list, entries := fmt.Sprint(h.lists.values["l"]), h.lists.entries-before; list != row.list || entries != row.entries {
					t.Errorf("the list is %s after %d log entries, want %s after %d", list, entries, row.list, row.entries)
				}
			})
			h.waitBlocked(0)
		})
	}
}

func TestSequenceNeverTakesTheDataOfAWaiter(t *testing.T) {
	for _, row := range []struct {
		name           string
		level          uint32
		units, replies string
	}{
		{"served in between", feature.Sequences, "FILL l 1; LEN l; FILL l 2; POP l", "+OK 0 +OK 1"},
		{"a later piece stops", feature.Sequences, "FILL l 1; POP l; PUSH m a", "+OK"},
		{"older level", feature.Sequences - 1, "FILL l 1; LEN l", "+OK"},
		{"the same transaction looks at the list", feature.Sequences, "FILL l 1, LEN l; LEN l", "+OK 1"},
	} {
		t.Run(row.name, func(t *testing.T) {
			h := start(t)
			must.OK(t, h.Raise(row.level))
			waiter := h.submit(replication.Change, "POP", "l")
			h.waitBlocked(1)
			if got := h.runSequence(row.units); got != row.replies {
				t.Errorf("got the replies %q, want %q", got, row.replies)
			}
			waiter.want(t, "$1\r\n1\r\n")
			h.submit(replication.Read, "LEN", "m").want(t, ":0\r\n")
		})
	}
}

// HINT wakes the first waiter, which gets nothing. Until that is known, no waiter can be selected for later data.
func TestSequenceNeverTakesTheDataOfAWaiterInFlight(t *testing.T) {
	for waiters := 1; waiters <= 2; waiters++ {
		h := start(t)
		must.OK(t, h.Raise(feature.Sequences))
		first := h.submit(replication.Change, "POP", "l")
		for range waiters - 1 {
			h.submit(replication.Change, "POP", "l")
		}
		h.waitBlocked(waiters)
		hint, _ := h.request(replication.Change, "HINT", "l")
		if got := h.runSequence("FILL l 1; POP l", hint); got != "+OK" {
			t.Fatalf("with %d waiters, got the replies %q", waiters, got)
		}
		first.want(t, "$1\r\n1\r\n")
	}
}

func TestSequenceIsShortenedOnlyBetweenUnits(t *testing.T) {
	begins, inner := &replication.Request{Step: replication.Begins}, &replication.Request{}
	r := replication.Request{Exec: []*replication.Request{begins, inner, inner, begins, begins, inner, begins}}
	var sizes []int
	r.KeepWhile(func(unit []*replication.Request) bool {
		sizes = append(sizes, len(unit))
		return len(unit) != 2
	})
	if !slices.Equal(sizes, []int{3, 1, 2}) || len(r.Exec) != 4 {
		t.Errorf("saw units of %v commands, and kept %d commands", sizes, len(r.Exec))
	}
}
