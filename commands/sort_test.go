package commands_test

import (
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/state/hashslot"
)

// With several partitions BY and GET may read keys of the sorted key's slot only, whatever the elements are.
func TestSortReadsNoKeysOfOtherPartitions(t *testing.T) {
	a := newApplier()
	a.machine.SetInitialSlots(hashslot.InitialRange(1, 2), nil)
	a.do("RPUSH", "q", "1", "2")
	for command, option := range map[string]string{
		"SORT q BY w_*": "BY", "SORT q GET w_*": "GET", "SORT_RO q BY q*": "BY", "SORT q GET *{q}": "GET", "SORT q BY {*}{q}": "BY", "SORT q GET {q*": "GET",
		"SORT q BY {q}* GET {p}*": "GET", "SORT q BY w_* STORE {q}2": "BY",
		"SORT q BY {q}*": "", "SORT q GET w{q}_*->f GET #": "", "SORT q BY nosort GET x": "", "SORT q BY {q}* STORE {q}2": "",
	} {
		got := a.do(strings.Fields(command)...)
		want := "-ERR " + option + " option of SORT denied in Cluster mode when keys formed by the pattern may be in different slots."
		if option == "" && got[0] == '-' || option != "" && !strings.HasPrefix(got, want) {
			t.Errorf("%s: %q", command, got)
		}
	}
}

// A long list can have a node of only empty elements. Below level 5, scripts got null for those.
func TestSortReturnsEmptyElementsOfALongList(t *testing.T) {
	for level, scriptGetsNull := range map[uint32]bool{4: true, 5: false} {
		a := applierAt(level)
		a.do(append([]string{"RPUSH", "l"}, make([]string, 300)...)...)
		want := "*300\r\n" + strings.Repeat("$0\r\n\r\n", 300)
		for _, command := range []string{"SORT l ALPHA", "SORT_RO l GET #", "SORT l BY nosort", "LRANGE l 0 -1"} {
			if got := a.do(strings.Fields(command)...); got != want {
				t.Errorf("%s at level %d: %d nulls", command, level, strings.Count(got, "$-1"))
			}
		}
		if got := a.do("EVAL", "return redis.call('sort', 'l')", "0"); strings.Contains(got, "$-1") != scriptGetsNull {
			t.Errorf("a script at level %d: %d nulls", level, strings.Count(got, "$-1"))
		}
	}
}
