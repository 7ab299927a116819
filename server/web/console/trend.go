package console

import (
	"html/template"
	"time"

	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/server/web/console/plot"
)

// trend is a metric with its current value and a plot of the last day.
type trend struct {
	Name, Now string
	Harm      bool
	plot.Plot
	at time.Time
}

// The size of a trend in pixels.
const (
	trendWidth  = 360
	trendHeight = 124
)

// Span names the range of the plot, such as "last 24 hours".
func (t trend) Span() string { return spanOf(t.Series) }

// lastStep, passed to newTrend as the current value, makes it use the newest sample in the history.
const lastStep = -1

// newTrend returns a slice with one trend, or nil if the metric has no samples. now is its current value, or lastStep.
func (r *request) newTrend(name string, now float64, harm bool, c stats.TimeSeries, drawn plot.Plot) []trend {
	sum := summary(c)
	if sum.known == 0 {
		return nil
	}
	if now == lastStep {
		now = sum.last.Mean
	}
	drawn.What, drawn.Series, drawn.Width, drawn.Height = name+" in the "+spanOf(c), c, trendWidth, trendHeight
	return []trend{{Name: name, Now: drawn.Unit.Brief(now), Harm: harm, Plot: drawn, at: r.now()}}
}

// Drawing returns the plot.
func (t *trend) Drawing() template.HTML { return t.SVG(t.at) }
