package plot

import (
	"fmt"
	"math"
	"slices"
	"strings"
)

// box is the drawing area: 2 units wide per step of the series, and high units tall.
type box struct {
	high float64
	end  float64 // the value at its upper edge
}

// point is a value at an x position in the box.
type point struct{ x, value float64 }

// draw draws the steps that have data as a filled line, with a band from the lowest to the highest values. If peaks is set, the line
// follows the highest values and there is no band. Parts above the threshold late get the CSS class "late".
func (b box) draw(steps []step, peaks, band bool, late float64) string {
	var out strings.Builder
	for _, run := range runs(steps) {
		if !run[0].Known {
			continue
		}
		highs := line(run, func(s step) float64 { return s.High })
		main := highs
		if !peaks {
			main = line(run, func(s step) float64 { return s.Mean })
		}
		for _, p := range splitAt(main, late) {
			b.line(&out, p)
		}
		if lows := line(run, func(s step) float64 { return s.Low }); band && !peaks && b.isWide(lows, highs) {
			slices.Reverse(lows)
			fmt.Fprintf(&out, `<path class="band" d="%sz"/>`, b.path(append(highs, lows...)))
		}
	}
	return out.String()
}

// line returns the points for consecutive steps: one in the middle of each step, and one at each end of the sequence.
func line(run []step, value func(step) float64) []point {
	last := run[len(run)-1]
	points := []point{{2 * float64(run[0].from), value(run[0])}}
	for _, s := range run {
		points = append(points, point{float64(s.from + s.to), value(s)})
	}
	return append(points, point{2 * float64(last.to), value(last)})
}

// line draws a segment of a line and fills the area below it.
func (b box) line(out *strings.Builder, p segment) {
	if p.late {
		out.WriteString(`<g class="late">`)
	}
	first, last := p.points[0], p.points[len(p.points)-1]
	area := append(slices.Clone(p.points), point{last.x, 0}, point{first.x, 0})
	fmt.Fprintf(out, `<path class="area" d="%sz"/><path class="line" d="%s"/>`, b.path(area), b.path(p.points))
	if p.late {
		out.WriteString(`</g>`)
	}
}

// isWide reports whether a band is wide enough to be visible next to the line.
func (b box) isWide(lows, highs []point) bool {
	for i := range lows {
		if b.high*(highs[i].value-lows[i].value)/b.end > 2 {
			return true
		}
	}
	return false
}

// path formats points as relative integer coordinates, which is compact: 6 KB for a day at one point per minute.
func (b box) path(points []point) string {
	var out strings.Builder
	x0, y0 := 0, 0
	for i, p := range points {
		x, y := int(math.Round(p.x)), int(math.Round(b.high*(1-min(max(p.value, 0)/b.end, 1))))
		switch {
		case i == 0:
			fmt.Fprintf(&out, "M%d %dl", x, y)
		case i == 1:
			fmt.Fprintf(&out, "%d %d", x-x0, y-y0)
		default:
			fmt.Fprintf(&out, " %d %d", x-x0, y-y0)
		}
		x0, y0 = x, y
	}
	return strings.ReplaceAll(out.String(), " -", "-")
}

// segment is a part of a line that is entirely above or entirely below a limit.
type segment struct {
	late   bool
	points []point
}

// splitAt splits a line where it crosses limit. A limit of 0 yields a single segment.
func splitAt(line []point, limit float64) []segment {
	if limit <= 0 {
		limit = math.Inf(1)
	}
	parts := []segment{{line[0].value > limit, line[:1:1]}}
	for i, p := range line[1:] {
		now := &parts[len(parts)-1]
		if before := line[i]; (p.value > limit) != now.late {
			cross := point{before.x + (p.x-before.x)*(limit-before.value)/(p.value-before.value), limit}
			now.points = append(now.points, cross)
			parts = append(parts, segment{!now.late, []point{cross}})
			now = &parts[len(parts)-1]
		}
		now.points = append(now.points, p)
	}
	return parts
}
