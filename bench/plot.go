//go:build linux

package main

import (
	"errors"
	"html/template"
	"math"
	"os"
	"slices"
)

// writePlot writes an SVG bar chart with one bar per report row: the ratio of Millrace to the baseline server.
func writePlot(path string, rows []finding) error {
	rows = slices.DeleteFunc(rows, func(f finding) bool { return f.Ratio <= 0 })
	if len(rows) == 0 {
		return errors.New("nothing to plot: no peer is installed")
	}
	f, err := os.Create(path)
	if err != nil {
		return err
	}
	return errors.Join(plotPage.Execute(f, newPlot(rows)), f.Close())
}

// plot lays out rows vertically, and ratios on a logarithmic axis.
type plot struct {
	Rows  []finding
	Ticks []float64

	low, high float64 // logarithms of the ends of the axis
}

func newPlot(rows []finding) *plot {
	p := &plot{Rows: rows, low: -0.35, high: 0.5}
	for _, r := range rows {
		p.low, p.high = min(p.low, math.Log10(r.Ratio)), max(p.high, math.Log10(r.Ratio))
	}
	for power := math.Floor(p.low); power <= p.high; power++ {
		for _, digit := range []float64{1, 2, 5} {
			if v := digit * math.Pow(10, power); math.Log10(v) >= p.low && math.Log10(v) <= p.high {
				p.Ticks = append(p.Ticks, v)
			}
		}
	}
	return p
}

// X returns the position of a ratio on the axis.
func (p *plot) X(ratio float64) float64 {
	return math.Round(440 + 410*(math.Log10(ratio)-p.low)/(p.high-p.low))
}

// Y returns the position of a row.
func (p *plot) Y(row int) int { return 60 + 20*row }

func (p *plot) Height() int { return p.Y(len(p.Rows)) + 10 }

var plotPage = template.Must(template.New("plot").Funcs(template.FuncMap{"down": roundedDown}).Parse(
	`<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 900 {{.Height}}" font-family="sans-serif" font-size="12">
<rect width="900" height="{{.Height}}" fill="#fff"/>
<text x="{{.X 1.0}}" y="18" dx="-8" text-anchor="end" fill="#c05621">← the peer is better</text><text x="{{.X 1.0}}" y="18" dx="8" fill="#2b6cb0">Millrace is better →</text>
{{range .Ticks}}<path d="M{{$.X .}} 44V{{$.Height}}" stroke="{{if eq . 1.0}}#555{{else}}#ddd{{end}}"/><text x="{{$.X .}}" y="38" text-anchor="middle">{{.}}</text>
{{end}}{{range $i, $r := .Rows}}<g transform="translate(0 {{$.Y $i}})" dominant-baseline="middle"><text x="420" text-anchor="end">{{.What}}</text><line x1="{{$.X 1.0}}" x2="{{$.X .Ratio}}" stroke-width="12" stroke="{{if lt .Ratio 1.0}}#c05621{{else}}#2b6cb0{{end}}"/><text x="{{if lt .Ratio 1.0}}{{$.X 1.0}}{{else}}{{$.X .Ratio}}{{end}}" dx="6">{{down .Ratio}}</text></g>
{{end}}</svg>
`))
