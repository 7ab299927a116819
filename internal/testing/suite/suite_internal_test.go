package suite

import "testing"

func TestEachMarkRunsInItsSuites(t *testing.T) {
	for _, test := range []struct {
		mark     Mark
		selected string
		race     bool
		needs    string
	}{
		{NoRace, "quick", false, ""},
		{NoRace, "quick", true, "all"},
		{NoRace, "gate", true, "all"},
		{NoRace, "all", true, ""},
		{Gate, "quick", false, "gate"},
		{Gate, "quick", true, "gate"},
		{Gate, "gate", false, ""},
		{Gate, "all", true, ""},
		{Trials, "quick", false, "all"},
		{Trials, "gate", false, "all"},
		{Trials, "all", true, ""},
	} {
		if got := needed(test.mark, test.selected, test.race); got != test.needs {
			t.Errorf("%+v: needs %q", test, got)
		}
	}
}
