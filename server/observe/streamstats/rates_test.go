package streamstats_test

import (
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/server/observe/streamstats"
)

func TestAddedIncludesRemovedEntries(t *testing.T) {
	for _, add := range []string{"XADD s * f v", "XADD s MAXLEN 10 * f v", "XADD s MAXLEN 0 * f v"} {
		a, rates := newApplier(), new(streamstats.Rates)
		var top stats.Stream
		for range 70 {
			a.do("XADD", "slow", "*", "f", "v")
			for range 10 {
				a.now += 100
				a.do(strings.Fields(add)...)
			}
			o := a.statsOptions()
			o.By, o.Most, o.Growth = stats.ByAdded, 1, rates.Growth
			top = streamstats.List(streamstats.Views{a.machine.View()}, o).Shown[0]
		}
		if top.Name != "s" || top.Added < 595 || top.Added > 605 {
			t.Errorf("%s: %s is first with %d entries a minute, want s with 600", add, top.Name, top.Added)
		}
	}
}

func TestAddedIsEstimatedWithoutSamples(t *testing.T) {
	a := newApplier()
	for range 700 {
		a.now += 100
		a.do("XADD", "s", "MAXLEN", "100", "*", "f", "v")
	}
	if s, _ := (streamstats.Views{a.machine.View()}).Stream(0, []byte("s"), a.statsOptions()); s.Added < 590 || s.Added > 610 {
		t.Errorf("%d entries a minute, want 600", s.Added)
	}
}
