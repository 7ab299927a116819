package plot_test

import (
	"encoding/xml"
	"errors"
	"io"
	"math"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/server/web/console/plot"
)

var noon = time.Date(2026, time.December, 22, 12, 0, 0, 0, time.UTC)

// series returns one sample per minute, ending at noon. A negative value means unknown.
func series(values ...float64) stats.TimeSeries {
	c := stats.TimeSeries{From: noon.Add(-time.Duration(len(values)) * time.Minute), Every: time.Minute}
	for _, v := range values {
		c.Steps = append(c.Steps, stats.Step{Low: v, Mean: v, High: v, Known: !(v < 0)})
	}
	return c
}

func TestPlotsShowWhatWasMeasured(t *testing.T) {
	peak := make([]float64, 1440)
	peak[700] = 5000
	for _, row := range []struct {
		name  string
		plot  plot.Plot
		says  string
		ticks string // in ascending order
	}{
		{"no steps", plot.Plot{}, "no data yet.", "0, 0.5, 1 /s"},
		{"all unknown", plot.Plot{Series: series(-1, -1)}, "no data yet.", "0, 0.5, 1 /s"},
		{"one step", plot.Plot{Series: series(7)}, "lowest 7 per second at 11:59, highest 7 per second at 11:59, last 7 per second at 11:59.", "0, 3, 6 /s"},
		{"all zero", plot.Plot{Series: series(0, 0, 0)}, "lowest 0 per second at 11:57, highest 0 per second at 11:57, last 0 per second at 11:59.", "0, 0.5, 1 /s"},
		{"a gap", plot.Plot{Series: series(3, -1, -1, 5, 4)}, "lowest 3 per second at 11:55, highest 5 per second at 11:58, last 4 per second at 11:59. No data from 11:56 to 11:58.", "0, 2, 4 /s"},
		{"many gaps", plot.Plot{Series: series(1, -1, 1, -1, 1, -1, 1, -1, 1)}, "lowest 1 per second at 11:51, highest 1 per second at 11:51, last 1 per second at 11:59. No data from 11:52 to 11:53, from 11:54 to 11:55, from 11:56 to 11:57, and at other times.", "0, 0.5, 1 /s"},
		{"no numbers", plot.Plot{Series: series(math.NaN(), math.Inf(1), 2)}, "lowest 2 per second at 11:59, highest 2 per second at 11:59, last 2 per second at 11:59. No data from 11:57 to 11:59.", "0, 1, 2 /s"},
		{"one huge peak", plot.Plot{Series: series(peak...)}, "lowest 0 per second at 21 Dec 12:00, highest 5,000 per second at 21 Dec 23:40, last 0 per second at 11:59.", "0, 2k, 4k /s"},
		{"tiny values", plot.Plot{Series: series(0.001, 0.002)}, "lowest < 0.1 per second at 11:58, highest < 0.1 per second at 11:59, last < 0.1 per second at 11:59.", "0, 0.001, 0.002 /s"},
		{"from tiny to huge", plot.Plot{Series: series(0.001, 1e15)}, "lowest < 0.1 per second at 11:58, highest 1,000,000,000,000,000 per second at 11:59, last 1,000,000,000,000,000 per second at 11:59.", "0, 0.5P, 1P /s"},
		{"a limit is the highest tick", plot.Plot{Unit: plot.Bytes, Limit: 16e9, Series: series(9e9)}, "lowest 9 GB at 11:59, highest 9 GB at 11:59, last 9 GB at 11:59.", "0, 8, 16 GB"},
		{"more than the limit", plot.Plot{Unit: plot.Bytes, Limit: 16e9, Series: series(20e9)}, "lowest 20 GB at 11:59, highest 20 GB at 11:59, last 20 GB at 11:59.", "0, 8, 16 GB"},
		{"a quiet group is far from late", plot.Plot{Unit: plot.Seconds, Peaks: true, Late: 60, Series: series(1.2, 0.4)}, "lowest 400 ms at 11:59, highest 1.2 s at 11:58, last 400 ms at 11:59.", "0, 0.5, 1 min"},
		{"a late group", plot.Plot{Unit: plot.Seconds, Peaks: true, Late: 60, Series: series(1, 800, 1)}, "lowest 1 s at 11:57, highest 13 min at 11:58, last 1 s at 11:59.", "0, 10, 20 min"},
		{"a group that is days behind", plot.Plot{Unit: plot.Seconds, Peaks: true, Late: 60, Series: series(9 * 24 * 3600)}, "lowest 9 days at 11:59, highest 9 days at 11:59, last 9 days at 11:59.", "0, 5, 10 days"},
		{"one client", plot.Plot{Unit: plot.Count, Series: series(1)}, "lowest 1 at 11:59, highest 1 at 11:59, last 1 at 11:59.", "0, 1, 2"},
	} {
		t.Run(row.name, func(t *testing.T) {
			row.plot.What, row.plot.Width, row.plot.Height = "Figure", 900, 124
			svg := string(row.plot.SVG(noon))
			if says := find(svg, `aria-label="([^"]*)"`); says != "Figure: "+strings.ReplaceAll(row.says, "<", "&lt;") {
				t.Errorf("it says\n%s, not\nFigure: %s", says, row.says)
			}
			if ticks := find(svg, `class="y"[^>]*>([^<]*)<`); ticks != row.ticks {
				t.Errorf("ticks %s, not %s", ticks, row.ticks)
			}
			checkDrawing(t, svg)
			checkDrawing(t, string(plot.Spark("Figure", row.plot.Series, row.plot.Unit, noon)))
		})
	}
}

// find returns the matches of a pattern, separated by commas.
func find(text, pattern string) string {
	var found []string
	for _, m := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1) {
		found = append(found, m[1])
	}
	return strings.Join(found, ", ")
}

// checkDrawing checks that a plot is well-formed and complies with the console's Content-Security-Policy.
func checkDrawing(t *testing.T, svg string) {
	t.Helper()
	for d := xml.NewDecoder(strings.NewReader(svg)); ; {
		token, err := d.Token()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			t.Fatalf("%v in %s", err, svg)
		}
		if start, ok := token.(xml.StartElement); ok {
			if start.Name.Local == "script" {
				t.Error("there is a script")
			}
			for _, a := range start.Attr {
				if a.Name.Local == "style" || strings.HasPrefix(a.Name.Local, "on") || strings.Contains(a.Value, "NaN") || strings.Contains(a.Value, "Inf") {
					t.Errorf("attribute %s=%q", a.Name.Local, a.Value)
				}
			}
		}
	}
}

func TestAnnotationTextIsEscaped(t *testing.T) {
	for _, name := range []string{`<script>alert(1)</script>`, `"><img src=x onerror=alert(1)>`, "a\nb\x00\x1b[31m", "\u202egnp.exe", "\xff\xfe", strings.Repeat("long ", 20_000)} {
		p := plot.Plot{What: name, Width: 900, Height: 124, Series: series(1, 2), Numbered: true, Annotations: []stats.Annotation{{At: noon, Text: name}}}
		svg := string(p.SVG(noon))
		checkDrawing(t, svg)
		p.What = ""
		if len(p.SVG(noon)) > 5000 {
			t.Errorf("a mark makes the plot %d bytes long", len(p.SVG(noon)))
		}
		if strings.Contains(svg, "<img") || strings.Contains(svg, "\u202e") && p.What != "" {
			t.Errorf("%.40q is not text in %s", name, svg)
		}
	}
}

func TestNoPeakIsLost(t *testing.T) {
	values := make([]float64, 1440)
	for i := range values {
		values[i] = 10
	}
	for _, at := range []int{0, 1, 719, 720, 721, 1438, 1439} {
		c := series(values...)
		c.Steps[at].High = 1000
		for _, peaks := range []bool{false, true} {
			p := plot.Plot{Width: 300, Height: 124, Series: c, Peaks: peaks}
			shapes := find(string(p.SVG(noon)), `<path class="(?:band|line)" d="([^"]*)"`)
			if top := highestOf(shapes); top > 10 {
				t.Errorf("a peak in minute %d is drawn up to %d half pixels below the upper edge", at, top)
			}
		}
	}
}

var number = regexp.MustCompile(`-?\d+`)

// highestOf returns the lowest y of some paths, which is the highest point.
func highestOf(paths string) int {
	highest := math.MaxInt
	for path := range strings.SplitSeq(paths, ", ") {
		y := 0
		for i, n := range number.FindAllString(path, -1) {
			if i%2 == 1 {
				by := 0
				for _, digit := range strings.TrimPrefix(n, "-") {
					by = 10*by + int(digit-'0')
				}
				if strings.HasPrefix(n, "-") {
					by = -by
				}
				y += by
				highest = min(highest, y)
			}
		}
	}
	return highest
}

func TestTimesAreThoseOfTheWall(t *testing.T) {
	berlin, err := time.LoadLocation("Europe/Berlin")
	if err != nil {
		t.Fatal(err)
	}
	at := func(year int, month time.Month, day, hour, minute int) time.Time {
		return time.Date(year, month, day, hour, minute, 0, 0, berlin)
	}
	for _, row := range []struct {
		name  string
		end   time.Time
		span  time.Duration
		every time.Duration
		want  string
	}{
		{"an hour", at(2026, 12, 22, 10, 42), time.Hour, time.Minute, "09:50, 10:00, 10:10, 10:20, 10:30, now"},
		{"a day", at(2026, 12, 22, 10, 42), 24 * time.Hour, time.Minute, "12:00, 16:00, 20:00, Tue 22, 04:00, 08:00, now"},
		{"the day with 23 hours", at(2026, 3, 29, 12, 30), 24 * time.Hour, time.Minute, "12:00, 16:00, 20:00, Sun 29, 04:00, 08:00, now"},
		{"the day with 25 hours", at(2026, 10, 25, 12, 30), 24 * time.Hour, time.Minute, "16:00, 20:00, Sun 25, 04:00, 08:00, now"},
		{"the hour that comes twice", at(2026, 10, 25, 3, 0), 2 * time.Hour, time.Minute, "02:15, 02:30, 02:45, 02:00, 02:15, 02:30, 02:45, now"},
		{"a week", at(2026, 3, 31, 10, 0), 7 * 24 * time.Hour, time.Hour, "Wed 25, Thu 26, Fri 27, Sat 28, Sun 29, Mon 30, Tue 31, now"},
		{"a year", at(2026, 12, 22, 10, 0), 365 * 24 * time.Hour, time.Hour, "January, March, May, July, September, November, now"},
	} {
		t.Run(row.name, func(t *testing.T) {
			c := stats.TimeSeries{From: row.end.Add(-row.span).UTC(), Every: row.every, Steps: make([]stats.Step, row.span/row.every)}
			p := plot.Plot{Width: 900, Height: 124, Series: c}
			if got := find(string(p.SVG(row.end)), `<text class="(?:x|x wide|now)"[^>]*y="120">([^<]*)<`); got != row.want {
				t.Errorf("%s, not %s", got, row.want)
			}
		})
	}
}
