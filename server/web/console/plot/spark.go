package plot

import (
	"fmt"
	"html/template"
	"time"

	"github.com/millrace-io/millrace/internal/stats"
)

// sparkSteps is the number of steps in a sparkline, which is 150 pixels wide.
const sparkSteps = 60

// Spark draws a sparkline for a row of a list. It is scaled to its own maximum, so it shows only the shape; the value is printed next
// to it.
func Spark(what string, c stats.TimeSeries, unit Unit, now time.Time) template.HTML {
	const high = 40
	steps := reduce(c, sparkSteps)
	b := box{high: high, end: 1.08 * highest(steps)}
	if b.end == 0 {
		b.end = 1
	}
	return template.HTML(fmt.Sprintf(`<svg class="spark" viewBox="0 0 %d %d" preserveAspectRatio="none" role="img" aria-label="%s">%s</svg>`,
		max(2*len(c.Steps), 1), high, describe(what, c, unit, false, now), b.draw(steps, false, false, 0)))
}
