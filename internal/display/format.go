package display

import (
	"fmt"
	"strconv"
	"strings"
	"time"
)

// Number formats n with commas as thousands separators.
func Number(n int64) string {
	text := strconv.FormatInt(n, 10)
	sign := ""
	if n < 0 {
		sign, text = "-", text[1:]
	}
	for at := len(text) - 3; at > 0; at -= 3 {
		text = text[:at] + "," + text[at:]
	}
	return sign + text
}

// Count formats n followed by the singular or plural noun.
func Count(n int, one, many string) string { return Number(int64(n)) + " " + Plural(n, one, many) }

// Plural returns the form of a word that agrees with n.
func Plural(n int, one, many string) string {
	if n == 1 {
		return one
	}
	return many
}

// List formats numbers as a comma-separated list.
func List(numbers []int) string {
	words := make([]string, len(numbers))
	for i, n := range numbers {
		words[i] = strconv.Itoa(n)
	}
	return strings.Join(words, ", ")
}

// And joins words: "a, b and c".
func And(words []string) string {
	last := len(words) - 1
	if last < 1 {
		return strings.Join(words, "")
	}
	return strings.Join(words[:last], ", ") + " and " + words[last]
}

// Bytes formats a size in a suitable unit, such as 1.5 GB.
func Bytes(n int64) string {
	const units = "KMGTPE"
	if n < 1000 {
		return Count(int(n), "byte", "bytes")
	}
	size, unit := float64(n)/1000, 0
	for ; size >= 999.5 && unit < len(units)-1; unit++ {
		size /= 1000
	}
	return Decimal(size) + " " + units[unit:unit+1] + "B"
}

// Decimal formats a number with at least two significant digits, such as 1.5, 15 or 1,500.
func Decimal(n float64) string {
	switch {
	case n == 0:
		return "0"
	case n < 0.095:
		return "< 0.1"
	case n < 9.95:
		return strings.TrimSuffix(strconv.FormatFloat(n, 'f', 1, 64), ".0")
	}
	return Number(int64(n + 0.5))
}

// Percent formats part as a percentage of whole.
func Percent(part, whole int64) string {
	return fmt.Sprintf("%.1f%%", 100*min(float64(part)/float64(whole), 1))
}

// Age formats a duration in the largest unit that gives a count of at least two.
func Age(d time.Duration) string {
	for _, u := range []struct {
		unit      time.Duration
		one, many string
	}{{24 * time.Hour, "day", "days"}, {time.Hour, "hour", "hours"}, {time.Minute, "minute", "minutes"}} {
		if n := int(d / u.unit); n >= 2 {
			return Count(n, u.one, u.many)
		}
	}
	return Count(int(d/time.Second), "second", "seconds")
}

// Short formats a duration compactly, such as 1.3 ms or 19 min.
func Short(seconds float64) string {
	switch {
	case seconds <= 0:
		return "0"
	case seconds < 1e-3:
		return "< 1 ms"
	case seconds < 1:
		return Decimal(seconds*1e3) + " ms"
	case seconds < 120:
		return Decimal(seconds) + " s"
	case seconds < 2*3600:
		return Decimal(seconds/60) + " min"
	case seconds < 2*24*3600:
		return Decimal(seconds/3600) + " h"
	}
	return Decimal(seconds/(24*3600)) + " days"
}

// Interval formats a configured duration without rounding, in the largest unit that divides it and
// is smaller than it.
func Interval(ms int64) string {
	for _, unit := range []struct {
		ms   int64
		name string
	}{{86_400_000, "days"}, {3_600_000, "h"}, {60_000, "min"}} {
		if ms%unit.ms == 0 && ms > unit.ms {
			return fmt.Sprintf("%d %s", ms/unit.ms, unit.name)
		}
	}
	if ms%1000 == 0 {
		return fmt.Sprintf("%d s", ms/1000)
	}
	return fmt.Sprintf("%d ms", ms)
}

// Clock formats a time of day in now's time zone. It includes the date if that differs from now's date.
func Clock(at, now time.Time) string {
	at = at.In(now.Location())
	if at.Format(time.DateOnly) == now.Format(time.DateOnly) {
		return at.Format("15:04")
	}
	return fmt.Sprintf("%d %s", at.Day(), at.Format("Jan 15:04"))
}

// Offset formats a clock's offset, such as "8 hours behind" or "2 days ahead of".
func Offset(d time.Duration) string {
	text := Age(d.Abs() + d.Abs()/100) // Age rounds down, and an offset of whole hours shrinks at once
	if d.Abs() >= 48*time.Hour {
		text = Age(d.Abs().Round(24 * time.Hour))
	}
	if d < 0 {
		return text + " behind"
	}
	return text + " ahead of"
}
