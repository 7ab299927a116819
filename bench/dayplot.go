//go:build linux

package main

import (
	"fmt"
	"math"
	"os"
	"slices"
	"strings"
	"time"
)

// writeDayPlot draws a bar for the p99 of each minute, and marks the restarts.
func writeDayPlot(path string, p99 []float64, restarts []time.Duration, minute time.Duration) error {
	const left, width, bottom, height = 20.0, 860.0, 230.0, 170.0
	each, top := width/float64(len(p99)), slices.Max(p99)
	var b strings.Builder
	b.WriteString(`<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 900 270" font-family="sans-serif" font-size="12" text-anchor="middle">
<rect width="900" height="270" fill="#fff"/><text x="450" y="16">p99 of XADD in ms</text><text x="450" y="264">minute</text>
`)
	for i, ms := range p99 {
		x, high := left+each*(float64(i)+0.5), math.Ceil(height*ms/top)
		fmt.Fprintf(&b, `<path d="M%.0f %vv-%v" stroke="#2b6cb0" stroke-width="%.0f"/>`, x, bottom, high, each*0.6)
		fmt.Fprintf(&b, `<text x="%.0f" y="%v">%.0f</text><text x="%.0f" y="246">%d</text>`+"\n", x, bottom-high-5, ms, x, i+1)
	}
	for _, at := range restarts {
		fmt.Fprintf(&b, `<text x="%.0f" y="38" fill="#c05621">▼ restart</text>`+"\n", left+each*(math.Floor(float64(at)/float64(minute))+0.5))
	}
	return os.WriteFile(path, []byte(b.String()+"</svg>\n"), 0o644)
}
