package top

import (
	"fmt"
	"strings"
	"time"

	"github.com/charmbracelet/x/ansi"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/server/observe/overview"
)

// page is a report rendered as lines of at most width columns.
type page struct {
	colours
	width int
	lines []string
}

// Text returns the report as plain text, wrapped to width where possible.
func Text(r *overview.Report, width int) string {
	p := page{width: width}
	p.report(r)
	return strings.Join(p.lines, "\n") + "\n"
}

func (p *page) report(r *overview.Report) {
	p.paragraph("", p.strong, r.Sentence)
	p.paragraph("", p.quiet, summary(r))
	p.vitals(r)
	p.findings(r)
	if r.InAll > 0 {
		p.history(&r.History)
		p.streams(r)
	}
	p.nodes(r)
	p.notes(r)
}

// paragraph adds a prefix followed by wrapped text.
func (p *page) paragraph(sign string, style ansi.Style, text string) {
	indent := ansi.StringWidth(sign)
	for i, line := range strings.Split(ansi.Wrap(sanitize(text), max(p.width-indent, 1), ""), "\n") {
		if i > 0 {
			sign = strings.Repeat(" ", indent)
		}
		p.lines = append(p.lines, sign+style.Styled(line))
	}
}

func (p *page) heading(title, more string) {
	title = p.strong.Styled(title)
	if more != "" {
		title += "  " + p.quiet.Styled(more)
	}
	p.lines = append(p.lines, "", cut(title, p.width))
}

// summary describes the report's scope and time.
func summary(r *overview.Report) string {
	nodes := "standalone node"
	if !r.Standalone {
		nodes = display.Count(len(r.Nodes), "node", "nodes")
	}
	access := "authentication required"
	if r.Open {
		access = "no password"
	}
	if r.InAll > 0 {
		nodes += ", " + display.Count(r.InAll, "stream", "streams")
	}
	return nodes + " · " + access + " · " + r.At.Local().Format(time.DateTime)
}

// vitals adds a line for each resource that can cause an outage.
func (p *page) vitals(r *overview.Report) {
	all := r.Vitals()
	longest := 0
	for _, v := range all {
		longest = max(longest, ansi.StringWidth(v.Is))
	}
	p.lines = append(p.lines, "")
	for _, v := range all {
		is, style := fmt.Sprintf("%-6s  %s", v.Name, v.Is), ansi.Style(nil)
		if v.Harm {
			style = p.bad
		}
		indent := len("Writes") + gap + longest + gap
		if v.More == "" || p.width < 2*indent {
			p.paragraph("", style, is)
			continue
		}
		p.paragraph(style.Styled(is)+strings.Repeat(" ", indent-ansi.StringWidth(is)), p.quiet, v.More)
	}
}

func (p *page) notes(r *overview.Report) {
	if len(r.Notes) == 0 {
		return
	}
	p.heading("Notes", "")
	for _, note := range r.Notes {
		p.paragraph("· ", p.quiet, note)
	}
}

func (p *page) findings(r *overview.Report) {
	if len(r.Findings) == 0 {
		return
	}
	p.heading("Warnings", "")
	for _, i := range r.Findings[:min(len(r.Findings), overview.BriefFindings)] {
		sign := p.warning.Styled("·") + " "
		if i.Bad {
			sign = p.bad.Styled("!") + " "
		}
		p.paragraph(sign, nil, i.About+" "+i.Text)
	}
	if more := r.Further(overview.BriefFindings); more != "" {
		p.paragraph("  ", p.quiet, more)
	}
}
