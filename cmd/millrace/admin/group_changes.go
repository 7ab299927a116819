package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/internal/state/queueopts"
	"github.com/millrace-io/millrace/internal/xqreply"
	"github.com/millrace-io/millrace/server/xq"
	"github.com/millrace-io/millrace/server/xq/plan"
	"github.com/millrace-io/millrace/streams"
)

// CreateGroup creates a group, and its stream if necessary. position is as in plan.Planner.Seek.
func (a *Admin) CreateGroup(ctx context.Context, stream, group string, position streams.ID, settings Settings) (Done, error) {
	if err := a.checkNewGroup(ctx, stream, group, settings); err != nil {
		return Done{}, err
	}
	if _, err := a.apply(a.planner(ctx).CreateGroup(stream, group, position, settings.Set)); err != nil {
		return Done{}, err
	}
	if err := a.setUpGroup(ctx, stream, group, settings); err != nil {
		return Done{}, err
	}

	result := done(0, "Created group %q.", group)
	if notice := a.holderNotice(ctx, stream, group); notice != "" {
		result.Message += "\n" + notice
	}
	return result, nil
}

// setUpGroup applies the settings of a group that was just created, or deletes it again.
func (a *Admin) setUpGroup(ctx context.Context, stream, group string, settings Settings) error {
	next, err := settings.applyTo(stream, nil)
	if err == nil {
		err = explainDeadLetterKey(a.alter(ctx, settings, stream, "GROUP", group), stream, next)
	}
	if err != nil {
		return a.undoCreate(ctx, stream, group, err)
	}
	return nil
}

// undoCreate deletes a new group whose settings were rejected. Unused, it would hold back ACKED retention.
func (a *Admin) undoCreate(ctx context.Context, stream, group string, cause error) error {
	g, err := a.planner(ctx).DescribeQueue(stream, group)
	if err != nil || g.InAll > 0 || a.Do(ctx, "XGROUP", "DESTROY", stream, group).Err() != nil {
		return fmt.Errorf("group %q was created without its settings (use millrace group set): %w", group, cause)
	}
	return cause
}

// Join prepares a group for a worker, who need not be allowed to create it. A worker that retries
// jobs passes an ackWait, which makes a new group a work queue: retention and the order of a
// compacted stream do not protect the retries of a plain group.
//
// If the group has begun to hold entries, Join returns a notice to show when the worker ends, even
// with an error. It is prepared now, because the end must not wait for a server that is down.
func (a *Admin) Join(ctx context.Context, stream, group string, settings Settings, ackWait time.Duration) (notice string, _ error) {
	created, err := a.createOrSet(ctx, stream, group, settings)
	converted := false
	if err == nil && ackWait > 0 {
		converted, err = a.ensureQueue(ctx, stream, group, ackWait, created)
	}

	if err == nil && created {
		a.Server.Notify(fmt.Sprintf("Created group %q at the start of stream %q.", group, stream))
	}
	if created || converted {
		notice = a.holderNotice(ctx, stream, group)
	}
	return notice, err
}

// ensureQueue makes a new group a work queue. It rejects a group that stays plain if the stream could lose or reorder its jobs.
func (a *Admin) ensureQueue(ctx context.Context, stream, group string, ackWait time.Duration, created bool) (converted bool, _ error) {
	reply := a.Do(ctx, "XQ.INFO", stream, group)
	if errcode.IsUnknown(reply.Err()) { // Redis
		return false, nil
	}
	info := xqreply.InfoOf(reply.Val())
	g, _ := info.Group(group)
	if _, isQueue := queueopts.Get(g.Settings, "ACKWAIT"); isQueue || reply.Err() != nil {
		return false, reply.Err()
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
			return err == nil, err
		}
		a.Server.Notify(fmt.Sprintf("Warning: group %q is no work queue, so retention can delete its unfinished jobs: %v", group, err))
	}
	if risk != "" {
		return false, fmt.Errorf("group %q is a plain group, but stream %q %s: pass --ack-wait to make the group a work queue", group, stream, risk)
	}
	return false, nil
}

// riskOfPlainGroup describes what a stream's settings can do to the retries of a plain group, or returns "".
func riskOfPlainGroup(settings []string) string {
	switch {
	case hasAny(settings, "COMPACTBY"):
		return "is compacted, so a retry could apply an old value after a newer one"
	case isLimited(settings) && !hasAny(settings, "ACKED", "UNIQUEBY"):
		return "has a retention limit, which could delete jobs before they finish"
	}
	return ""
}

// createOrSet applies the settings to a group, which it creates if necessary.
func (a *Admin) createOrSet(ctx context.Context, stream, group string, settings Settings) (created bool, _ error) {
	if !settings.IsEmpty() {
		_, err := a.planner(ctx).DescribeQueue(stream, group)
		if errors.Is(err, xq.ErrNoStream) || errors.Is(err, plan.ErrNoGroup) {
			err = a.approveNewGroup(ctx, stream, group, settings.clone())
		}
		if err != nil {
			return false, err
		}
	}
	err := a.Do(ctx, "XGROUP", "CREATE", stream, group, 0, "MKSTREAM").Err()
	if errcode.Is(err, errcode.BusyGroup, errcode.NoPerm, errcode.OOM, errcode.Misconf) {
		_, failed := a.SetGroup(ctx, stream, group, settings)
		if errors.Is(failed, xq.ErrNoStream) || errors.Is(failed, plan.ErrNoGroup) {
			return false, fmt.Errorf("create group %q: %w", group, err)
		}
		return false, failed
	}
	if err != nil {
		return false, err
	}
	// Killed workers leave their consumers behind. Redis lacks the setting, and the user may lack the right.
	_ = a.sendChange(ctx, Settings{Set: []display.Text{"CONSUMERIDLE", "3600000"}}, stream, "GROUP", group)
	err = a.setUpGroup(ctx, stream, group, settings)
	return err == nil, err
}

// approveNewGroup checks the settings of a worker's group, and shows the warnings about them.
func (a *Admin) approveNewGroup(ctx context.Context, stream, group string, settings Settings) error {
	if err := a.checkNewGroup(ctx, stream, group, settings); err != nil {
		return err
	}
	p, err := a.planner(ctx).CreateGroup(stream, group, streams.ID{}, settings.Set)
	if err != nil {
		return err
	}
	return a.approve(p)
}

// SetGroup changes the settings of a group.
func (a *Admin) SetGroup(ctx context.Context, stream, group string, settings Settings) (Done, error) {
	if settings.IsEmpty() {
		return Done{}, nil
	}
	g, err := a.planner(ctx).DescribeQueue(stream, group)
	if err != nil {
		return Done{}, err
	}
	changed, err := settings.applyTo(stream, g.Settings)
	if err != nil {
		return Done{}, err
	}
	if err := cmp.Or(settings.checkChange(g.Settings, stream, "GROUP", group), a.checkDeadLetterKey(ctx, settings)); err != nil {
		return Done{}, err
	}
	_, err = a.apply(a.planner(ctx).Settings(settings.command(stream, "GROUP", group)))
	return done(0, "Changed group %q.", group), explainDeadLetterKey(withFlagNames(err), stream, changed)
}

// Seek moves a group to a position, which is as in plan.Planner.Seek.
func (a *Admin) Seek(ctx context.Context, stream, group string, position streams.ID) (Done, error) {
	p, _, err := a.applyCurrent(ctx, func(c plan.Planner) (plan.Plan, error) { return c.Seek(stream, group, position) })
	return done(p.Entries.N+p.Replayed.N, "Moved group %q, which %s.", group, cmp.Or(p.Effect, "delivers 0 entries again")), err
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
	p, err := a.planner(ctx).DeleteGroup(stream, group)
	_, err = a.apply(p, err)
	return done(p.Entries.N, "Deleted group %q with %s.", group, p.Contents), err
}
