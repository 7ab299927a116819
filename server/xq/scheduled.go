package xq

import (
	"cmp"

	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/internal/redisconn"
)

// Scheduled is a row of XQ.SCHEDULED.
type Scheduled struct {
	Name, Cron, Zone string
	DueMs, EveryMs   int64
	Fields           []any // as in redisconn.Entry
}

// Scheduled lists the scheduled entries after a due time and a name; "-" and "" list the first ones.
func (c Client) Scheduled(stream, due, after string, count int) ([]Scheduled, error) {
	args := []any{"XQ.SCHEDULED", stream, due, "+", "AFTER", after, "COUNT", count}
	rows, err := c.Do(append(args, "WITHCRON")...).Slice()
	columns := 6
	if errcode.Is(err, errcode.Syntax) { // nodes before version 0.5.0 lack the option
		rows, err = c.Do(args...).Slice()
		columns = 4
	}
	list := make([]Scheduled, len(rows))
	for i, row := range rows {
		s := &list[i]
		targets := []any{&s.Name, &s.DueMs, &s.EveryMs, &s.Fields, &s.Cron, &s.Zone}
		err = cmp.Or(err, redisconn.Scan(redisconn.Value(row), targets[:columns]...))
	}
	return list, err
}

// Cancel removes the scheduled entries with a name, and returns their number.
func (c Client) Cancel(stream, name string) (int, error) {
	return c.once("XQ.CANCEL", stream, name).Int()
}
