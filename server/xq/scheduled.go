package xq

import (
	"cmp"

	"github.com/millrace-io/millrace/internal/redisconn"
)

// Timing holds the options of XQ.SCHEDULE. Zero values are omitted, and the node checks the combination.
type Timing struct {
	IfAbsent, KeepDue     bool
	AtMs                  any // an int64 or a uint64, which a range error quotes unchanged
	InMs, FromMs, EveryMs *int64
	Cron                  string
	Zone                  *string
}

// ScheduleCommand returns XQ.SCHEDULE for alternating names and values. Its reply is 1 if the name is new.
func ScheduleCommand(stream, name string, t Timing, fields []any) []any {
	args := []any{"XQ.SCHEDULE", stream, name}
	if t.IfAbsent {
		args = append(args, "NX")
	}
	if t.AtMs != nil {
		args = append(args, "AT", t.AtMs)
	}
	args = appendOption(args, "IN", t.InMs)
	args = appendOption(args, "EVERY", t.EveryMs)
	if t.KeepDue {
		args = append(args, "KEEPDUE")
	}
	if t.Cron != "" {
		args = append(args, "CRON", t.Cron)
	}
	args = appendOption(args, "TZ", t.Zone)
	args = appendOption(args, "FROM", t.FromMs)
	return append(append(args, "*"), fields...)
}

func appendOption[T any](args []any, token string, value *T) []any {
	if value == nil {
		return args
	}
	return append(args, token, *value)
}

// Scheduled is a row of XQ.SCHEDULED.
type Scheduled struct {
	Name, Cron, Zone string
	DueMs, EveryMs   int64
	Fields           []any // as in redisconn.Entry
}

// Scheduled lists the scheduled entries after a due time and a name; "-" and "" list the first ones.
func (c Client) Scheduled(stream, due, after string, count int) ([]Scheduled, error) {
	rows, err := c.Do("XQ.SCHEDULED", stream, due, "+", "AFTER", after, "COUNT", count, "WITHCRON").Slice()
	list := make([]Scheduled, len(rows))
	for i, row := range rows {
		s := &list[i]
		err = cmp.Or(err, redisconn.Scan(redisconn.Value(row), &s.Name, &s.DueMs, &s.EveryMs, &s.Fields, &s.Cron, &s.Zone))
	}
	return list, err
}

// Cancel removes the scheduled entries with a name, and returns their number.
func (c Client) Cancel(stream, name string) (int, error) {
	return c.Change("XQ.CANCEL", stream, name).Int()
}
