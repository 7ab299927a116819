package console

import (
	"fmt"
	"html/template"
	"math"
	"strings"
	"time"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/server/observe/overview"
)

// templateFuncs holds the functions that the templates can call.
var templateFuncs = template.FuncMap{
	"number":  func(n any) string { return display.Number(integer(n)) },
	"bytes":   func(n any) string { return display.Bytes(integer(n)) },
	"age":     func(seconds float64) string { return display.Age(time.Duration(seconds * float64(time.Second))) },
	"count":   func(n any, one, many string) string { return display.Count(int(integer(n)), one, many) },
	"raw":     func(name display.Text) string { return string(name) },
	"packed":  packed,
	"ago":     ago,
	"stat":    func(name string, value any) stat { return stat{Name: name, Value: fmt.Sprint(value)} },
	"capital": func(text string) string { return strings.ToUpper(text[:1]) + text[1:] },
	"status":  func(g overview.Group) groupStatus { return statusOf(&g) },
	"oldest":  oldest,
	"perSecond": func(perMinute uint64) string {
		return display.Decimal(float64(perMinute) / 60)
	},
	"short":     display.Short,
	"took":      took,
	"moment":    display.Clock,
	"zoneName":  zoneName,
	"timeOf":    timeOf,
	"share":     display.Percent,
	"since":     func(then, now time.Time) float64 { return max(now.Sub(then), 0).Seconds() },
	"subjectOf": subjectOf,
	"briefly":   briefly,
	"isNew":     isNew,
	"finding":   findingOf,
	"step":      newStarterCommand,
	"inShell":   display.Text.InShell,
}

// stat is a label with its value, shown as a tile or in a line of settings.
type stat struct{ Name, Value string }

// oldest formats the age of a group's oldest undelivered or pending entry, given the age of each in seconds.
func oldest(behind, stuck float64) string {
	if max(behind, stuck) <= 0 {
		return notKnown
	}
	return display.Short(max(behind, stuck))
}

func integer(n any) int64 {
	switch n := n.(type) {
	case int:
		return int64(n)
	case int64:
		return n
	case uint64:
		return int64(min(n, math.MaxInt64))
	}
	panic(fmt.Sprintf("%T is not a number", n))
}

// ago formats an age in seconds. A negative age means never.
func ago(seconds float64) string {
	switch {
	case seconds < 0:
		return "never"
	case seconds < 2:
		return "now"
	}
	return display.Short(seconds) + " ago"
}
