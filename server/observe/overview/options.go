package overview

import (
	"strconv"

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
