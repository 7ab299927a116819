package overview

import (
	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/state/queueopts"
)

func limitOf(settings []display.Text, name display.Text) (limit int64, ok bool) {
	_, ok = queueopts.Get(settings, name)
	return queueopts.Number(settings, name, 0), ok
}
