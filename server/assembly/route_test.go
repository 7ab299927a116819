package assembly

import (
	"fmt"
	"reflect"
	"slices"
	"testing"

	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/testing/resptest"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/server/routing"
	"github.com/millrace-io/millrace/server/servertest"
)

// The replies of a pipeline come in its order, whichever partition answers first. A command for
// several partitions returns what each of them has.
func TestRepliesOfSeveralPartitions(t *testing.T) {
	p := start(t, newDisk(), servertest.InPartitions(4))
	c := dial(t, p)
	var keys string
	for i := range 20 {
		keys += fmt.Sprint(" k", i)
	}
	for _, row := range []struct {
		command string
		want    any
	}{
		{"SET k0 zero", "OK"}, {"SET k1 one", "OK"}, {"SET k2 two", "OK"}, {"SET k3 three", "OK"},
		{"DBSIZE", int64(4)},
		{"MGET k3 k9 k0 k2 k3", []any{"three", nil, "zero", "two", "three"}},
		{"EXISTS k0 k1 k1 k9", int64(3)},
		{"TOUCH" + keys, int64(4)},
		{"XADD k7 1-1 f 7", "1-1"}, {"XADD k5 1-1 f 5", "1-1"}, {"XADD k6 2-1 f 6", "2-1"},
		{"XREAD COUNT 5 STREAMS k6 k4 k5 k7 0 0 0 1", []any{entries("k6", "2-1", "6"), entries("k5", "1-1", "5"), entries("k7", "1-1", "7")}},
		{"XREAD STREAMS k6 k5 9 9", nil},
		{"XREAD STREAMS k0 k5 0 0", resptest.Error("WRONGTYPE Operation against a key holding the wrong kind of value")},
		{"MSET k0 a k1 b k2 c", resptest.Error("CROSSSLOT Keys in request don't hash to the same slot")},
		{"MSET {k}0 a {k}1 b", "OK"},
		{"RENAME k0 k1", resptest.Error("CROSSSLOT Keys in request don't hash to the same slot")},
		{"WATCH k0 k1 k2", resptest.Error("CROSSSLOT Keys in request don't hash to the same slot")},
		{"XREAD MAXCOUNT 1 STREAMS k5 k6 0 0", []any{entries("k5", "1-1", "5")}},
		{"UNLINK k0 k1 k9", int64(2)}, {"DEL" + keys, int64(5)},
		{"DBSIZE", int64(2)},
		{"FLUSHALL", "OK"}, {"DBSIZE", int64(0)}, {"RANDOMKEY", nil}, {"KEYS *", []any{}},
	} {
		if got := c.Do(t, row.command); !reflect.DeepEqual(got, row.want) {
			t.Errorf("%s: %v, want %v", row.command, got, row.want)
		}
	}
}

func TestScanGoesOverAllPartitions(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; it sends its commands one at a time")
	t.Parallel()
	c := dial(t, start(t, newDisk(), servertest.InPartitions(128)))
	var sets []string
	for i := range 2000 {
		sets = append(sets, fmt.Sprint("SET k", i, " v"))
	}
	c.Exchange(t, sets...)
	names := scanned(t, c)
	slices.Sort(names)
	if len(slices.Compact(names)) != 2000 {
		t.Errorf("%d keys found", len(names))
	}
}

// entries returns a stream with one entry, as in the reply of XREAD.
func entries(key, id, value string) any {
	return []any{key, []any{[]any{id, []any{"f", value}}}}
}

func TestTransactionIsOfOnePartition(t *testing.T) {
	p := start(t, newDisk(), servertest.InPartitions(4))
	c := dial(t, p)
	const cross = resptest.Error("CROSSSLOT Keys in request don't hash to the same slot")
	table := routing.NewSlots(4)
	near := sibling(table, "k0", true)
	far := sibling(table, "k0", false)
	for _, row := range []struct {
		name  string
		queue []string
		want  any
	}{
		{"one partition", []string{"SET k0 1", "SET " + near + " 2"}, []any{"OK", "OK"}},
		{"two partitions", []string{"SET k0 3", "SET " + far + " 4"}, cross},
		{"a command for all", []string{"SET k0 3", "DBSIZE"}, cross},
		{"a scan", []string{"SCAN 0"}, cross},
		{"keys of one command", []string{"DEL k0 " + far}, cross},
		{"keys of one whose options are wrong", []string{"XREAD FOO STREAMS k0 " + far + " 0 0"}, cross},
		{"nothing on keys", []string{"PING"}, []any{"PONG"}},
	} {
		c.Must(t, "MULTI")
		for _, q := range row.queue {
			c.Must(t, q)
		}
		if got := c.Do(t, "EXEC"); !reflect.DeepEqual(got, row.want) {
			t.Errorf("%s: %v, want %v", row.name, got, row.want)
		}
		if v := c.Must(t, "GET k0"); v != "1" {
			t.Errorf("%s: k0 is %v", row.name, v)
		}
	}
	c.Must(t, "WATCH "+far)
	c.Must(t, "MULTI")
	c.Must(t, "GET k0")
	if got := c.Do(t, "EXEC"); got != cross {
		t.Errorf("watching a key of another partition: %v", got)
	}
	c.Must(t, "WATCH "+near)
	dial(t, p).Must(t, "SET "+near+" changed")
	c.Must(t, "MULTI")
	c.Must(t, "GET k0")
	if got := c.Do(t, "EXEC"); got != nil {
		t.Errorf("a watched key was changed: %v", got)
	}
}

// sibling returns a key in the same partition as another one, or in a different one.
func sibling(table *routing.Slots, of string, same bool) string {
	for i := 1; ; i++ {
		name := fmt.Sprint("k", i)
		if (table.OfKey([]byte(name)) == table.OfKey([]byte(of))) == same && keyspace.Slot([]byte(name)) != keyspace.Slot([]byte(of)) {
			return name
		}
	}
}
