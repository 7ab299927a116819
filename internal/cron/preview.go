package cron

import (
	"fmt"
	"strconv"
	"strings"
	"time"
)

// Preview returns up to five occurrences after now, formatted in the rule's zone.
func (r *Rule) Preview(now time.Time) (times []string) {
	for at := r.Next(now); !at.IsZero() && len(times) < 5; at = r.Next(at) {
		times = append(times, at.Format("Mon 2 Jan 2006 15:04 MST"))
	}
	return times
}

// cycles describes the five fields.
var cycles = [...]struct {
	units, restart string
	length         int
}{{"minutes", "hour", 60}, {"hours", "day", 24}, {"days", "month", 31}, {"months", "year", 12}, {"days", "week", 7}}

// Warnings explains the parts of a valid rule that probably do not mean what their author intended.
func Warnings(rule string) (warnings []string) {
	fields := strings.Fields(rule)
	if len(fields) != len(cycles) {
		return nil
	}
	for i, c := range cycles {
		for item := range strings.SplitSeq(fields[i], ",") {
			if step, uneven := unevenStep(item, c.length); uneven {
				warnings = append(warnings, fmt.Sprintf("%s does not mean every %d %s, because a step restarts each %s. "+
					"For even spacing, schedule an interval (EVERY, or --every).", item, step, c.units, c.restart))
			}
		}
	}
	r, err := parseFields(rule)
	if err == nil && (r.days|r.weekdays)&star == 0 && (fields[2][0] == '*' || fields[4][0] == '*') {
		warnings = append(warnings, "A day is selected if either day field matches. With this rule, crontab requires both.")
	}
	return warnings
}

// unevenStep reports whether an item has a step that does not divide its field's cycle, or exceeds its own range.
func unevenStep(item string, cycle int) (step int, uneven bool) {
	values, text, _ := strings.Cut(item, "/")
	step, _ = strconv.Atoi(text) // 0 without a step
	var first, last int
	_, err := fmt.Sscanf(values, "%d-%d", &first, &last)
	switch {
	case step <= 1:
		return step, false
	case err == nil && last-first+1 < cycle:
		return step, step > last-first
	case err != nil && strings.Contains(values, "-"): // a range of names
		return step, step > cycle
	}
	return step, cycle%step != 0
}
