package commands_test

import (
	"bufio"
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/millrace-io/millrace/commands/commandstest"
	"github.com/millrace-io/millrace/resp/wire"

	"github.com/millrace-io/millrace/internal/testing/suite"
)

// asker sends commands to one core and keeps its state.
type asker struct {
	conn commandstest.Conn
	fail func(format string, args ...any)
}

func newAsker(fail func(format string, args ...any)) *asker {
	conn, err := commandstest.NewCore().Reset(wire.RESP2)
	if err != nil {
		fail("%v", err)
	}
	return &asker{conn, fail}
}

func (a *asker) ask(t *testing.T, args ...string) any {
	words := make([][]byte, len(args))
	for i, w := range args {
		words[i] = []byte(w)
	}
	reply, err := a.conn.Do(words)
	if err != nil {
		a.fail("%q: %v", args, err)
	}
	return parseReply(t, bufio.NewReader(bytes.NewReader(reply)))
}

// asNumber returns a cursor as sent by clients that store it as a floating-point number: JavaScript clients, and scripts that use
// tonumber.
func asNumber(cursor string) string {
	n, _ := strconv.ParseFloat(cursor, 64)
	return strconv.FormatFloat(n, 'f', -1, 64)
}

// SCAN returns every key that exists from the first call to the last, and no key that never exists. Other keys may be added and
// deleted between calls. Millrace also never returns a key twice.
func TestScanGuarantee(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		a := newAsker(rt.Fatalf)
		name := func(label string) string { return fmt.Sprint(label, rapid.IntRange(0, 60).Draw(rt, label)) }
		stay := map[string]bool{}
		for range rapid.IntRange(0, 60).Draw(rt, "keys") {
			stay[name("stay")] = true
		}
		for k := range stay {
			a.ask(t, "XADD", k, "1-0", "f", "v")
		}
		var found []string
		for cursor, calls := "0", 0; calls == 0 || cursor != "0"; calls++ {
			if calls > 500 {
				rt.Fatalf("no end after %d calls", calls)
			}
			for range rapid.IntRange(0, 6).Draw(rt, "changes") {
				if rapid.Bool().Draw(rt, "comes") {
					a.ask(t, "XADD", name("passing"), "*", "f", "v")
				} else {
					a.ask(t, "DEL", name("passing"))
				}
			}
			count := strconv.Itoa(rapid.IntRange(1, 20).Draw(rt, "count"))
			reply := a.ask(t, "SCAN", cursor, "COUNT", count).([]any)
			cursor = asNumber(reply[0].(string))
			for _, k := range reply[1].([]any) {
				found = append(found, k.(string))
			}
		}
		for k := range stay {
			if !slices.Contains(found, k) {
				rt.Fatalf("%s was there all the time and was not returned", k)
			}
		}
		slices.Sort(found)
		for i, k := range found {
			if !stay[k] && !strings.HasPrefix(k, "passing") {
				rt.Fatalf("%s was never there", k)
			}
			if i > 0 && found[i-1] == k {
				rt.Fatalf("%s returned twice", k)
			}
		}
	})
}

// SCAN accepts cursors of any age, and also numbers that it has never returned.
func TestScanTakesAnyCursor(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race, and runs on one goroutine")
	rapid.Check(t, func(rt *rapid.T) {
		a := newAsker(rt.Fatalf)
		for i := range 30 {
			a.ask(t, "XADD", fmt.Sprint("k", i), "1-0", "f", "v")
		}
		cursor := strconv.FormatUint(rapid.Uint64().Draw(rt, "cursor"), 10)
		for calls := 0; calls == 0 || cursor != "0"; calls++ {
			if calls > 30 {
				rt.Fatalf("no end after %d calls", calls)
			}
			cursor = a.ask(t, "SCAN", cursor, "COUNT", "3").([]any)[0].(string)
			if asNumber(cursor) != cursor {
				rt.Fatalf("cursor %s is not one for every client", cursor)
			}
		}
	})
}

// Below level 3, an older cluster node may have to parse the cursor, and all replicas of a logged script must get the same cursor.
// Otherwise a standalone node can use short cursors immediately.
func TestShortCursorsWaitForOtherNodes(t *testing.T) {
	for _, row := range []struct {
		name               string
		level              uint32
		standalone, logged bool
		short              bool
	}{
		{name: "cluster", level: 2},
		{name: "upgraded cluster", level: 3, short: true},
		{name: "alone", level: 2, standalone: true, short: true},
		{name: "script, alone", level: 2, standalone: true, logged: true},
		{name: "script, upgraded", level: 3, logged: true, short: true},
	} {
		a := applierAt(row.level)
		if row.standalone {
			a.machine.SetStandalone()
		}
		a.do("SET", "a", "1") // slot 15495
		a.do("SET", "b", "1") // slot 3300
		var reply []byte
		if row.logged {
			reply = []byte(a.do("EVAL", "return redis.call('SCAN', 0, 'COUNT', 1)", "0"))
		} else {
			reply, _, _ = a.machine.Read(a.request("SCAN", "0", "COUNT", "1"), a.now, false, nil)
		}
		page := parseReply(t, bufio.NewReader(bytes.NewReader(reply))).([]any)
		if short := len(page[0].(string)) < 14; short != row.short {
			t.Errorf("%s: the cursor is %s", row.name, page[0])
		}
	}
}
