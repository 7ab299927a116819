package flowchart

import (
	"slices"
	"strings"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/server/xq"
)

const (
	maxRows    = 12
	maxColumns = 5
	// If a graph has too many rows, it keeps endRows at each end, and up to urgentRows in between.
	endRows, urgentRows = 2, 3
)

// Box is some steps in one row of the graph. They have the same type, unless the graph is too large.
type Box struct {
	Steps  []xq.Step // in the order in which they run
	Types  []string  // sorted
	States []xq.StateCount
	// Stages is the number of depths that the steps have. If it exceeds 1, some follow each other.
	Stages int
}

func newBox(steps []xq.Step) *Box {
	depths := map[int]bool{}
	for _, s := range steps {
		depths[s.Depth] = true
	}
	return &Box{Steps: steps, Types: typesOf(steps), States: xq.CountStates(steps), Stages: len(depths)}
}

// Title returns the types of the steps, or their number if the names do not fit.
func (b *Box) Title() string {
	const maxLen = 40
	names := strings.Join(b.Types, ", ")
	if len(b.Types) > 1 && len(names) > maxLen {
		return display.Count(len(b.Types), "type", "types")
	}
	return display.Text(names).Short()
}

// State returns the most urgent state of the steps.
func (b *Box) State() string { return b.States[0].State }

// Part is the share of one state in the bar of a box, in percent.
type Part struct {
	State string
	Span
}

// Parts divides the bar of a box among its states. A single failure among thousands remains visible.
func (b *Box) Parts() (parts []Part) {
	const minWidth = 3.0
	rest := 100 - minWidth*float64(len(b.States))

	x := 0.0
	for _, c := range slices.Backward(b.States) {
		width := minWidth + rest*float64(c.Steps)/float64(len(b.Steps))
		parts = append(parts, Part{c.State, Span{Percent(x), Percent(width)}})
		x += width
	}
	return parts
}

// band is the steps of one row, before they are divided into boxes.
type band struct {
	steps  []xq.Step
	folded bool // it replaces rows that did not fit, and is one box
}

// boxesOf divides steps, which are sorted by depth, into rows of boxes.
func boxesOf(steps []xq.Step) (rows [][]*Box) {
	for _, b := range fold(bandsOf(steps)) {
		rows = append(rows, b.boxes())
	}
	return rows
}

// bandsOf returns a band for each depth. Consecutive depths with the same types share one, so a chain
// of one type is one box.
func bandsOf(steps []xq.Step) (bands []band) {
	var lastTypes []string
	for len(steps) > 0 {
		n := slices.IndexFunc(steps, func(s xq.Step) bool { return s.Depth != steps[0].Depth })
		if n < 0 {
			n = len(steps)
		}

		types := typesOf(steps[:n])
		if !slices.Equal(types, lastTypes) {
			bands = append(bands, band{})
		}
		last := &bands[len(bands)-1]
		last.steps = append(last.steps, steps[:n]...)
		steps, lastTypes = steps[n:], types
	}
	return bands
}

func typesOf(steps []xq.Step) (types []string) {
	for _, s := range steps {
		types = append(types, s.Type)
	}
	slices.Sort(types)
	return slices.Compact(types)
}

// fold limits the number of bands. It keeps those at both ends and the most urgent ones, and joins
// each run of the others.
func fold(bands []band) (kept []band) {
	if len(bands) <= maxRows {
		return bands
	}

	var inner [][]xq.Step
	for _, b := range bands[endRows : len(bands)-endRows] {
		inner = append(inner, b.steps)
	}
	urgent := mostUrgent(inner, urgentRows)
	stays := func(i int) bool {
		return i < endRows || i >= len(bands)-endRows || slices.Contains(urgent, i-endRows)
	}

	for i, b := range bands {
		if stays(i) || stays(i-1) {
			kept = append(kept, b)
			continue
		}
		last := &kept[len(kept)-1]
		last.steps = append(last.steps, b.steps...)
		last.folded = true
	}
	return kept
}

// mostUrgent returns the indexes of the n sets of steps that deserve the most attention. Among equally
// urgent sets, it prefers earlier ones, which shows how far a chain has come.
func mostUrgent(sets [][]xq.Step, n int) []int {
	indexes := make([]int, len(sets))
	ranks := make([]int, len(sets))
	for i, steps := range sets {
		indexes[i] = i
		ranks[i] = xq.Rank(xq.CountStates(steps)[0].State)
	}

	slices.SortStableFunc(indexes, func(a, b int) int { return ranks[a] - ranks[b] })
	return indexes[:n]
}

// boxes returns a box for each type. If there are too many, the least urgent types share one.
func (b band) boxes() (boxes []*Box) {
	if b.folded {
		return []*Box{newBox(b.steps)}
	}

	types := xq.ByType(b.steps)
	var alone []int
	if len(types) > maxColumns {
		alone = mostUrgent(types, maxColumns-1)
	}

	var others []xq.Step
	for i, steps := range types {
		if alone == nil || slices.Contains(alone, i) {
			boxes = append(boxes, newBox(steps))
		} else {
			others = append(others, steps...)
		}
	}
	if others != nil {
		boxes = append(boxes, newBox(others))
	}
	return boxes
}
