package plot

import (
	"fmt"
	"html/template"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/stats"
)

// AnnotationID returns the id of the element that describes the annotation with the given number. A plot's badges link to it.
func AnnotationID(number int) string { return "mark-" + strconv.Itoa(number) }

// badge shows the number of an annotation, or a range of numbers if the annotations are too close together.
type badge struct {
	first, last int     // indexes of the annotations
	pos         float64 // position of the last annotation
	low         bool    // drawn in the lower row
}

func (b badge) String() string {
	if b.first == b.last {
		return strconv.Itoa(b.last + 1)
	}
	return fmt.Sprintf("%d–%d", b.first+1, b.last+1)
}

// width returns the badge's width in pixels.
func (b badge) width() int { return max(19, 11+7*len([]rune(b.String()))) }

// badges lays out the numbers of annotations on a plot that is at least width pixels wide. positions are ascending, from 0 to 1. Close
// badges alternate between two rows, and a third is merged with its neighbor. The layout runs from right to left: a badge extends
// leftward from its last annotation, where the plot has a margin.
func badges(positions []float64, width int) (all []badge) {
	const between = 3
	var free [2]float64 // right edge of the free space in the upper and lower row, in pixels
	free[0], free[1] = float64(2*width), float64(2*width)
	for i, pos := range slices.Backward(positions) {
		b := badge{i, i, pos, false}
		right := pos*float64(width) + 9.5
		switch {
		case right <= free[0]:
		case right <= free[1]:
			b.low = true
		default:
			b = all[len(all)-1]
			b.first = i
			all = all[:len(all)-1]
			right = b.pos*float64(width) + 9.5
		}
		all = append(all, b)
		free[asInt(b.low)] = right - float64(b.width()) - between
	}
	return all
}

func asInt(is bool) int {
	if is {
		return 1
	}
	return 0
}

const (
	highBadge = 10 // vertical centers of the two rows
	lowBadge  = 32
	badgeArea = 48 // height of the badges above a plot
	// The minimum width of a plot with badges, on phones and on wider screens.
	minPhoneWidth   = 270
	minDesktopWidth = 450
)

// numbers draws the badges as links, once for phones and once for wider screens.
func numbers(marks []stats.Annotation, positions []float64, now time.Time) string {
	var out strings.Builder
	for _, screen := range []struct {
		class string
		width int
	}{{"wide", minDesktopWidth}, {"small", minPhoneWidth}} {
		fmt.Fprintf(&out, `<g class="%s">`, screen.class)
		for _, b := range slices.Backward(badges(positions, screen.width)) {
			b.write(&out, b.title(marks, now))
		}
		out.WriteString(`</g>`)
	}
	return out.String()
}

// write draws a badge with its title, and the line from the badge down to the plot.
func (b badge) write(out *strings.Builder, title string) {
	pos, y, width := percent(b.pos), highBadge, b.width()
	if b.low {
		y = lowBadge
	}
	left := 9.5 - float64(width)
	fmt.Fprintf(out, `<a class="mark" href="#%s"><title>%s</title><line x1="%s" x2="%s" y1="%d" y2="%d"/>`, AnnotationID(b.last+1), title, pos, pos, y, badgeArea)
	fmt.Fprintf(out, `<svg x="%s" y="%d"><rect class="badge" x="%g" y="-9.5" width="%d" height="19" rx="9.5"/><text x="%g" y="4">%s</text></svg></a>`, pos, y, left, width, left+float64(width)/2, b)
}

// maxTitles is the maximum number of annotations in a badge's title.
const maxTitles = 10

// title describes the annotations of a badge.
func (b badge) title(marks []stats.Annotation, now time.Time) string {
	var lines []string
	for i := b.first; i <= b.last; i++ {
		if len(lines) == maxTitles {
			lines = append(lines, fmt.Sprintf("and %d more", b.last+1-i))
			break
		}
		lines = append(lines, When(marks[i].At, now)+" "+display.Text(marks[i].Text).Short())
	}
	return template.HTMLEscapeString(strings.Join(lines, "\n"))
}
