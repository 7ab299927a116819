package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/millrace-io/millrace/cmd/millrace/client"
	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/internal/state/queueopts"
	"github.com/millrace-io/millrace/internal/xqreply"
	"github.com/millrace-io/millrace/server/observe/overview"
	"github.com/millrace-io/millrace/streams"
)

// A position is the ID of the next entry to deliver. streams.MaxID stands for the end of the stream.

// startAfter returns the last-delivered ID for a position. It is never beyond the last entry, because
// the group would then skip future entries.
func (a *Admin) startAfter(ctx context.Context, stream string, position streams.ID) (streams.ID, error) {
	after, ok := position.Prev()
	if !ok {
		return streams.ID{}, nil
	}
	newest, err := a.Newest(ctx, stream)
	if newest.Less(after) {
		after = newest
	}
	return after, err
}

// CreateGroup creates a group, and its stream if necessary.
func (a *Admin) CreateGroup(ctx context.Context, stream, group string, position streams.ID, settings Settings) (Done, error) {
	invalid := a.checkNewGroup(ctx, stream, group, settings)
	after, err := a.startAfter(ctx, stream, position)
	if err := cmp.Or(invalid, err); err != nil {
		return Done{}, err
	}
	if err := a.Change(ctx, "XGROUP", "CREATE", stream, group, after, "MKSTREAM").Err(); err != nil {
		return Done{}, err
	}
	if err := a.alterGroup(ctx, stream, group, settings, settings.Set); err != nil {
		return Done{}, a.undoCreate(ctx, stream, group, err)
	}
	return done(0, "Created group %q.", group), nil
}

// undoCreate deletes a new group whose settings were rejected. Unused, it would hold back ACKED retention.
func (a *Admin) undoCreate(ctx context.Context, stream, group string, cause error) error {
	g, err := a.describeQueue(ctx, stream, group)
	if err != nil || g.InAll > 0 || a.Do(ctx, "XGROUP", "DESTROY", stream, group).Err() != nil {
		return fmt.Errorf("group %q was created without its settings (use millrace group set): %w", group, cause)
	}
	return cause
}

// Join prepares a group for a worker, who need not be allowed to create it. A worker that retries
// jobs passes an ackWait, which makes a new group a work queue: retention and the order of a
// compacted stream do not protect the retries of a plain group.
func (a *Admin) Join(ctx context.Context, stream, group string, settings Settings, ackWait time.Duration) error {
	created, err := a.createOrSet(ctx, stream, group, settings)
	if err == nil && ackWait > 0 {
		err = a.ensureQueue(ctx, stream, group, ackWait, created)
	}
	if err == nil && created {
		a.Server.Notify(fmt.Sprintf("Created group %q at the start of stream %q.", group, stream))
	}
	return err
}

// ensureQueue makes a new group a work queue. It rejects a group that stays plain if the stream could lose or reorder its jobs.
func (a *Admin) ensureQueue(ctx context.Context, stream, group string, ackWait time.Duration, created bool) error {
	reply := a.Do(ctx, "XQ.INFO", stream, group)
	if errcode.IsUnknown(reply.Err()) { // Redis
		return nil
	}
	info := xqreply.InfoOf(reply.Val())
	g, _ := info.Group(group)
	if _, isQueue := queueopts.Get(g.Settings, "ACKWAIT"); isQueue || reply.Err() != nil {
		return reply.Err()
	}
	risk := riskOfPlainGroup(info.Settings)
	unused := g.Deliveries == 0 && g.Pending == 0 // perhaps another worker has just created it
	if created || (risk != "" && unused) {
		valid := queueopts.Group.Find("ACKWAIT").Values[0]
		ms := min(max(ackWait.Milliseconds(), valid.Min), valid.Max)
		set := []display.Text{"ACKWAIT", display.Text(fmt.Sprint(ms))}
		if key, compacted := queueopts.Get(info.Settings, "COMPACTBY"); compacted { // the server does this only from level 9 on
			set = append(set, "ORDERBY", display.Text(key[0]))
		}
		err := a.sendChange(ctx, Settings{Set: set}, stream, "GROUP", group)
		if !errcode.Is(err, errcode.NoPerm) && !errcode.IsUnknown(err) {
			return err
		}
		a.Server.Notify(fmt.Sprintf("Warning: group %q is no work queue, so retention can delete its unfinished jobs: %v", group, err))
	}
	if risk != "" {
		return fmt.Errorf("group %q is a plain group, but stream %q %s: pass --ack-wait to make the group a work queue", group, stream, risk)
	}
	return nil
}

// riskOfPlainGroup describes what a stream's settings can do to the retries of a plain group, or returns "".
func riskOfPlainGroup(settings []string) string {
	has := func(token string) bool {
		_, set := queueopts.Get(settings, token)
		return set
	}
	switch {
	case has("COMPACTBY"):
		return "is compacted, so a retry could apply an old value after a newer one"
	case slices.ContainsFunc([]string{"MAXLEN", "MAXBYTES", "MAXAGE"}, has) && !has("ACKED") && !has("UNIQUEBY"):
		return "has a retention limit, which could delete jobs before they finish"
	}
	return ""
}

// createOrSet applies the settings to a group, which it creates if necessary.
func (a *Admin) createOrSet(ctx context.Context, stream, group string, settings Settings) (created bool, _ error) {
	if !settings.IsEmpty() {
		_, err := a.describeQueue(ctx, stream, group)
		if errors.Is(err, client.ErrNoStream) || errors.Is(err, errNoGroup) {
			err = a.checkNewGroup(ctx, stream, group, settings.clone())
		}
		if err != nil {
			return false, err
		}
	}
	err := a.Do(ctx, "XGROUP", "CREATE", stream, group, 0, "MKSTREAM").Err()
	if errcode.Is(err, errcode.BusyGroup, errcode.NoPerm, errcode.OOM, errcode.Misconf) {
		_, failed := a.SetGroup(ctx, stream, group, settings)
		if errors.Is(failed, client.ErrNoStream) || errors.Is(failed, errNoGroup) {
			return false, fmt.Errorf("create group %q: %w", group, err)
		}
		return false, failed
	}
	if err != nil {
		return false, err
	}
	// Killed workers leave their consumers behind. Redis lacks the setting, and the user may lack the right.
	_ = a.sendChange(ctx, Settings{Set: []display.Text{"CONSUMERIDLE", "3600000"}}, stream, "GROUP", group)
	unasked := Admin{Session: a.Session, Confirm: func(string) error { return nil }}
	if _, err := unasked.SetGroup(ctx, stream, group, settings); err != nil {
		return false, a.undoCreate(ctx, stream, group, err)
	}
	return true, nil
}

// SetGroup changes the settings of a group.
func (a *Admin) SetGroup(ctx context.Context, stream, group string, settings Settings) (Done, error) {
	if settings.IsEmpty() {
		return Done{}, nil
	}
	g, err := a.describeQueue(ctx, stream, group)
	if err != nil {
		return Done{}, err
	}
	changed, err := settings.applyTo(stream, g.Settings)
	if err != nil {
		return Done{}, err
	}
	for _, name := range []display.Text{"FILTER", "EXPIRE", "GROUPIDLE"} {
		old, _ := queueopts.Get(g.Settings, name)
		next, named := queueopts.Get(settings.Set, name)
		if n := int(g.Lag) + g.Pending; named && n > 0 && !slices.Equal(old, next) {
			if err := a.Confirm(fmt.Sprintf("%s can skip up to %s", flagOf(string(name)), countEntries(n))); err != nil {
				return Done{}, err
			}
		}
	}
	if _, stays := queueopts.Get(changed, "ACKWAIT"); g.IsQueue() && !stays {
		if err := a.confirmLostJobs(ctx, stream, g); err != nil {
			return Done{}, err
		}
	}
	return done(0, "Changed group %q.", group), a.alterGroup(ctx, stream, group, settings, changed)
}

// confirmLostJobs asks before a work queue becomes a plain group, whose entries retention does not keep.
func (a *Admin) confirmLostJobs(ctx context.Context, stream string, g *overview.Group) error {
	s, err := a.describe(ctx, stream)
	if err != nil {
		return err
	}
	if lost := s.LostJobs(g); lost != "" {
		return a.Confirm("lets retention delete " + lost)
	}
	return nil
}

// Seek moves a group to a position. Pending entries stay pending.
func (a *Admin) Seek(ctx context.Context, stream, group string, position streams.ID) (Done, error) {
	after, err := a.startAfter(ctx, stream, position)
	if err != nil {
		return Done{}, err
	}
	g, current, err := a.locate(ctx, stream, group)
	if err != nil {
		return Done{}, err
	}
	passed, passedErr := a.Count(ctx, between(stream, current, after))
	ahead, aheadErr := a.Count(ctx, between(stream, after, streams.MaxID))
	if err := cmp.Or(passedErr, aheadErr); err != nil {
		return Done{}, err
	}
	// Shards and sub-queues deliver out of order, so one seek can both skip and replay.
	skipped := min(passed, int(g.Lag))
	replayed := max(ahead+skipped-int(g.Lag), 0)
	effect := "delivers " + countEntries(replayed) + " again"
	if skipped > 0 && replayed > 0 {
		effect = fmt.Sprintf("skips up to %s, and delivers up to %d again", countEntries(skipped), replayed)
	} else if skipped > 0 {
		effect = "skips " + countEntries(skipped)
	}
	if g.Pending > 0 {
		effect += ", and keeps " + display.Number(int64(g.Pending)) + " pending"
	}
	if skipped+replayed > 0 {
		if err := a.Confirm(effect); err != nil {
			return Done{}, err
		}
	}
	return done(skipped+replayed, "Moved group %q, which %s.", group, effect), a.Change(ctx, "XGROUP", "SETID", stream, group, after).Err()
}

// Pause stops the deliveries of a group, for a time if it is not zero.
func (a *Admin) Pause(ctx context.Context, stream, group string, length time.Duration) (Done, error) {
	if ms := length.Milliseconds(); length != 0 {
		return done(0, "Paused group %q for %s.", group, formatMillis(ms)), withUnits(a.XQ(ctx).PauseFor(stream, group, ms))
	}
	return done(0, "Paused group %q.", group), withUnits(a.XQ(ctx).Pause(stream, group))
}

// Resume ends a pause.
func (a *Admin) Resume(ctx context.Context, stream, group string) (Done, error) {
	return done(0, "Resumed group %q.", group), a.XQ(ctx).Resume(stream, group)
}

// DeleteGroup deletes a group.
func (a *Admin) DeleteGroup(ctx context.Context, stream, group string) (Done, error) {
	s, err := a.describe(ctx, stream)
	if err != nil {
		return Done{}, err
	}
	g := findGroup(s, group)
	if g == nil {
		return Done{}, noGroup(stream, group)
	}
	contents := fmt.Sprintf("%s pending and %s undelivered entries", display.Number(int64(g.Pending)), display.Number(g.Lag))
	effect := "deletes a group with " + contents
	if reruns := s.Reruns(g); reruns != "" {
		effect += "; its active consumers can create it again, and would then run " + reruns + " again"
	}
	if err := a.Confirm(effect); err != nil {
		return Done{}, err
	}
	return done(g.Pending+int(g.Lag), "Deleted group %q with %s.", group, contents), a.Change(ctx, "XGROUP", "DESTROY", stream, group).Err()
}
