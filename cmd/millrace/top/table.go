package top

import (
	"strings"

	"github.com/charmbracelet/x/ansi"
)

// table has text in its first columns and figures in the others.
type table struct {
	titles []string
	texts  int   // how many columns have text after the first one: at most one
	least  []int // columns that give way when a line is too short for all, the least important first
	rows   []row
}

type row struct {
	cells []string
	bad   bool
}

func (t *table) add(bad bool, cells ...string) {
	for i := range cells {
		cells[i] = visible(cells[i])
	}
	t.rows = append(t.rows, row{cells, bad})
}

const (
	gap     = 2  // between columns
	minName = 20 // columns give way to names up to this width
)

// widths returns the width of each column for lines of a width. A column without a figure has none, as one that gives way.
func (t *table) widths(line int) []int {
	widths := make([]int, len(t.titles))
	for i, title := range t.titles {
		for _, r := range t.rows {
			widths[i] = max(widths[i], ansi.StringWidth(r.cells[i]))
		}
		if widths[i] > 0 {
			widths[i] = max(widths[i], len(title))
		}
	}
	if t.texts > 0 { // one long text must not push out all columns
		widths[1] = min(widths[1], line*2/3, max(line-minName-gap, 0))
	}
	for _, i := range t.least {
		if line-figures(widths) >= min(widths[0], minName) {
			break
		}
		widths[i] = 0
	}
	room := max(line-figures(widths), 1)
	if t.texts > 0 && widths[0] > room { // both give way
		both := room + widths[1]
		widths[0] = min(widths[0], max(both/3, both-widths[1]))
		widths[1] = max(both-widths[0], 0)
	}
	widths[0] = min(widths[0], max(line-figures(widths), 1))
	return widths
}

// figures is the width of all columns but the first.
func figures(widths []int) (sum int) {
	for _, w := range widths[1:] {
		if w > 0 {
			sum += gap + w
		}
	}
	return sum
}

// lines returns the table with a line of titles.
func (t *table) lines(width int, c colours) []string {
	if len(t.rows) == 0 {
		return nil
	}
	widths := t.widths(width)
	out := []string{c.quiet.Styled(t.line(widths, t.titles))}
	for _, r := range t.rows {
		text := t.line(widths, r.cells)
		if r.bad {
			text = c.bad.Styled(text)
		}
		out = append(out, text)
	}
	return out
}

func (t *table) line(widths []int, cells []string) string {
	var b strings.Builder
	for i, cell := range cells {
		if widths[i] == 0 {
			continue
		}
		cell = cut(cell, widths[i])
		blank := strings.Repeat(" ", widths[i]-ansi.StringWidth(cell))
		switch {
		case i == 0:
			b.WriteString(cell + blank)
		case i <= t.texts:
			b.WriteString(strings.Repeat(" ", gap) + cell + blank)
		default:
			b.WriteString(strings.Repeat(" ", gap) + blank + cell)
		}
	}
	return strings.TrimRight(b.String(), " ")
}
