package overview

import (
	"strconv"
	"strings"

	"github.com/millrace-io/millrace/internal/display"
)

// Option returns the values of an option in the settings of a stream or a group, and whether it is set.
func Option(settings []display.Text, name display.Text) (values []display.Text, ok bool) {
	for _, option := range Options(settings) {
		if option[0] == name {
			values, ok = append(values, option[1:]...), true
		}
	}
	return values, ok
}

func limitOf(settings []display.Text, name display.Text) (limit int64, ok bool) {
	values, ok := Option(settings, name)
	if len(values) > 0 {
		limit, _ = strconv.ParseInt(string(values[0]), 10, 64) // the node rejects invalid values
	}
	return limit, ok
}

// DeadLetterName suggests a name for a stream's dead-letter stream. Both must be in the same hash slot.
func DeadLetterName(stream display.Text) string {
	if _, tag, ok := strings.Cut(string(stream), "{"); ok && strings.Index(tag, "}") > 0 {
		return string(stream) + ".dead"
	}
	return "{" + string(stream) + "}.dead"
}
