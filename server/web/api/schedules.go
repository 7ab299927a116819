package api

import (
	"context"
	"encoding/base64"
	"strconv"
	"strings"

	millracev1 "github.com/millrace-io/millrace/api/millrace/v1"
	"github.com/millrace-io/millrace/server/xq"
)

// scheduleFields maps the options of XQ.SCHEDULE to the fields of a request.
var scheduleFields = map[string]string{
	"IN": "delay_ms", "AT": "at", "EVERY": "every_ms", "KEEPDUE": "keep_due", "CRON": "cron", "TZ": "time_zone",
}

func (s *streams) CreateSchedule(ctx context.Context, r *millracev1.CreateScheduleRequest) (*millracev1.CreateScheduleResponse, error) {
	switch {
	case r.Name == "":
		return nil, invalid("a schedule must have a name")
	case len(r.Fields) == 0:
		return nil, invalid("fields must have at least one field")
	}
	timing, err := timingOf(r)
	if err != nil {
		return nil, err
	}
	created, err := s.xq(ctx).Do(xq.ScheduleCommand(r.Stream, r.Name, timing, appendFields(nil, r.Fields))...).Int64()
	return &millracev1.CreateScheduleResponse{Created: created == 1}, withFieldNames(err, scheduleFields)
}

// timingOf returns the options of XQ.SCHEDULE. The node rejects the combinations that pass here,
// with errors that name their options.
func timingOf(r *millracev1.CreateScheduleRequest) (xq.Timing, error) {
	t := xq.Timing{IfAbsent: r.IfAbsent, KeepDue: r.KeepDue, Cron: r.Cron}
	switch at, isTime, err := timeOf(r.At); {
	case err != nil || r.At != "" && !isTime:
		return t, invalid("at must be a time with its zone, such as 2026-12-24T18:00:00Z, or Unix milliseconds")
	case isTime && r.DelayMs != nil:
		return t, invalid("at cannot be combined with delay_ms")
	case r.Cron == "*" || r.TimeZone == "*": // XQ.SCHEDULE would take it for the start of the fields
		return t, invalid(`cron must be a rule such as "0 9 * * mon-fri", and time_zone a name such as Europe/Berlin`)
	case isTime:
		t.AtMs = at
	case r.DelayMs != nil:
		t.InMs = r.DelayMs
	case r.Cron == "" && r.EveryMs == 0:
		return t, invalid("specify when the entry is due, with delay_ms, at, every_ms or cron")
	case r.Cron == "":
		t.InMs = new(max(r.EveryMs, 0)) // an error must name every_ms
	}
	if r.EveryMs != 0 {
		t.EveryMs = &r.EveryMs
	}
	if r.TimeZone != "" {
		t.Zone = &r.TimeZone
	}
	return t, nil
}

func (s *streams) CancelSchedule(ctx context.Context, r *millracev1.CancelScheduleRequest) (*millracev1.CancelScheduleResponse, error) {
	canceled, err := s.xq(ctx).Cancel(r.Stream, r.Name)
	return &millracev1.CancelScheduleResponse{Canceled: canceled > 0}, err
}

func (s *streams) ListSchedules(ctx context.Context, r *millracev1.ListSchedulesRequest) (*millracev1.ListSchedulesResponse, error) {
	count, err := countOr(r.Count, defaultCount)
	if err != nil {
		return nil, err
	}
	rows, err := s.scheduledAfter(ctx, r.Stream, r.After, count+1) // one extra row reveals whether there are more
	if err != nil {
		return nil, err
	}
	response := new(millracev1.ListSchedulesResponse)
	size, last := 0, ""
	for _, row := range rows {
		one, cursor := scheduleOf(row)
		// Shards can have the same name and due time, and a cursor cannot point between those.
		if (len(response.Schedules) >= count || size >= maxRead) && cursor != last {
			response.Next = last
			return response, nil
		}
		response.Schedules = append(response.Schedules, one)
		size, last = size+len(one.Name)+sizeOf(one.Fields), cursor
	}
	if len(rows) > count {
		response.Next = last
	}
	return response, nil
}

// scheduledAfter returns the rows of XQ.SCHEDULED after a cursor from scheduleOf, or the first ones.
func (s *streams) scheduledAfter(ctx context.Context, stream, cursor string, count int) ([]xq.Scheduled, error) {
	due, encoded, found := strings.Cut(cursor, ".")
	name, badName := base64.RawURLEncoding.DecodeString(encoded)
	if _, badDue := strconv.ParseInt(due, 10, 64); cursor == "" {
		due = "-"
	} else if !found || badName != nil || badDue != nil {
		return nil, invalid("after must be the next of an earlier response")
	}
	return s.xq(ctx).Scheduled(stream, due, string(name), count)
}

// scheduleOf converts a row of XQ.SCHEDULED. The cursor is its due time and its exact name.
func scheduleOf(s xq.Scheduled) (one *millracev1.Schedule, cursor string) {
	one = &millracev1.Schedule{
		Name: textOf(s.Name), DueMs: s.DueMs, EveryMs: s.EveryMs, Fields: fieldsOf(s.Fields), Cron: textOf(s.Cron), TimeZone: s.Zone,
	}
	return one, strconv.FormatInt(s.DueMs, 10) + "." + base64.RawURLEncoding.EncodeToString([]byte(s.Name))
}
