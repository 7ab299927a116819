package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/millrace-io/millrace/cmd/millrace/client"
	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/internal/jsonbytes"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/internal/state/filter"
	"github.com/millrace-io/millrace/internal/state/queueopts"
	"github.com/millrace-io/millrace/internal/xqreply"
	"github.com/millrace-io/millrace/server/xq/plan"
	"github.com/millrace-io/millrace/streams"
)

// DeadLetter is a job that has failed.
type DeadLetter struct {
	ID       string          `json:"id"` // in the dead-letter stream
	TimeMs   int64           `json:"time_ms"`
	Stream   display.Text    `json:"stream"`
	Group    display.Text    `json:"group"`
	JobID    display.Text    `json:"job_id"`
	Attempts int             `json:"attempts"`
	Reason   display.Text    `json:"reason"`
	Error    display.Text    `json:"error"`
	Fields   json.RawMessage `json:"fields"`
	Failed   []Attempt       `json:"failed_attempts"` // the latest five, if there were several
}

// knownAttempts returns nil if a permanent failure has replaced the number, as it did below feature level 7 for a parked job.
func (d DeadLetter) knownAttempts() *int64 {
	if int64(d.Attempts) >= client.ParkedDeliveries {
		return nil
	}
	return new(int64(d.Attempts))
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
	t := newTable("ID", "TIME", "JOB", "GROUP", "ATTEMPTS", "FIELDS", "ERROR")
	for _, d := range l.DeadLetters {
		t.add(d.ID, formatTime(d.TimeMs), d.JobID, d.Group, formatOptional(d.knownAttempts()), shortFields(d.Fields), shortError(cmp.Or(d.Error, d.Reason)))
	}
	return t.String() + more(l.Truncated)
}

// origin selects the dead letters in a DLQ. An empty stream or group matches all.
type origin struct{ dlq, stream, group string }

func (o origin) includes(d DeadLetter) bool {
	return (o.stream == "" || o.stream == string(d.Stream)) && (o.group == "" || o.group == string(d.Group))
}

// deadLetterOf reports false for an entry that is no dead letter.
func deadLetterOf(e client.Entry) (DeadLetter, bool) {
	own, report, failed := xqreply.SplitDeadLetter(e.Fields)
	get := func(name string) display.Text {
		value, _ := filter.Value(report, "dead-"+name)
		return display.Text(value)
	}
	attempts, _ := strconv.Atoi(string(get("deliveries")))
	return DeadLetter{
		ID: e.ID.String(), TimeMs: int64(e.ID.Ms), Stream: get("stream"), Group: get("group"), JobID: get("id"), Attempts: attempts,
		Reason: get("reason"), Error: get("error"), Fields: jsonbytes.AppendFields(nil, own), Failed: attemptsOf(failed),
	}, get("id") != ""
}

// eachDeadLetter calls f for the dead letters in a range that pass a filter, until it returns false.
// The filter also sees the dead- fields.
func (a *Admin) eachDeadLetter(ctx context.Context, in client.Range, of origin, only *filter.Filter, f func(DeadLetter) bool) error {
	for page, err := range a.Pages(ctx, in) {
		if err != nil {
			return err
		}
		for _, e := range page {
			d, ok := deadLetterOf(e)
			if ok && of.includes(d) && only.Matches(e.Fields) && !f(d) {
				return nil
			}
		}
	}
	return nil
}

// isDLQ reports whether the user can read a dead letter at either end of a stream.
func (a *Admin) isDLQ(ctx context.Context, name string) (bool, error) {
	for _, args := range [][]any{{"XRANGE", name, "-", "+"}, {"XREVRANGE", name, "+", "-"}} {
		reply, err := a.Raw(ctx, append(args, "COUNT", 1)...)
		if errcode.Is(err, errcode.NoPerm, errcode.WrongType) {
			continue
		}
		if err != nil {
			return false, err
		}
		for _, e := range client.Entries(reply) {
			if _, ok := deadLetterOf(e); ok {
				return true, nil
			}
		}
	}
	return false, nil
}

// origins returns where the dead letters are for a name, which is that of a queue or of a DLQ.
func (a *Admin) origins(ctx context.Context, name, group string) (all []origin, _ error) {
	s, err := a.planner(ctx).Describe(name)
	if err != nil {
		return nil, err
	}
	for i := range s.Groups {
		g := &s.Groups[i]
		if values, hasDLQ := queueopts.Get(g.Settings, "DEADLETTER"); hasDLQ && (group == "" || group == string(g.Name)) {
			all = append(all, origin{string(values[1]), name, string(g.Name)})
		}
	}
	if all != nil && group != "" {
		return all, nil
	}
	if is, err := a.isDLQ(ctx, name); is || err != nil {
		return append(all, origin{name, "", group}), err
	}
	usual := origin{queueopts.DeadLetterName(name), name, group} // the setting may have been removed
	switch {
	case all != nil:
		return all, nil
	case group != "" && s.Group(group) == nil:
		return nil, plan.NoGroup(name, group)
	case group == "":
		if is, err := a.isDLQ(ctx, usual.dlq); !is {
			return nil, err
		}
	}
	return []origin{usual}, nil
}

// ListDeadLetters lists the dead letters of a queue, or those in a DLQ. group may be empty.
func (a *Admin) ListDeadLetters(ctx context.Context, name, group string, only *filter.Filter, limit int) (DeadLetters, error) {
	l := DeadLetters{DeadLetters: []DeadLetter{}}
	all, err := a.origins(ctx, name, group)
	for i := 0; i < len(all) && err == nil && !l.Truncated; i++ {
		err = a.eachDeadLetter(ctx, client.Whole(all[i].dlq), all[i], only, func(d DeadLetter) bool {
			l.Truncated = len(l.DeadLetters) == limit
			if !l.Truncated {
				l.DeadLetters = append(l.DeadLetters, d)
			}
			return !l.Truncated
		})
		err = redisconn.ExplainDeadLetterKey(err, name, all[i].dlq, "read")
	}
	return l, err
}

// queueOf returns the only stream from which a group's dead letters in a DLQ come.
func (a *Admin) queueOf(ctx context.Context, of origin) (string, error) {
	if of.stream != "" {
		return of.stream, nil
	}
	var found []string
	err := a.eachDeadLetter(ctx, client.Whole(of.dlq), of, nil, func(d DeadLetter) bool {
		found = slices.Compact(append(found, string(d.Stream)))
		return len(found) == 1
	})
	switch {
	case err != nil:
		return "", err
	case len(found) == 0:
		return "", fmt.Errorf("%q has no dead letters of group %q", of.dlq, of.group)
	case len(found) > 1:
		return "", fmt.Errorf("%q has dead letters of both %q and %q: pass the name of one queue instead", of.dlq, found[0], found[1])
	}
	return found[0], nil
}

// Redrive returns dead letters to their group: the named ones, or all that exist now and pass a filter.
// refs are as in letterID. group may be empty if name has one work queue.
func (a *Admin) Redrive(ctx context.Context, name, group string, refs []string, only *filter.Filter) (Done, error) {
	group, err := a.chooseQueue(ctx, name, group)
	if errors.Is(err, errNoQueue) {
		err = fmt.Errorf("stream %q has no work queue: pass the name of the queue, or --group", name)
	}
	if err != nil {
		return Done{}, err
	}
	if group == "" { // origins would select all
		return Done{}, plan.NoGroup(name, group)
	}
	all, err := a.origins(ctx, name, group)
	if err != nil {
		return Done{}, err
	}
	stream, err := a.queueOf(ctx, all[0])
	if err != nil {
		return Done{}, err
	}
	dead := all[0].dlq
	p, err := a.planRedrive(ctx, origin{dead, stream, group}, refs, only)
	var r plan.Result
	if err == nil {
		r, err = p.Run()
	}
	count := display.Count(r.Entries, "dead letter", "dead letters")
	switch err := cmp.Or(err, r.Cause); {
	case err != nil:
		return Done{}, fmt.Errorf("stopped after redriving %s: %w", count, redisconn.ExplainDeadLetterKey(err, stream, dead, "read and write"))
	case r.Kept > 0:
		return Done{}, fmt.Errorf("redrove %s, but the server keeps %s, beginning with %s: %s",
			count, display.Number(int64(r.Kept)), r.FirstKept, a.whyNotRedriven(ctx, stream))
	}
	return done(r.Entries, "Redrove %s.%s", count, r.ReaddedNote()), nil
}

// planRedrive returns an error if one of the references is no dead letter of the group.
func (a *Admin) planRedrive(ctx context.Context, of origin, refs []string, only *filter.Filter) (plan.Plan, error) {
	var ids []streams.ID
	for _, ref := range refs {
		id, err := a.letterID(ctx, of, ref)
		if err != nil {
			return plan.Plan{}, err
		}
		ids = append(ids, id)
	}

	found := map[string]bool{}
	wants := func(l plan.DeadLetter) bool {
		ours := l.Origin == plan.Origin{Stream: of.stream, Group: of.group}
		if ours && ids != nil {
			found[l.ID] = true
		}
		return ours && only.Matches(l.Fields)
	}
	var selections []plan.Letters
	for _, id := range ids {
		selections = append(selections, plan.Letters{DLQ: of.dlq, From: id, To: id, Wants: wants})
	}
	if len(ids) == 0 {
		selections = []plan.Letters{{DLQ: of.dlq, To: streams.MaxID, Wants: wants}}
	}
	p, err := a.planner(ctx).Redrive(selections...)
	if i := slices.IndexFunc(ids, func(id streams.ID) bool { return !found[id.String()] }); err == nil && i >= 0 {
		err = fmt.Errorf("the dead letter of %s was deleted from %q", display.Text(refs[i]), of.dlq)
	}
	return p, err
}

func (a *Admin) whyNotRedriven(ctx context.Context, stream string) string {
	const usual = "unless its job was canceled, check the group's --filter"
	if field, _ := a.compactedBy(ctx, stream); field != nil { // after an error, the other reasons remain
		return fmt.Sprintf("if a later entry has the same value of %s, or retention has deleted that key, the dead letter is obsolete, and you can delete it with XDEL; otherwise, %s",
			field.Short(), usual)
	}
	return usual
}
