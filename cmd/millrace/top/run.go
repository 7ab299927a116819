package top

import (
	"errors"
	"io"
	"os"
	"time"

	tea "charm.land/bubbletea/v2"

	"github.com/millrace-io/millrace/server/observe/overview"
)

// refreshEvery is the interval between reports.
const refreshEvery = 2 * time.Second

// Ask fetches the node's report. Run never calls it concurrently.
type Ask func() (*overview.Report, error)

// Run displays the report and refreshes it until the user quits.
func Run(first *overview.Report, fetch Ask, out io.Writer) error {
	_, err := tea.NewProgram(newModel(first, fetch, os.Getenv("NO_COLOR") != ""), tea.WithOutput(out)).Run()
	if errors.Is(err, tea.ErrInterrupted) {
		return nil
	}
	return err
}

// fetchResult is the result of fetch.
type fetchResult struct {
	report *overview.Report
	err    error
}

// model is the state of the screen. Bubble Tea never calls its methods concurrently.
type model struct {
	fetch Ask
	plain bool // disables colours, regardless of the background

	report *overview.Report // the latest report
	err    error            // why the last refresh failed

	colours       colours
	width, height int
	lines         []string
	first         int // index of the first line on the screen
}

func newModel(first *overview.Report, fetch Ask, noColor bool) *model {
	m := &model{fetch: fetch, report: first, plain: noColor, colours: unknownBackground}
	if noColor {
		m.colours = plain
	}
	return m
}

// Init implements tea.Model.
func (m *model) Init() tea.Cmd { return tea.Batch(tea.RequestBackgroundColor, m.scheduleRefresh()) }

// scheduleRefresh fetches the next report after refreshEvery.
func (m *model) scheduleRefresh() tea.Cmd {
	return tea.Tick(refreshEvery, func(time.Time) tea.Msg {
		report, err := m.fetch()
		return fetchResult{report, err}
	})
}

// Update implements tea.Model.
func (m *model) Update(msg tea.Msg) (tea.Model, tea.Cmd) {
	var next tea.Cmd
	switch msg := msg.(type) {
	case tea.WindowSizeMsg:
		m.width, m.height = msg.Width, msg.Height
	case tea.BackgroundColorMsg:
		if !m.plain {
			m.colours = newColours(msg.IsDark())
		}
	case fetchResult:
		m.err = msg.err
		if msg.err == nil {
			m.report = msg.report
		}
		next = m.scheduleRefresh()
	case tea.KeyPressMsg:
		next = m.press(msg.String())
	}
	m.draw()
	return m, next
}

func (m *model) press(key string) tea.Cmd {
	switch key {
	case "q", "ctrl+c":
		return tea.Quit
	case "ctrl+z":
		return tea.Suspend
	case "up", "k":
		m.first--
	case "down", "j":
		m.first++
	case "pgup":
		m.first -= m.height - 1
	case "pgdown", "space":
		m.first += m.height - 1
	case "home":
		m.first = 0
	case "end":
		m.first = len(m.lines)
	}
	return nil
}

// draw renders the lines and clamps the scroll position.
func (m *model) draw() {
	p := page{width: m.width, colours: m.colours}
	if m.err != nil {
		p.paragraph("", p.bad, "Refresh failed: "+m.err.Error()+". Showing metrics from "+m.report.At.Local().Format(time.TimeOnly)+"; retrying.")
		p.lines = append(p.lines, "")
	}
	p.report(m.report)
	m.lines = p.lines
	m.first = max(min(m.first, len(m.lines)-m.height+1), 0)
}
