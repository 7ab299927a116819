package plot_test

import (
	"bytes"
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/server/web/console/plot"
)

var update = flag.Bool("update", false, "rewrite the golden files")

// wave returns a series that oscillates between two values and has a gap. It uses integer arithmetic, so that it is the same on every
// machine.
func wave(every time.Duration, steps, period int, low, high float64) stats.TimeSeries {
	c := stats.TimeSeries{From: noon.Add(-time.Duration(steps) * every), Every: every}
	for i := range steps {
		at := i % period
		at = min(at, period-at)
		v := low + (high-low)*float64(2*at)/float64(period) + float64(i*i%7)
		c.Steps = append(c.Steps, stats.Step{Low: v - float64(i%5), Mean: v, High: v + float64(i%11), Known: i < steps*7/10 || i >= steps*7/10+steps/100})
	}
	return c
}

// TestDrawingsStay compares a page of plots with a golden file. After a change, view the file in a browser, in light and dark mode.
func TestDrawingsStay(t *testing.T) {
	ago := func(d time.Duration, text string) stats.Annotation {
		return stats.Annotation{At: noon.Add(-d), Text: text}
	}
	marks := []stats.Annotation{
		ago(20*time.Hour, "shop 4.18"), ago(19*time.Hour, "maxmemory from 12 GB to 16 GB"), ago(8*time.Hour, "no majority"), ago(7*time.Hour+50*time.Minute, "a majority again"),
		ago(7*time.Hour+45*time.Minute, "partition 1: n2 leads"), ago(7*time.Hour+40*time.Minute, "partition 2: n2 leads"), ago(time.Hour, "<b>bold</b>"), ago(0, "shop 4.19"),
	}
	day := wave(time.Minute, 1440, 900, 40, 220)
	late := wave(time.Minute, 1440, 1440, 0, 0)
	for i := range 40 {
		late.Steps[1022+i].High = float64(20 * (40 - i))
	}
	year := wave(time.Hour, 8760, 24, 30, 150)
	for i := range 3000 {
		year.Steps[i].Known = false
	}
	var page strings.Builder
	page.WriteString("<!doctype html>\n<meta charset=\"utf-8\">\n<title>Plots</title>\n<link rel=\"stylesheet\" href=\"../../assets/look.css\">\n<main>\n")
	for _, p := range []plot.Plot{
		{What: "Entries added in the last day", Series: day, Annotations: marks, Numbered: true, Width: 930, Height: 124},
		{What: "How far the latest group was behind in the last day", Series: late, Unit: plot.Seconds, Peaks: true, Late: 60, Annotations: marks, Width: 930, Height: 124},
		{What: "Memory in the last day", Series: day, Unit: plot.Bytes, Limit: 400, Width: 360, Height: 124},
		{What: "Entries added in the last year", Series: year, Begun: year.From.Add(3000 * time.Hour), Width: 930, Height: 190},
	} {
		fmt.Fprintf(&page, "<p>%s\n%s\n", p.What, p.SVG(noon))
	}
	fmt.Fprintf(&page, "<p>A row of a list\n%s\n", plot.Spark("orders: added in the last day", day, plot.PerSecond, noon))
	page.WriteString("</main>\n")
	const file = "testdata/plots.html"
	if *update {
		must.OK(t, os.WriteFile(file, []byte(page.String()), 0o644))
	}
	want, err := os.ReadFile(file)
	must.OK(t, err)
	if !bytes.Equal(want, []byte(page.String())) {
		t.Errorf("the drawings are not those of %s: look at them after -update", file)
	}
}
