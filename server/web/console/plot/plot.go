package plot

import (
	"fmt"
	"html/template"
	"strconv"
	"strings"
	"time"

	"github.com/millrace-io/millrace/internal/stats"
)

// Plot is one metric over time. Plots of the same period are stacked vertically.
type Plot struct {
	What   string // for screen readers, such as "Entries added in the last day"; may contain untrusted names
	Series stats.TimeSeries
	Unit   Unit
	Peaks  bool    // the line shows the highest value of each step instead of the mean
	Late   float64 // threshold above which the line is red; 0 for none
	Limit  float64 // a capacity, such as the size of a disk, used as the highest tick; 0 for none

	Annotations []stats.Annotation // annotations within the series, in time order
	Numbered    bool               // number the annotations from 1, with links to AnnotationID

	// Begun is the time of the very first sample. No data exists before it.
	Begun time.Time

	Width, Height int // in pixels: the maximum width, and the height without badges
}

const (
	below = 22 // height of the time axis
	above = 8  // half the label height of the highest tick
)

// SVG draws the plot.
func (p *Plot) SVG(now time.Time) template.HTML {
	steps := reduce(p.Series, 2*p.Width/3)
	d := &drawing{Plot: p, now: now, up: above, high: p.Height - above - below}
	if p.Numbered {
		d.up = badgeArea
	}
	d.axis = newAxis(p.Unit, highest(steps), p.Limit, p.Late)
	d.writef(`<svg class="plot" height="%d"><g role="img" aria-label="%s">`, d.up+d.high+below, describe(p.What, p.Series, p.Unit, p.Peaks, now))
	d.gaps(steps)
	d.values()
	d.times()
	lines := box{high: float64(2 * d.high), end: d.axis.end}
	d.writef(`<svg viewBox="0 0 %d %d" preserveAspectRatio="none" y="%d" height="%d">%s</svg>`, max(2*len(p.Series.Steps), 1), 2*d.high, d.up, d.high, lines.draw(steps, p.Peaks, true, p.Late))
	positions := d.marks()
	d.WriteString(`</g>`)
	if p.Numbered {
		d.WriteString(numbers(p.Annotations, positions, now))
	}
	d.WriteString(`</svg>`)
	return template.HTML(d.String())
}

// drawing is a plot that is being rendered.
type drawing struct {
	*Plot
	strings.Builder
	now      time.Time
	axis     axis
	up, high int // top offset and height of the drawing area
}

func (d *drawing) writef(format string, args ...any) { fmt.Fprintf(d, format, args...) }

// position returns the x position of a time, from 0 at the left edge to 1 at the right.
func (d *drawing) position(at time.Time) float64 {
	return float64(at.Sub(d.Series.From)) / float64(max(end(d.Series).Sub(d.Series.From), 1))
}

// height returns the y position of a value, in pixels from the top.
func (d *drawing) height(value float64) float64 {
	return float64(d.up) + float64(d.high)*(1-value/d.axis.end)
}

// gaps shades the ranges without data, and labels those that are wide enough.
func (d *drawing) gaps(steps []step) {
	for _, run := range runs(steps) {
		if run[0].Known {
			continue
		}
		from, to := d.position(at(d.Series, run[0].from)), d.position(at(d.Series, run[len(run)-1].to))
		d.writef(`<rect class="none" x="%s" width="%s" y="%d" height="%d"/>`, percent(from), percent(to-from), d.up, d.high)
		if wide := to - from; wide > 0.25 {
			d.writef(`<text class="x%s" x="%s" y="%d">%s</text>`, minor(wide < 0.5), percent((from+to)/2), d.up+d.high*3/4+4, d.gapLabel(run))
		}
	}
}

// gapLabel explains why a gap has no data. The label is drawn between two ticks.
func (d *drawing) gapLabel(gap []step) string {
	if first := at(d.Series, gap[0].from); !d.Begun.IsZero() && first.Before(d.Begun) {
		if d.Series.Every >= day {
			return "data starts " + d.Begun.In(d.now.Location()).Format("2 January")
		}
		return "data starts " + When(d.Begun, d.now)
	}
	return "no data"
}

// minor returns the class for elements that are hidden on phones.
func minor(is bool) string {
	if is {
		return " wide"
	}
	return ""
}

// values draws the ticks of the value axis, on the left.
func (d *drawing) values() {
	for _, t := range d.axis.ticks() {
		class, y := "grid", d.height(t.value)
		if t.value == 0 {
			class = "zero"
		}
		d.writef(`<line class="%s" x2="100%%" y1="%[2]s" y2="%[2]s"/><text class="y" x="-8" y="%s">%s</text>`, class, short(y, 1), short(y+4, 0), t.label)
	}
}

const (
	timeTickWidth = 80 // pixels per label on the time axis
	nearNow       = 50 // pixels reserved for "now" on the right
)

// times draws the time axis.
func (d *drawing) times() {
	bottom := d.up + d.high
	from := d.Series.From.In(d.now.Location())
	isNow := d.now.Sub(end(d.Series)) < 2*d.Series.Every
	for _, m := range timeTicks(from, end(d.Series), max(d.Width/timeTickWidth, 1)) {
		pos := d.position(m.at)
		d.writef(`<line class="zero" x1="%[1]s" x2="%[1]s" y1="%d" y2="%d"/>`, percent(pos), bottom, bottom+4)
		if left := (1 - pos) * float64(d.Width); !isNow || left > nearNow {
			d.writef(`<text class="x%s" x="%s" y="%d">%s</text>`, minor(m.minor && d.Width > minDesktopWidth || (1-pos)*minPhoneWidth < nearNow+30), percent(pos), bottom+18, m.label)
		}
	}
	if isNow {
		d.writef(`<text class="now" x="100%%" y="%d">now</text>`, bottom+18)
	}
}

// marks draws a line for each annotation, and returns their positions. An annotation after the last step is drawn at the right edge.
func (d *drawing) marks() (positions []float64) {
	d.WriteString(`<g class="mark">`)
	for _, m := range d.Annotations {
		pos := min(max(d.position(m.At), 0), 1)
		d.writef(`<line x1="%[1]s" x2="%[1]s" y1="%d" y2="%d"/>`, percent(pos), d.up, d.up+d.high)
		positions = append(positions, pos)
	}
	d.WriteString(`</g>`)
	return positions
}

func percent(share float64) string { return short(100*share, 2) + "%" }

// short formats a number with at most the given number of decimals.
func short(v float64, decimals int) string {
	text := strconv.FormatFloat(v, 'f', decimals, 64)
	if decimals > 0 {
		text = strings.TrimSuffix(strings.TrimRight(text, "0"), ".")
	}
	return text
}
