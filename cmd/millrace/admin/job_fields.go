package admin

import (
	"context"

	"github.com/millrace-io/millrace/cmd/millrace/client"
	"github.com/millrace-io/millrace/internal/clip"
	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/state/filter"
	"github.com/millrace-io/millrace/internal/state/queueopts"
	"github.com/millrace-io/millrace/internal/xqreply"
	"github.com/millrace-io/millrace/server/xq"
)

// maxShownData is the length of Contents.Data, in bytes.
const maxShownData = 256

// Contents is what a job is about. If the job's entry is gone or unreadable, it has at most the type.
type Contents struct {
	Type display.Text `json:"type"` // the field type
	Data display.Text `json:"data"` // the start of the field data, or else of all other fields
}

func contentsOf(fields [][]byte) Contents {
	var others [][]byte
	for i := 0; i < len(fields); i += 2 {
		if string(fields[i]) != "type" {
			others = append(others, fields[i], fields[i+1])
		}
	}
	name, _ := filter.Value(fields, "type")
	data, typed := filter.Value(fields, "data")
	if !typed {
		data = []byte(client.FormatFields(others))
	}
	start := string(clip.Text(data, maxShownData))
	if len(start) < len(data) {
		start += "…"
	}
	return Contents{display.Text(clip.Text(name, maxShownData)), display.Text(start)}
}

// Attempt is a failed attempt of a job.
type Attempt struct {
	EndedMs  int64        `json:"ended_ms"`
	Consumer display.Text `json:"consumer"`
	Error    display.Text `json:"error"`
}

func attemptsOf(failed []xqreply.Attempt) []Attempt {
	all := make([]Attempt, len(failed))
	for i, a := range failed {
		all[i] = Attempt{a.Ended, display.Text(a.Consumer), display.Text(a.Error)}
	}
	return all
}

// queue returns a work queue with its dead-letter stream, or with the usual one if its settings do not name one or are unreadable.
func (a *Admin) queue(ctx context.Context, stream, group string) xq.Queue {
	q := xq.Queue{Stream: stream, Group: group, DeadLetters: queueopts.DeadLetterName(stream)}
	g, _ := a.XQ(ctx).Group(stream, group)
	if values, hasDLQ := queueopts.Get(g.Settings, "DEADLETTER"); hasDLQ {
		q.DeadLetters = values[1]
	}
	return q
}
