package overview

import (
	"strconv"
	"strings"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/state/queueopts"
)

func limitOf(settings []display.Text, name display.Text) (limit int64, ok bool) {
	values, ok := queueopts.Get(settings, name)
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
