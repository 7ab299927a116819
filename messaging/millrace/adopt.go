package millrace

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/millrace-io/millrace/internal/state/queueopts"
	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/internal/xqreply"
	"github.com/millrace-io/millrace/messaging"
)

// This file has the member's side of Subscription.Defaults: it changes only the settings that the
// subscription names, and follows the others.

const (
	defaultLease   = 30 * time.Second
	followInterval = 2 * time.Second
)

// adoptGroup changes the named settings of the member's group in a topic. A group without settings
// that nobody has read from counts as new: its creator may have crashed, or be about to set it up.
func (m *member) adoptGroup(ctx context.Context, topic string, l layout) error {
	stream, group, err := m.readGroup(ctx, topic)
	if err != nil {
		return err
	}
	if field := compactionOf(stream.Settings).key; field != "" && field != m.orderBy(l) && m.orderBy(l) != "" {
		return messaging.Permanent(fmt.Errorf("%q is compacted by %q, and its queues are ordered by that field, but this worker needs ORDERBY %s; use another topic",
			topic, field, m.orderBy(l)))
	}
	isNew := len(group.Settings) == 0 && group.Deliveries == 0 && group.Pending == 0
	if !isNew {
		if err := m.checkAdoptable(group, l); err != nil {
			return messaging.Permanent(fmt.Errorf("group %q of %q %w", m.s.Group, topic, err))
		}
	}
	if isNew { // before the group's settings, so that a crash cannot skip it
		if err := m.setDefaultRetention(ctx, topic, stream); err != nil {
			return err
		}
	}
	return m.alterGroup(ctx, topic, m.appendRules(m.namedSettings(topic, group.Settings, isNew), l))
}

func (m *member) readGroup(ctx context.Context, topic string) (xqreply.Info, xqreply.Group, error) {
	reply, err := m.client.Do(ctx, "XQ.INFO", topic).Result()
	stream := xqreply.InfoOf(reply)
	group, _ := stream.Group(m.s.Group)
	return stream, group, m.Failure(err)
}

func (m *member) alterGroup(ctx context.Context, topic string, settings []any) error {
	if settings == nil {
		return nil
	}
	return m.Failure(m.client.Do(ctx, append([]any{"XQ.ALTER", topic, "GROUP", m.s.Group}, settings...)...).Err())
}

// checkAdoptable returns an error if the member would change what other workers of a group rely on.
func (m *member) checkAdoptable(group xqreply.Group, l layout) error {
	used := group.Deliveries > 0 || group.Pending > 0
	if used && m.s.Lease == 0 && !hasAny(group.Settings, "ACKWAIT") {
		return errors.New("is in use as a plain consumer group; set Lease to turn it into a work queue")
	}
	var words []string
	for _, word := range m.appendRules(nil, l) {
		words = append(words, fmt.Sprint(word))
	}
	has, needs := queueopts.Sorting(group.Settings), queueopts.Sorting(words)
	if has != "" && has != needs {
		return fmt.Errorf("has %s, but this worker needs %s; declare the same order in all workers, or unset it", has, cmp.Or(needs, "none"))
	}
	return nil
}

// namedSettings returns the options of XQ.ALTER, except the rules, given the group's former settings.
func (m *member) namedSettings(topic string, former []string, isNew bool) (args []any) {
	if m.s.Lease != 0 || !hasAny(former, "ACKWAIT") {
		args = append(args, "ACKWAIT", max(cmp.Or(m.s.Lease, defaultLease).Milliseconds(), 100))
	}
	if (isNew || m.s.DeadLetter != "") && m.serverBuries(topic) {
		args = append(args, "DEADLETTER", max(m.deliveryLimit(), queueopts.Number(former, "DEADLETTER", 0)), m.deadLetterTopic(topic))
	} else {
		args = append(args, m.raisedLimit(former)...)
	}
	if isNew || m.s.ConsumerIdle > 0 {
		args = append(args, number("CONSUMERIDLE", m.consumerIdle(nil, isNew))...)
	}
	if isNew && m.s.History == 0 {
		args = append(args, number("HISTORY", millis(m.s.Defaults.History))...)
	}
	return append(args, m.historySettings()...)
}

// raisedLimit returns the option DEADLETTER if the group allows fewer attempts than the member.
func (m *member) raisedLimit(settings []string) []any {
	values, limited := queueopts.Get(settings, "DEADLETTER")
	if !limited || queueopts.Number(settings, "DEADLETTER", 0) >= m.deliveryLimit() {
		return nil
	}
	return []any{"DEADLETTER", m.deliveryLimit(), values[1]}
}

func (m *member) setDefaultRetention(ctx context.Context, topic string, stream xqreply.Info) error {
	words := (&TopicSettings{DeleteAcked: m.s.Defaults.DeleteAcked}).limitWords()
	configured := hasAny(stream.Settings, "MAXLEN", "MAXAGE", "MAXBYTES", "REFUSE", "REFUSEBYTES", "COMPACTBY")
	if words == nil || configured || len(stream.Groups) != 1 {
		return nil
	}
	return m.Failure(m.client.Do(ctx, append([]any{"XQ.ALTER", topic}, words...)...).Err())
}

// Settings implements messaging.GroupSource.
func (m *member) Settings() messaging.GroupSettings { return *m.settings.Load() }

// readSettings updates what Settings returns, and returns the group's settings in each topic.
func (m *member) readSettings(ctx context.Context) (map[string][]string, error) {
	all := map[string][]string{}
	var current messaging.GroupSettings
	for _, topic := range m.s.Topics {
		_, group, err := m.readGroup(ctx, topic)
		if err != nil {
			return nil, err
		}
		all[topic] = group.Settings
		lease := cmp.Or(time.Duration(queueopts.Number(group.Settings, "ACKWAIT", 0))*time.Millisecond, defaultLease)
		current.Lease = min(cmp.Or(current.Lease, lease), lease)
		current.Batch = max(current.Batch, int(queueopts.Number(group.Settings, "BATCH", 0)))
	}
	m.settings.Store(&current)
	return all, nil
}

// follow reads the group's settings, and keeps doing so in the background until Close.
func (m *member) follow(ctx context.Context) error {
	all, err := m.readSettings(ctx)
	if err != nil {
		return err
	}
	for topic, settings := range all {
		m.serial[topic] = hasAny(settings, "EXCLUSIVE") && !hasAny(settings, "ORDERBY")
	}
	ctx, m.stopFollowing = context.WithCancel(context.WithoutCancel(ctx))
	go func() {
		// A member that started at the same time may have replaced DEADLETTER with its own lower number.
		// Later changes are the operator's. Errors are ignored: the reads report an outage.
		for raised := false; syncx.Sleep(ctx, followInterval); {
			all, err := m.readSettings(ctx)
			if raised {
				continue
			}
			for topic, settings := range all {
				err = errors.Join(err, m.alterGroup(ctx, topic, m.raisedLimit(settings)))
			}
			raised = err == nil
		}
	}()
	return nil
}
