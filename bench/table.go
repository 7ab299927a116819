//go:build linux

package main

import (
	"fmt"
	"io"
	"slices"
	"strings"
)

// printTables prints the medians of the cases that name a table, in Markdown.
func printTables(w io.Writer, results []*result) {
	var headings []string
	rows := map[string][]*result{}
	for _, r := range results {
		if r.table == "" {
			continue
		}
		if rows[r.table] == nil {
			headings = append(headings, r.table)
		}
		rows[r.table] = append(rows[r.table], r)
	}
	for _, heading := range headings {
		fmt.Fprintf(w, "\n%s\n\n", heading)
		printTable(w, rows[heading])
	}
}

// printTable prints a row for each result, and a column for each metric. The metrics of each
// result must be a prefix of the longest list.
func printTable(w io.Writer, rows []*result) {
	widest := slices.MaxFunc(rows, func(a, b *result) int { return len(a.metrics) - len(b.metrics) })
	header := []string{"case"}
	for _, m := range widest.metrics {
		header = append(header, strings.TrimPrefix(m.name+", "+m.unit, ", "))
	}
	fmt.Fprintf(w, "| %s |\n|%s\n", strings.Join(header, " | "), strings.Repeat("---|", len(header)))
	for _, r := range rows {
		cells := make([]string, len(widest.metrics))
		for i := range r.metrics {
			cells[i] = r.cell(i)
		}
		fmt.Fprintf(w, "| %s | %s |\n", r.name, strings.Join(cells, " | "))
	}
}

// cell formats Millrace's median of a metric, that of each peer, and whether the goal was met.
func (r *result) cell(metric int) string {
	cell := formatValue(r.median(millrace, metric))
	for _, k := range r.peers {
		if r.values[k] == nil || len(r.values[k][metric]) == 0 {
			continue
		}
		cell += fmt.Sprintf(", %s %s", k, formatValue(r.median(k, metric)))
		if r.metrics[metric].against(k) > 0 {
			cell += fmt.Sprintf(", ratio %.2f", r.ratio(k, metric))
		}
	}
	if met, known := r.met(metric); known {
		cell += ": " + verdict(met)
	}
	return cell
}
