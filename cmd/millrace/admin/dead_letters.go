package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"

	"github.com/charmbracelet/x/ansi"

	"github.com/millrace-io/millrace/cmd/millrace/client"
	"github.com/millrace-io/millrace/internal/jsonbytes"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/internal/state/filter"
	"github.com/millrace-io/millrace/server/observe/overview"
	"github.com/millrace-io/millrace/streams"
)

// DeadLetter is a job that has failed.
type DeadLetter struct {
	ID       string          `json:"id"` // in the dead-letter stream
	Group    overview.Text   `json:"group"`
	JobID    overview.Text   `json:"job_id"`
	Attempts int             `json:"attempts"`
	Reason   overview.Text   `json:"reason"`
	Error    overview.Text   `json:"error"`
	Fields   json.RawMessage `json:"fields"`
}

// DeadLetters is the oldest dead letters of a stream's groups.
type DeadLetters struct {
	DeadLetters []DeadLetter `json:"dead_letters"`
	Truncated   bool         `json:"truncated"`
}

func (l DeadLetters) String() string {
	if len(l.DeadLetters) == 0 {
		return "No dead letters.\n"
	}
	t := newTable("ID", "GROUP", "ATTEMPTS", "ERROR")
	for _, d := range l.DeadLetters {
		lastLine := d.Error[strings.LastIndexByte(string(d.Error), '\n')+1:]
		t.add(d.ID, d.Group, d.Attempts, ansi.Truncate(cmp.Or(lastLine, d.Reason).String(), 38, "…"))
	}
	return t.String() + more(l.Truncated)
}

// deadLetterStream returns the DLQ of a group, or the usual name if the setting was removed.
func deadLetterStream(stream string, g *overview.Group) string {
	if values, ok := overview.Option(g.Settings, "DEADLETTER"); ok {
		return string(values[1])
	}
	return overview.DeadLetterName(overview.Text(stream))
}

// eachDeadLetter calls f for the dead letters of one group in a range, until it returns false.
func (a *Admin) eachDeadLetter(ctx context.Context, in client.Range, stream string, group overview.Text, f func(DeadLetter) bool) error {
	const added = 2 * 8 // the dead- fields
	for page, err := range a.Pages(ctx, in) {
		if err != nil {
			return err
		}
		for _, e := range page {
			own := max(len(e.Fields)-added, 0)
			get := func(name string) overview.Text {
				value, _ := filter.Value(e.Fields[own:], "dead-"+name)
				return overview.Text(value)
			}
			if string(get("stream")) != stream || get("group") != group {
				continue
			}
			attempts, _ := strconv.Atoi(string(get("deliveries")))
			if !f(DeadLetter{e.ID.String(), group, get("id"), attempts, get("reason"), get("error"), jsonbytes.AppendFields(nil, e.Fields[:own])}) {
				return nil
			}
		}
	}
	return nil
}

// ListDeadLetters lists the dead letters of a group, or of all groups that have a DLQ.
func (a *Admin) ListDeadLetters(ctx context.Context, stream, group string, limit int) (DeadLetters, error) {
	l := DeadLetters{DeadLetters: []DeadLetter{}}
	s, err := a.describe(ctx, stream)
	if err != nil {
		return l, err
	}
	if group != "" && findGroup(s, group) == nil {
		return l, noGroup(stream, group)
	}
	for i := 0; i < len(s.Groups) && err == nil && !l.Truncated; i++ {
		g := &s.Groups[i]
		if _, hasDLQ := overview.Option(g.Settings, "DEADLETTER"); string(g.Name) != group && (group != "" || !hasDLQ) {
			continue
		}
		err = a.eachDeadLetter(ctx, client.Whole(deadLetterStream(stream, g)), stream, g.Name, func(d DeadLetter) bool {
			l.Truncated = len(l.DeadLetters) == limit
			if !l.Truncated {
				l.DeadLetters = append(l.DeadLetters, d)
			}
			return !l.Truncated
		})
		err = redisconn.ExplainDeadLetterKey(err, stream, deadLetterStream(stream, g), "read")
	}
	return l, err
}

// Redrive returns dead letters to their group: those with the IDs, or all that exist now.
func (a *Admin) Redrive(ctx context.Context, stream, group string, ids []streams.ID) (Done, error) {
	g, err := a.describeGroup(ctx, stream, group)
	if err != nil {
		return Done{}, err
	}
	dead := deadLetterStream(stream, g)
	newest, err := a.Newest(ctx, dead) // jobs that fail again must not be redriven again
	var ranges []client.Range
	for _, id := range ids {
		ranges = append(ranges, client.Range{Stream: dead, From: id, To: id})
	}
	if len(ids) == 0 && !newest.IsZero() {
		ranges = []client.Range{{Stream: dead, To: newest}}
	}
	moved := 0
	for i := 0; i < len(ranges) && err == nil; i++ {
		var n int
		n, err = a.redriveRange(ctx, ranges[i], stream, group)
		moved += n
		if err == nil && n == 0 && len(ids) > 0 {
			err = fmt.Errorf("%s is no dead letter of this group", ids[i])
		}
	}
	count := overview.Count(moved, "dead letter", "dead letters")
	if err != nil {
		return Done{}, fmt.Errorf("stopped after redriving %s: %w", count, redisconn.ExplainDeadLetterKey(err, stream, dead, "read and write"))
	}
	return done(moved, "Redrove %s.", count), nil
}

func (a *Admin) redriveRange(ctx context.Context, r client.Range, stream, group string) (moved int, _ error) {
	for from := ""; from != "0-0"; {
		var n int64
		reply := a.Change(ctx, "XQ.REDRIVE", r.Stream, stream, group, cmp.Or(from, r.From.String()), r.To, "COUNT", 1000)
		if err := redisconn.Scan(reply, &from, &n); err != nil {
			return moved, err
		}
		moved += int(n)
	}
	var kept error
	err := a.eachDeadLetter(ctx, r, stream, overview.Text(group), func(d DeadLetter) bool {
		kept = fmt.Errorf("the server keeps others, such as %s: check the group's --filter", d.ID)
		return false
	})
	return moved, cmp.Or(err, kept)
}
