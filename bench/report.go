//go:build linux

package main

import (
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
)

func listCases(w io.Writer, cases []*testCase) {
	for _, c := range cases {
		for _, m := range c.metrics {
			fmt.Fprintf(w, "%-28s %s%s\n", c.name, c.title, m.describeGoal(c.peers...))
		}
	}
}

// describeGoal describes the metric's goal against the given peers.
func (m *metric) describeGoal(peers ...kind) string {
	name := ""
	if m.name != "" {
		name = " (" + m.name + ")"
	}
	switch {
	case m.zero:
		return name + ": goal 0"
	case m.limit > 0 && m.goal > 0:
		return fmt.Sprintf("%s: goal %gx and at most %g %s", name, m.goal, m.limit, m.unit)
	case m.limit > 0:
		return fmt.Sprintf("%s: at most %g %s", name, m.limit, m.unit)
	case m.minimum > 0:
		return fmt.Sprintf("%s: at least %s %s", name, formatValue(m.minimum), m.unit)
	case m.goals != nil:
		var goals []string
		for _, k := range peers {
			if goal := m.against(k); goal > 0 {
				goals = append(goals, fmt.Sprintf("%gx", goal))
			}
		}
		if len(goals) == 0 {
			return name
		}
		return name + ": goal " + strings.Join(goals, ", ")
	case m.goal > 0:
		return fmt.Sprintf("%s: goal %gx", name, m.goal)
	}
	return name
}

func (b *bench) progress(c *testCase, k kind, round int, values []float64) {
	texts := make([]string, len(values))
	for i, f := range values {
		texts[i] = formatValue(f) + " " + c.metrics[i].unit
	}
	fmt.Fprintf(os.Stderr, "  %s round %d %s: %s\n", c.name, round+1, k, strings.Join(texts, ", "))
}

// formatValue formats f with about three significant digits.
func formatValue(f float64) string {
	switch {
	case f >= 100_000:
		return fmt.Sprintf("%.0fk", f/1000)
	case f >= 10_000:
		return fmt.Sprintf("%.1fk", f/1000)
	case f >= 100:
		return fmt.Sprintf("%.0f", f)
	case f >= 10:
		return fmt.Sprintf("%.1f", f)
	}
	return fmt.Sprintf("%.2f", f)
}

func printResult(w io.Writer, r *result) {
	fmt.Fprintf(w, "%s: %s\n", r.name, r.title)
	for i := range r.metrics {
		fmt.Fprintln(w, "  "+strings.Join(r.row(i), "  "))
	}
}

// row returns a row of the report: the values of a metric, its ratio and its goal.
func (r *result) row(metric int) []string {
	m := &r.metrics[metric]
	var cells []string
	if m.name != "" {
		cells = append(cells, m.name+":")
	}
	cells = append(cells, r.summary(millrace, metric))
	for _, k := range r.peers {
		if r.values[k] == nil {
			cells = append(cells, fmt.Sprintf("%s is not installed", k))
			continue
		}
		if len(r.values[k][metric]) == 0 {
			continue
		}
		cells = append(cells, r.summary(k, metric), fmt.Sprintf("ratio %.2f", r.ratio(k, metric)))
	}
	if _, goal, has := strings.Cut(m.describeGoal(r.peers...), ": "); has {
		cells = append(cells, goal)
	}
	if met, known := r.met(metric); known {
		cells = append(cells, verdict(met))
	}
	return cells
}

func verdict(met bool) string {
	if met {
		return "met"
	}
	return "MISSED"
}

// summary formats the median of one server, with the minimum and maximum over all rounds.
func (r *result) summary(k kind, metric int) string {
	all := r.values[k][metric]
	return fmt.Sprintf("%s %s %s (%s-%s)", k, formatValue(r.median(k, metric)), r.metrics[metric].unit,
		formatValue(slices.Min(all)), formatValue(slices.Max(all)))
}
