package console

import (
	"cmp"
	"html/template"
	"math"
	"slices"
	"time"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/server/observe/overview"
	"github.com/millrace-io/millrace/server/web/console/plot"
)

// lane is one row of the History page: the plot of a metric, and a value that summarizes the period.
type lane struct {
	Name  string
	Value string // the latest value for a live hour or day; otherwise an aggregate over the period
	More  string // caption for Value
	plot.Plot
	now time.Time
}

// Drawing returns the plot.
func (l *lane) Drawing() template.HTML { return l.SVG(l.now) }

const (
	laneWidth  = 940
	laneHeight = 124
)

// lanesOf returns the rows of the History page, one per metric. The first row shows the annotation numbers. For a per-node metric, the
// row shows the worst node.
func lanesOf(p *period, c *periodHistory, now time.Time) []lane {
	past := c.Past
	latest := newLane(p, now, "Time lag", aggMax, plot.Plot{What: "Largest time lag of any consumer group", Series: past.Cluster.Behind.At(past), Unit: plot.Seconds, Peaks: true, Late: c.Late})
	if c.Late > 0 {
		latest.More = "threshold " + display.Short(c.Late)
	}
	lanes := []lane{
		newLane(p, now, "Added", aggMean, plot.Plot{What: "Entries added", Series: past.Cluster.Added.At(past), Numbered: true}),
		newLane(p, now, "Acknowledged", aggMean, plot.Plot{What: "Entries acknowledged by all groups", Series: past.Cluster.Acknowledged.At(past)}),
		latest,
	}
	lanes[0].More, lanes[1].More = roughly(c.added())+" entries", "all consumer groups"
	if len(past.Nodes) == 0 {
		return lanes
	}
	synced, slowest := worst(past, aggMax, func(n *overview.NodePast) overview.TimeSeries { return n.Synced })
	memory, fullest := worst(past, aggMax, func(n *overview.NodePast) overview.TimeSeries { return n.Memory })
	disk, tightest := worst(past, aggMin, func(n *overview.NodePast) overview.TimeSeries { return n.DiskFree })
	lanes = append(lanes,
		newLane(p, now, "p99 write latency", aggMax, plot.Plot{What: "p99 write latency", Series: synced, Unit: plot.Seconds}),
		newLane(p, now, "Memory", aggMax, plot.Plot{What: "Memory", Series: memory, Unit: plot.Bytes}),
		newLane(p, now, "Free disk space", aggMin, plot.Plot{What: "Free disk space", Series: disk, Unit: plot.Bytes}),
		newLane(p, now, "Clients", aggMax, plot.Plot{What: "Connected clients", Series: clientsOf(past), Unit: plot.Count}),
	)
	if len(past.Nodes) > 1 {
		lanes[3].More = "highest: " + slowest
		lanes[4].More, lanes[5].More, lanes[6].More = "highest: "+fullest, "lowest: "+tightest, "all nodes"
	}
	return lanes
}

// worst returns the time series and address of the node with the highest latest value, or the lowest if by is aggMin.
func worst(past *overview.Past, by aggregation, of func(*overview.NodePast) overview.TimeSeries) (stats.TimeSeries, string) {
	node := slices.MaxFunc(past.Nodes, func(a, b overview.NodePast) int {
		x, y := summary(of(&a).At(past)), summary(of(&b).At(past))
		if x.known == 0 || y.known == 0 {
			return cmp.Compare(x.known, y.known)
		}
		if by == aggMin {
			x, y = y, x
		}
		return cmp.Compare(x.last.Mean, y.last.Mean)
	})
	return of(&node).At(past), node.Addr
}

// clientsOf returns the number of clients, summed over all nodes.
func clientsOf(past *overview.Past) stats.TimeSeries {
	all := slices.Clone(past.Nodes[0].Clients)
	for _, n := range past.Nodes[1:] {
		for i, s := range n.Clients[:min(len(all), len(n.Clients))] {
			if s.Known {
				all[i] = stats.Step{Low: all[i].Low + s.Low, Mean: all[i].Mean + s.Mean, High: all[i].High + s.High, Known: true}
			}
		}
	}
	return all.At(past)
}

// notKnown is shown for a value that was not measured.
const notKnown = "–"

// aggregation selects the value that summarizes a period.
type aggregation string

const (
	aggMean aggregation = "avg"
	aggMax  aggregation = "max"
	aggMin  aggregation = "min"
)

func newLane(p *period, now time.Time, name string, by aggregation, drawn plot.Plot) lane {
	drawn.What += " " + p.during()
	drawn.Width, drawn.Height = laneWidth, laneHeight
	sum := summary(drawn.Series)
	if sum.known == 0 {
		return lane{Name: name, Value: notKnown, Plot: drawn, now: now}
	}
	value := map[aggregation]float64{aggMean: sum.mean, aggMax: sum.highest.High, aggMin: sum.lowest}[by]
	switch {
	case !p.Live || p.every >= time.Hour:
		name += " (" + string(by) + ")"
	case drawn.Peaks:
		value = sum.last.High
	default:
		value = sum.last.Mean
	}
	return lane{Name: name, Value: drawn.Unit.Brief(value), Plot: drawn, now: now}
}

// seriesSummary summarizes a time series.
type seriesSummary struct {
	known         int // number of steps with data
	lowest, mean  float64
	last, highest stats.Step
	highestAt     time.Time // start of the highest step
}

func summary(c stats.TimeSeries) (g seriesSummary) {
	for i, s := range c.Steps {
		if !s.Known {
			continue
		}
		g.known++
		if g.known == 1 {
			g.lowest = s.Low
		}
		g.lowest = min(g.lowest, s.Low)
		g.mean += (s.Mean - g.mean) / float64(g.known)
		g.last = s
		if g.known == 1 || s.High > g.highest.High {
			g.highest, g.highestAt = s, c.From.Add(time.Duration(i)*c.Every)
		}
	}
	return g
}

// added returns the number of entries added during the steps with data.
func (h *periodHistory) added() float64 {
	sum := summary(h.Cluster.Added.At(h.Past))
	total := sum.mean * float64(sum.known) * h.Every
	if first := firstKnown(h.Past); first >= 0 && !h.Begun.IsZero() { // the history starts within this step
		began := h.Begun.Sub(h.From).Seconds() - float64(first)*h.Every
		total -= h.Cluster.Added[first].Mean * min(max(began, 0), h.Every)
	}
	return total
}

// roughly formats a large number approximately, such as "1.2 million". Totals derived from the history are not exact.
func roughly(n float64) string {
	switch {
	case n >= 999.5e6:
		return display.Decimal(n/1e9) + " billion"
	case n >= 999.5e3:
		return display.Decimal(n/1e6) + " million"
	case n < 1000:
		return display.Number(int64(n + 0.5))
	}
	digit := math.Pow(10, math.Floor(math.Log10(n))-2)
	return display.Number(int64(math.Round(n/digit) * digit))
}
