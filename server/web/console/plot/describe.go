package plot

import (
	"html/template"
	"strings"
	"time"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/stats"
)

// maxGaps is the maximum number of gaps listed in the description for screen readers.
const maxGaps = 3

// describe describes a series for screen readers: its lowest, highest and last value, and its gaps. The text is HTML-escaped.
func describe(what string, c stats.TimeSeries, unit Unit, peaks bool, now time.Time) string {
	var low, high, last step
	var gaps []string
	for _, run := range runs(reduce(c, max(len(c.Steps), 1))) {
		if !run[0].Known {
			gaps = append(gaps, "from "+When(at(c, run[0].from), now)+" to "+When(at(c, run[len(run)-1].to), now))
			continue
		}
		for _, s := range run {
			if last.to == 0 || s.Low < low.Low {
				low = s
			}
			if last.to == 0 || s.High > high.High {
				high = s
			}
			last = s
		}
	}
	what = display.Text(what).Short()
	if last.to == 0 {
		return template.HTMLEscapeString(what + ": no data yet.")
	}
	ends := last.Mean
	if peaks {
		ends = last.High
	}
	value := func(word string, v float64, s step) string {
		return word + " " + unit.Write(v) + " at " + When(at(c, s.from), now)
	}
	text := what + ": " + value("lowest", low.Low, low) + ", " + value("highest", high.High, high) + ", " + value("last", ends, last) + "."
	if more := len(gaps) - maxGaps; more > 0 {
		gaps = append(gaps[:maxGaps], "and at other times")
	}
	if len(gaps) > 0 {
		text += " No data " + strings.Join(gaps, ", ") + "."
	}
	return template.HTMLEscapeString(text)
}
