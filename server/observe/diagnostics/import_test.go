package diagnostics_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/millrace-io/millrace/server/observe/diagnostics"
	"github.com/millrace-io/millrace/server/observe/overview"
)

func second(n int) time.Time { return time.Unix(1_800_000_000+int64(n), 0) }

const (
	inStep = `{"id":"a","stage":"following","in_step":true}`
	behind = `{"id":"a","stage":"following","behind_seconds":9}`
)

func TestActionsReachTheImportOnlyWhileTheyApply(t *testing.T) {
	for _, row := range []struct {
		name, before string
		order        overview.Action
		at           int // the second at which the action is requested
		refused      bool
		after        string
		afterAt      int
		gets         overview.Action
	}{
		{"switch", inStep, overview.Switch, 1, false, inStep, 2, overview.Switch},
		{"switch while behind", behind, overview.Switch, 1, true, inStep, 2, ""},
		{"switch, and it falls behind", inStep, overview.Switch, 1, false, behind, 2, ""},
		{"switch, and the import freezes", inStep, overview.Switch, 1, false, inStep, 7, ""},
		{"switch while silent", inStep, overview.Switch, 6, true, inStep, 7, ""},
		{"switch, and a new import comes", inStep, overview.Switch, 5, false, `{"id":"b","stage":"following","in_step":true}`, 6, ""},
		{"stop", behind, overview.Stop, 1, false, behind, 2, overview.Stop},
		{"stop, and the import freezes", behind, overview.Stop, 1, false, behind, 60, overview.Stop},
		{"stop during the switch", `{"id":"a","stage":"switching"}`, overview.Stop, 1, true, `{"id":"a","stage":"moved"}`, 2, ""},
		{"forget what runs", inStep, overview.Forget, 1, true, inStep, 2, ""},
	} {
		var m diagnostics.Import
		if _, err := m.Report([]byte(row.before), second(0)); err != nil {
			t.Fatal(err)
		}
		if err := m.RequestAction(row.order, "a", second(row.at)); (err != nil) != row.refused {
			t.Errorf("%s: the order gets %v", row.name, err)
		}
		if got, err := m.Report([]byte(row.after), second(row.afterAt)); got != row.gets || err != nil {
			t.Errorf("%s: the import gets %q, %v", row.name, got, err)
		}
	}
}

func TestImportGoesSilentAndExpires(t *testing.T) {
	var m diagnostics.Import
	for i, text := range []string{inStep, `{"id":"b","stage":"copying"}`, `{"id":"a","stage":"resting"}`, `{"stage":"copying"}`, `[`} {
		if _, err := m.Report([]byte(text), second(0)); (err == nil) != (i == 0) {
			t.Errorf("%s: %v", text, err)
		}
	}
	if got := m.Get(second(5)); got.Silent {
		t.Error("silent too early")
	}
	if got := m.Get(second(6)); !got.Silent || !slices.Equal(got.Past, []float64{0, -1, -1, -1}) {
		t.Errorf("%+v", got)
	}
	if got := m.Get(second(24*3600 + 1)); got != nil {
		t.Errorf("after a day: %+v", got)
	}
}

func TestLagHistoryIsBoundedAndKeepsItsPeak(t *testing.T) {
	var m diagnostics.Import
	const end, peak = 20_000, 777
	for at := range end {
		lag := 0
		if at == peak {
			lag = 50
		}
		if _, err := m.Report(fmt.Appendf(nil, `{"id":"a","stage":"following","behind_seconds":%d}`, lag), second(at)); err != nil {
			t.Fatal(err)
		}
	}
	if got := m.Get(second(end)); len(got.Past) > 240 || got.Past[peak/int(got.Every)] != 50 || slices.Min(got.Past) != 0 {
		t.Errorf("each %v s: %v", got.Every, got.Past)
	}
}
