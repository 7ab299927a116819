package commands

import (
	"bytes"
	"fmt"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/jsonbytes"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/streams"
)

// reportLen is the number of field names and values in a failure report. The field attemptsField may precede them.
const reportLen = 16

const attemptsField = "dead-attempts"

// attemptsReport returns attemptsField with its value, or nothing if the failure report describes the only attempt.
func attemptsReport(all []groups.Attempt) [][]byte {
	if len(all) < 2 {
		return nil
	}
	b, separator := []byte(nil), "["
	for _, a := range all {
		b = fmt.Appendf(b, `%s{"time": %d, "consumer": `, separator, a.Ended)
		b = append(jsonbytes.AppendText(b, a.Consumer), `, "error": `...)
		b, separator = append(jsonbytes.AppendText(b, a.Error), '}'), ", "
	}
	return [][]byte{[]byte(attemptsField), append(b, ']')}
}

// deadLetter is a parsed entry of a dead-letter stream, with the fields of the original entry.
type deadLetter struct {
	at            streams.ID
	stream, group []byte // where the entry failed
	id            streams.ID
	fields        [][]byte
}

// parseDeadLetter parses the last failure report in an entry. ok is false if the entry has none.
func parseDeadLetter(fields [][]byte, level uint32) (l deadLetter, ok bool) {
	own := len(fields) - reportLen
	if own < 0 {
		return l, false
	}
	end := fields[own:]
	if string(end[0]) != "dead-stream" || string(end[2]) != "dead-group" || string(end[4]) != "dead-id" {
		return l, false
	}
	if level >= feature.Attempts && own > 2 && string(fields[own-2]) == attemptsField && bytes.HasPrefix(fields[own-1], []byte(`[{"time"`)) {
		own -= 2
	}
	l.stream, l.group, l.fields = end[1], end[3], fields[:own]
	l.id, ok = streams.ParseID(end[5], 0)
	return l, ok
}
