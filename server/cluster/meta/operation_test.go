package meta_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/state/hashslot"
	"github.com/millrace-io/millrace/server/cluster/meta"
)

// arranged returns a state in which partition 1 was placed, and is being split.
func arranged(t *testing.T) *meta.State {
	s := full(t)
	must(t, s, meta.PlaceArgs(1, []uint64{3}, "ordered")...)
	must(t, s, meta.CmdSplit, "1", "8000", "it is large")
	return s
}

func layoutOf(s *meta.State) (text string) {
	for _, p := range s.Layout() {
		text += fmt.Sprintf("%d:%d%v ", p.Number, p.Len(), p.Nodes)
	}
	return fmt.Sprint(text, len(s.Migrations()))
}

func TestOperationsAreAppliedAndCancelled(t *testing.T) {
	s := arranged(t)
	before, _ := s.Partition(1)
	low, high := hashslot.Assignment{Range: hashslot.Range{First: before.First, End: 8000}, Version: 1}, hashslot.Assignment{Range: hashslot.Range{First: 8000, End: before.End}, Version: 1}
	for _, step := range []struct {
		words []string
		want  string
	}{
		{meta.HandedArgs(2, low, high), "0:5462[] 1:2538[3] 2:5461[] 3:2923[3] 0"},
		{meta.HandedArgs(2, high, low), "0:5462[] 1:2538[3] 2:5461[] 3:2923[3] 0"}, // a late duplicate from a slow leader
		{meta.PlaceArgs(3, nil, ""), "0:5462[] 1:2538[3] 2:5461[] 3:2923[] 0"},
		{[]string{meta.CmdMerge, "3", ""}, "0:5462[] 1:2538[3] 2:5461[] 3:2923[3] 1"},
		{meta.HandedArgs(4, hashslot.Assignment{Version: 2}, hashslot.Assignment{Range: before.Range, Version: 2}), "0:5462[] 1:5461[3] 2:5461[] 0"},
		{[]string{meta.CmdSplit, "0", "100", ""}, "0:5462[] 1:5461[3] 2:5461[] 4:0[] 5:0[] 2"},
		{[]string{meta.CmdCancel}, "0:5462[] 1:5461[3] 2:5461[] 4:0[] 1"},
	} {
		must(t, s, step.words...)
		if layoutOf(s) != step.want {
			t.Fatalf("after %v: %s, want %s", step.words, layoutOf(s), step.want)
		}
	}
}

func TestRejectedOperationsChangeNothing(t *testing.T) {
	for want, row := range map[string]struct {
		state func(*testing.T) *meta.State
		words []string
	}{
		"no such partition":                   {full, []string{meta.CmdSplit, "3", "1", ""}},
		"can be split at a slot from":         {full, []string{meta.CmdSplit, "1", "5461", ""}},
		"must stay on all nodes":              {full, meta.PlaceArgs(0, []uint64{3}, "")},
		"listed twice":                        {full, meta.PlaceArgs(1, []uint64{3, 3}, "")},
		meta.ErrLeaving.Error():               {full, meta.PlaceArgs(1, []uint64{1}, "")},
		"no slot migration is in progress":    {full, []string{meta.CmdCancel}},
		"wait for it to finish, or cancel it": {arranged, []string{meta.CmdMerge, "2", ""}},
	} {
		s := row.state(t)
		before := text(dump(t, s))
		if _, err := apply(s, row.words...); err == nil || !strings.Contains(err.Error(), want) || text(dump(t, s)) != before {
			t.Errorf("%v: %v, want %q and the same state", row.words, err, want)
		}
	}
}

func TestSplitInheritsThePinFromLevel5(t *testing.T) {
	for _, row := range []struct{ level, why, want string }{{"4", "ordered", ""}, {"5", "ordered", "ordered"}, {"5", "a node is full", ""}} {
		s := full(t)
		must(t, s, meta.CmdSet, "level", row.level)
		must(t, s, meta.PlaceArgs(1, []uint64{3}, row.why)...)
		must(t, s, meta.CmdSplit, "1", "8000", "ordered")
		if p, _ := s.Partition(3); p.Why != row.want {
			t.Errorf("%+v: got %q", row, p.Why)
		}
	}
}
