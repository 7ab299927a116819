package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/jsonbytes"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/server/xq"
)

// Scheduled is an entry that is added to its stream when it is due.
type Scheduled struct {
	Name    display.Text    `json:"name"`
	DueMs   int64           `json:"due_ms"`
	EveryMs int64           `json:"every_ms"`
	Cron    display.Text    `json:"cron,omitempty"`
	Zone    display.Text    `json:"tz,omitempty"`
	Fields  json.RawMessage `json:"fields"`
}

// Schedule is the next scheduled entries of a stream.
type Schedule struct {
	Scheduled []Scheduled `json:"scheduled"`
	Truncated bool        `json:"truncated"`

	omitsWaiting bool // the stream's count also includes jobs that wait for others
}

const waitingHint = "Jobs that wait for other jobs are not listed here. millrace job list shows them in the state scheduled.\n"

const dueLayout = time.DateTime + " MST"

func (l Schedule) String() string {
	hint := ""
	if l.omitsWaiting {
		hint = waitingHint
	}
	if len(l.Scheduled) == 0 {
		return "No scheduled entries.\n" + hint
	}
	t := newTable("NAME", "DUE", "EVERY", "FIELDS")
	for _, s := range l.Scheduled {
		every := ""
		if s.EveryMs > 0 {
			every = display.Interval(s.EveryMs)
		} else if s.Cron != "" {
			every = s.Cron.String() + " (" + s.Zone.String() + ")"
		}
		t.add(s.Name, time.UnixMilli(s.DueMs).Format(dueLayout), every, shortFields(s.Fields))
	}
	return t.String() + more(l.Truncated) + hint
}

// ListScheduled lists the entries that are due first.
func (a *Admin) ListScheduled(ctx context.Context, stream string, limit int) (Schedule, error) {
	rows, err := a.XQ(ctx).Scheduled(stream, "-", "", limit+1)
	l := Schedule{Scheduled: make([]Scheduled, min(len(rows), limit)), Truncated: len(rows) > limit}
	if err == nil && !l.Truncated {
		info, _ := a.XQ(ctx).Info(stream) // the list works without the hint
		l.omitsWaiting = info.Scheduled > int64(len(rows))
	}
	for i, s := range rows[:len(l.Scheduled)] {
		fields := scheduledFields(s)
		l.Scheduled[i] = Scheduled{
			display.Text(s.Name), s.DueMs, s.EveryMs, display.Text(s.Cron), display.Text(s.Zone), jsonbytes.AppendFields(nil, fields),
		}
	}
	return l, err
}

func scheduledFields(s xq.Scheduled) (fields [][]byte) {
	for _, word := range s.Fields {
		fields = append(fields, fmt.Append(nil, word))
	}
	return fields
}

// When is the timing of a scheduled entry.
type When struct {
	At         time.Time // if zero, In applies, by the server's clock
	In, Every  time.Duration
	Cron, Zone string // if Cron is set, the fields above are ignored
	Replace    bool
	KeepDue    bool
}

// timing returns the options of XQ.SCHEDULE.
func (w When) timing() xq.Timing {
	t := xq.Timing{IfAbsent: !w.Replace, KeepDue: w.KeepDue}
	switch {
	case w.Cron != "":
		return xq.Timing{IfAbsent: !w.Replace, Cron: w.Cron, Zone: &w.Zone}
	case w.At.IsZero():
		t.InMs = new(w.In.Milliseconds())
	default:
		t.AtMs = w.At.UnixMilli()
	}
	if w.Every != 0 {
		t.EveryMs = new(w.Every.Milliseconds())
	}
	return t
}

// describe returns the result message. Only the server knows a due time that it computes or keeps.
func (w When) describe(name string, replaced bool) Done {
	switch {
	case w.Cron != "":
		return done(0, "Scheduled %q for %q in %s.", name, w.Cron, w.Zone)
	case w.KeepDue && replaced:
		return done(0, "Scheduled %q for every %s.", name, display.Interval(w.Every.Milliseconds()))
	case w.At.IsZero():
		w.At = time.Now().Add(w.In)
	}
	return done(0, "Scheduled %q for %s.", name, w.At.Format(dueLayout))
}

// AddScheduled schedules an entry.
func (a *Admin) AddScheduled(ctx context.Context, stream, name string, when When, fields []string) (Done, error) {
	args := xq.ScheduleCommand(stream, name, when.timing(), redisconn.Args(fields))
	exists, err := a.isScheduledInTopic(ctx, stream, name, when)
	added := 0
	if err == nil && (when.Replace || !exists) {
		added, err = a.Change(ctx, args...).Int()
	}
	switch {
	case err != nil:
	case added == 1 && exists: // the old one is in another shard, and can only be canceled with the new one
		err = a.Do(ctx, "XQ.CANCEL", stream, name).Err()
		if err := cmp.Or(err, a.Do(ctx, args...).Err()); err != nil {
			return Done{}, fmt.Errorf("%q may now be scheduled twice or not at all; check with millrace schedule list: %w", name, err)
		}
	case added == 0 && !when.Replace:
		err = fmt.Errorf("%q is already scheduled: pass --replace to overwrite it", name)
	}
	return when.describe(name, added == 0), withUnits(err)
}

// isScheduledInTopic searches all shards for a one-off entry. The server does so for a recurring one.
func (a *Admin) isScheduledInTopic(ctx context.Context, stream, name string, when When) (bool, error) {
	if when.Cron != "" || when.Every != 0 {
		return false, nil
	}
	if layout, _ := a.XQ(ctx).Layout(stream); layout.Key == "" {
		return false, nil
	}
	found := false
	err := a.eachScheduled(ctx, stream, func(s xq.Scheduled) bool {
		found = s.Name == name
		return !found
	})
	return found, err
}

// eachScheduled calls f for the scheduled entries in the order of their due times, until it returns false.
func (a *Admin) eachScheduled(ctx context.Context, stream string, f func(xq.Scheduled) bool) error {
	for last := (xq.Scheduled{}); ; {
		rows, err := a.XQ(ctx).Scheduled(stream, fmt.Sprint(last.DueMs), last.Name, 1000)
		if err != nil || len(rows) == 0 {
			return err
		}
		for _, last = range rows {
			if !f(last) {
				return nil
			}
		}
	}
}

// CancelScheduled cancels a scheduled entry.
func (a *Admin) CancelScheduled(ctx context.Context, stream, name string) (Done, error) {
	p := a.planner(ctx).CancelSchedule(stream, name)
	r, err := p.Run() // naming the entry confirms it
	if err == nil && r.Entries == 0 {
		err = fmt.Errorf("%q is not scheduled in stream %q; it may have been added already", name, stream)
	}
	return done(r.Entries, "Canceled %q.%s", name, dependentsNote(p)), err
}
