package meta_test

import (
	"testing"

	"github.com/millrace-io/millrace/internal/state/hashslot"
	"github.com/millrace-io/millrace/server/cluster/meta"
)

func TestRoleChangesAreSequential(t *testing.T) {
	s := arranged(t)
	_, err := apply(s, meta.SideArgs(0, meta.Demotes, "{}", nil)...)
	wantIs(t, err, meta.ErrBusy) // a split is under way
	must(t, s, meta.SideArgs(0, meta.Follows, "a b", nil)...)
	if step, role, text := s.Role(); step != 1 || role != meta.Follows || text != "a b" {
		t.Errorf("side %d, %s, %q", step, role, text)
	}
	before := text(dump(t, s))
	of := func(end uint16) *meta.TakeoverLayout {
		return &meta.TakeoverLayout{LastOperation: 9, Highest: 7, Partitions: []meta.Partition{
			{Assignment: hashslot.Assignment{Range: hashslot.Range{End: 100}, Version: 3}}, {Number: 5, Assignment: hashslot.Assignment{Range: hashslot.Range{First: 100, End: end}, Version: 1}},
		}}
	}
	for why, words := range map[string][]string{
		"made from an earlier one": meta.SideArgs(0, meta.Leads, "", nil),
		"an unknown role":          meta.SideArgs(1, "rests", "", nil),
		"slots are missing":        meta.SideArgs(1, meta.Leads, "", of(16000)),
		"a standby moves":          meta.PlaceArgs(0, []uint64{3}, ""),
	} {
		if _, err := apply(s, words...); err == nil || text(dump(t, s)) != before {
			t.Errorf("%s: %v, or something has changed", why, err)
		}
	}
	must(t, s, meta.SideArgs(1, meta.Leads, "", of(16384))...)
	must(t, s, meta.CmdSplit, "5", "8000", "")
	if got, want := layoutOf(s), "0:100[] 5:16284[] 8:0[] 1"; got != want {
		t.Errorf("after the takeover and a split: %s, want %s", got, want)
	}
}
