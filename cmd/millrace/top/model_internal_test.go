package top

import (
	"errors"
	"strings"
	"testing"
	"time"

	tea "charm.land/bubbletea/v2"
	"github.com/charmbracelet/x/ansi"

	"github.com/millrace-io/millrace/server/observe/overview"
)

// report returns a report with the given sentence.
func report(sentence string) *overview.Report {
	r := &overview.Report{Sentence: sentence, At: time.Date(2026, 12, 20, 12, 0, 0, 0, time.Local)}
	for i := range 30 {
		r.Nodes = append(r.Nodes, overview.Node{Addr: string(rune('a' + i%26)), State: "up"})
	}
	return r
}

// shown returns the screen after the messages.
func shown(m *model, messages ...tea.Msg) []string {
	for _, msg := range messages {
		m.Update(msg)
	}
	return strings.Split(m.View().Content, "\n")
}

func key(code rune) tea.Msg { return tea.KeyPressMsg{Code: code} }

func TestScreenFollowsTheWindow(t *testing.T) {
	m := newModel(report("Healthy"), nil, false)
	if content := m.View().Content; content != "" {
		t.Errorf("without a size it shows %q", content)
	}
	for _, size := range [][2]int{{80, 24}, {200, 60}, {20, 5}, {1, 1}, {3, 2}, {80, 24}} {
		lines := shown(m, tea.WindowSizeMsg{Width: size[0], Height: size[1]})
		if len(lines) != size[1] {
			t.Errorf("%d lines for a height of %d", len(lines), size[1])
		}
		for _, line := range lines {
			if w := ansi.StringWidth(line); w > size[0] {
				t.Errorf("a line of %d for a width of %d: %q", w, size[0], line)
			}
		}
	}
}

func TestArrowsScroll(t *testing.T) {
	m := newModel(report("Healthy"), nil, false)
	all := len(shown(m, tea.WindowSizeMsg{Width: 80, Height: 100})) - 1
	shown(m, tea.WindowSizeMsg{Width: 80, Height: 11})
	for _, row := range []struct {
		key   rune
		first int
	}{
		{tea.KeyUp, 0}, {tea.KeyDown, 1}, {tea.KeyDown, 2}, {tea.KeyUp, 1}, {tea.KeyPgDown, 11}, {tea.KeyPgUp, 1},
		{tea.KeyHome, 0}, {tea.KeyEnd, len(m.lines) - 10}, {tea.KeyDown, len(m.lines) - 10}, {tea.KeyPgDown, len(m.lines) - 10},
	} {
		if lines := shown(m, key(row.key)); m.first != row.first || !strings.Contains(lines[10], "q quit") {
			t.Errorf("%s: from line %d, want %d, with the last line %q", tea.Key{Code: row.key}, m.first, row.first, lines[10])
		}
	}
	shown(m, tea.WindowSizeMsg{Width: 80, Height: all})
	if m.first != 0 {
		t.Errorf("a window that grows begins at line %d", m.first)
	}
}

func TestKeysEnd(t *testing.T) {
	for _, press := range []tea.KeyPressMsg{{Code: 'q', Text: "q"}, {Code: 'c', Mod: tea.ModCtrl}} {
		_, next := newModel(report(""), nil, false).Update(press)
		if next == nil {
			t.Errorf("%s does nothing", press)
		} else if _, quits := next().(tea.QuitMsg); !quits {
			t.Errorf("%s does not end it", press)
		}
	}
}

// The last report stays on screen while the node is unreachable, and the fetch is retried.
func TestNodeGoesAwayAndComesBack(t *testing.T) {
	m := newModel(report("Healthy"), nil, false)
	away := errors.New("dial tcp 127.0.0.1:6379: \x1b[2Jconnection refused")
	lines := shown(m, tea.WindowSizeMsg{Width: 200, Height: 24}, fetchResult{err: away})
	if want := `Refresh failed: dial tcp 127.0.0.1:6379: \x1b[2Jconnection refused. Showing metrics from 12:00:00`; !strings.Contains(ansi.Strip(lines[0]), want) {
		t.Errorf("it begins with %q", lines[0])
	}
	if ansi.Strip(lines[2]) != "Healthy" {
		t.Errorf("in place of the last figures: %q", lines[2])
	}
	if _, next := m.Update(fetchResult{err: away}); next == nil {
		t.Error("it does not ask again")
	}
	lines = shown(m, fetchResult{report: report("It is back.")})
	if ansi.Strip(lines[0]) != "It is back." {
		t.Errorf("after it came back: %q", lines[0])
	}
}

func TestColoursFitTheTerminal(t *testing.T) {
	const rgb = "\x1b[38;2;"
	for _, row := range []struct {
		name    string
		noColor bool
		colours bool
	}{{"colours", false, true}, {"NO_COLOR", true, false}} {
		m := newModel(report("Healthy"), nil, row.noColor)
		light := shown(m, tea.WindowSizeMsg{Width: 80, Height: 24}, tea.BackgroundColorMsg{Color: ansi.White})
		dark := shown(m, tea.BackgroundColorMsg{Color: ansi.Black})
		if has := strings.Contains(strings.Join(light, "\n"), rgb); has != row.colours {
			t.Errorf("%s: colours %v", row.name, has)
		}
		if same := strings.Join(light, "\n") == strings.Join(dark, "\n"); same == row.colours {
			t.Errorf("%s: the same on light and dark: %v", row.name, same)
		}
	}
}
