package console

import (
	"html"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/server/observe/overview"
)

var noon = time.Date(2026, 12, 20, 12, 0, 0, 0, time.Local)

// caughtUp returns an import that is ready to switch.
func caughtUp() *overview.Import {
	return &overview.Import{Began: noon.Add(-time.Hour), Heard: noon, Past: []float64{2, 4, 0}, Every: 2, ImportReport: overview.ImportReport{
		ID: "a", Name: "old", From: "redis://ann@old", Version: "Redis 7.0.15", To: "mill:6379", Stage: overview.Following, InStep: true,
		KeysThere: 2000, Keys: 2000, Size: 5e9, Copied: 5e9, Copying: 600,
		Left:    []overview.LeftBehind{{Kind: "values of the module ReJSON", Count: 2, Examples: []display.Text{"cfg:ui", "cfg:flags"}}},
		Clients: 97, Programs: []overview.OldProgram{{Name: "checkout", User: "shop", Clients: 96, Hosts: []display.Text{"10.0.4.7"}, InAll: 1}},
	}}
}

func importHTML(t *testing.T, m *overview.Import, mayControl bool) string {
	t.Helper()
	var b strings.Builder
	page := newImportPage(m, &overview.Report{At: noon, Standalone: true}, mayControl)
	if err := templates()["moving"].ExecuteTemplate(&b, "main", &view{Data: page}); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

var (
	tags        = regexp.MustCompile(`<[^>]*>`)
	moveButtons = regexp.MustCompile(`action="/moving/(\w+)"`)
)

func TestImportPageInEachState(t *testing.T) {
	type move = *overview.Import
	copying := func(m move) { m.Stage, m.InStep, m.Keys, m.Copied = overview.Copying, false, 1240, 3e9 }
	const undo, export = "millrace import --undo-fence --from redis://ann@old", "millrace export --addr mill:6379 --to dump.rdb"
	for _, row := range []struct {
		name                 string
		state                func(move)
		buttons, text, lacks string // the texts are separated by |
	}{
		{"copying", copying, "stop", "has copied 60%.|Redis 7.0.15|Keys 1,240 of 2,000 Size 3 GB of 5 GB|Time remaining 6 minutes|ReJSON, 2: cfg:ui, cfg:flags", "Replicating"},
		{"size not known", func(m move) { copying(m); m.Size, m.KeysThere, m.Clients, m.Programs = 0, -1, -1, nil }, "stop", "has copied 1,240 keys.", "%|remaining|-1|connected"},
		{"behind", func(m move) { m.InStep, m.Behind, m.Waiting = false, 180, 212e6 }, "stop", "is 3 minutes behind.|disk: 212 MB", "cut over now"},
		{"no answer", func(m move) { m.InStep, m.Behind = false, -1 }, "stop", "getting no response|lag is unknown", "Replicating"},
		{"in step", func(move) {}, "switch stop", "You can cut over now.|Cut over to Millrace|Stop import|checkout|And 1 other client|mill:6379", undo},
		{"by itself", func(m move) { m.AtOnce = true }, "stop", "cuts over automatically", "cut over now"},
		{"switch ordered", func(m move) { m.Action = overview.Switch }, "", "is cutting over", "cut over now"},
		{"stop ordered", func(m move) { m.Action = overview.Stop }, "", "is being stopped", "cut over now"},
		{"switching", func(m move) { m.Stage, m.Fenced = overview.Switching, true }, "", "is cutting over", "clients are not affected|" + undo},
		{"moved", func(m move) { m.Stage, m.Fenced, m.Moved, m.Compared, m.Took = overview.Moved, true, 2000, 1000, 0.4 }, "forget", "completed at 12:00|Verified equal 1,000|400 ms|" + undo + "|" + export, "FLUSHALL|Still"},
		{"stopped", func(m move) { copying(m); m.Stage = overview.Stopped }, "forget", "was stopped at 12:00. Clients of old are not affected|Partially copied|Start over", "remaining|" + undo},
		{"failed", func(m move) { m.Stage, m.Error = overview.Failed, "they differ" }, "forget", "failed at|they differ|Clients of old are not affected", undo},
		{"failed with a fence", func(m move) { m.Stage, m.Fenced = overview.Failed, true }, "forget", "may still be rejecting writes|" + undo, "Clients of old are not affected"},
		{"silent", func(m move) { m.Silent, m.Heard = true, noon.Add(-7*time.Minute) }, "forget", "stopped reporting at 11:53|import for 7 minutes", "Replicating|in sync|cut over now|Still|less than|clients are not affected"},
		{"silent in the switch", func(m move) { m.Silent, m.Stage, m.Fenced = true, overview.Switching, true }, "forget", "may be rejecting writes|" + undo, "is cutting over"},
	} {
		m := caughtUp()
		row.state(m)
		page := importHTML(t, m, true)
		text := html.UnescapeString(tags.ReplaceAllString(page, ""))
		for want, texts := range map[bool]string{true: row.text, false: row.lacks} {
			for part := range strings.SplitSeq(texts, "|") {
				if strings.Contains(text, part) != want {
					t.Errorf("%s: says %q: %v\n%s", row.name, part, !want, text)
				}
			}
		}
		var buttons []string
		for _, found := range moveButtons.FindAllStringSubmatch(page, -1) {
			buttons = append(buttons, found[1])
		}
		if got := strings.Join(buttons, " "); got != row.buttons {
			t.Errorf("%s: buttons %q, want %q", row.name, got, row.buttons)
		}
		if strings.Contains(importHTML(t, m, false), "<button") {
			t.Errorf("%s: a user who may only look has a button", row.name)
		}
	}
}

func TestNamesOfAnImportStayText(t *testing.T) {
	const hostile = `'"><img src=x>;` + "\xff"
	for _, stage := range overview.Stages {
		m := caughtUp()
		m.Stage, m.ID, m.Name, m.From, m.To, m.Version, m.Error = stage, hostile, hostile, hostile, hostile, hostile, hostile
		m.Left[0] = overview.LeftBehind{Kind: hostile, Count: 1, Examples: []display.Text{hostile}}
		m.Programs[0] = overview.OldProgram{Name: hostile, User: hostile, Hosts: []display.Text{hostile}}
		page := importHTML(t, m, true)
		if strings.Contains(page, "<img") || m.Ended() && !strings.Contains(html.UnescapeString(page), `--from ''\''"><img src=x>;\xff'`) {
			t.Errorf("%s: %s", stage, page)
		}
	}
}
