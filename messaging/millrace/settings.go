package millrace

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/internal/state/groupfilter"
	"github.com/millrace-io/millrace/internal/state/queueopts"
	"github.com/millrace-io/millrace/internal/xqreply"
	"github.com/millrace-io/millrace/messaging"
)

// This file writes the settings of a member's group (invariant 3).

const (
	maxDeliveries       = 1_000_000 // the largest number that DEADLETTER accepts
	defaultConsumerIdle = time.Hour
	defaultLease        = 30 * time.Second
)

// role is what Subscription.Defaults decides.
type role struct {
	defaults messaging.GroupDefaults

	setsLimit   bool // DEADLETTER gets the member's attempts; otherwise it is only raised
	keepsFilter bool // a FILTER that the member does not name is no error
	// strict rejects a group with another order, a topic with another compaction, and a plain group that
	// is in use. It needs XQ.INFO.
	strict bool
	// obeysLimits makes retries wait in the server although they count toward the group's rates there.
	obeysLimits bool
}

func roleOf(s *messaging.Subscription) role {
	if s.Defaults == nil {
		return role{setsLimit: true, keepsFilter: s.Rules.KeepFilter}
	}
	return role{defaults: *s.Defaults, keepsFilter: true, strict: true, obeysLimits: true}
}

// configureGroup changes the settings of the member's group in a topic.
func (m *member) configureGroup(ctx context.Context, topic string, l layout) error {
	if !m.has.millrace {
		if m.s.History != 0 || m.s.HistoryBytes != 0 {
			return needsJobs("History", errNotMillrace)
		}
		return nil
	}
	stream, group, err := m.readGroup(ctx, topic)
	if err != nil && (m.role.strict || !errcode.Is(err, errcode.NoPerm)) {
		return m.Failure(err)
	}
	if !m.role.strict {
		l = m.joinFeed(ctx, topic, l, stream, group)
	}
	c := m.planChange(topic, l, group)
	if err := m.checkChange(topic, c, stream, group); err != nil {
		return messaging.Permanent(fmt.Errorf("group %q of %q %w", m.s.Group, topic, err))
	}
	if err := m.setDefaultRetention(ctx, topic, group); err != nil { // first, so that a crash cannot skip it
		return err
	}
	if err := m.alterGroup(ctx, topic, c); err != nil {
		if kept := c.foreign(); kept != nil && errcode.Is(err, "ERR *") {
			err = fmt.Errorf("%w; group %q keeps %s, unless Rules.Unset names them", err, m.s.Group, strings.Join(kept, " "))
		}
		return m.Failure(err)
	}
	if kept := c.foreign(); kept != nil {
		m.s.Logger.Info("keeping settings of the group that the consumer does not name",
			"topic", topic, "group", m.s.Group, "settings", strings.Join(kept, " "))
	}
	m.noteSettings(topic, c.result())
	return nil
}

func (m *member) readGroup(ctx context.Context, topic string) (xqreply.Info, xqreply.Group, error) {
	reply, err := m.client.Do(ctx, "XQ.INFO", topic, m.s.Group).Result()
	stream := xqreply.InfoOf(reply)
	group, _ := stream.Group(m.s.Group)
	return stream, group, err
}

func (m *member) alterGroup(ctx context.Context, topic string, c *change) error {
	if c.words() == nil {
		return nil
	}
	return m.client.Do(ctx, slices.Concat([]any{"XQ.ALTER", topic, "GROUP", m.s.Group}, redisconn.Args(c.words()))...).Err()
}

// isUnused reports whether a group has delivered nothing. Its creator may have crashed, be about to set
// it up, or have left that to the workers.
func isUnused(g xqreply.Group) bool { return g.Deliveries == 0 && g.Pending == 0 }

// servesTenants reports whether the member is the worker of a fair queue of typed jobs.
func (m *member) servesTenants() bool { return m.role.strict && m.s.Rules.FairBy == fieldTenant }

func (m *member) namesLease() bool { return m.s.Lease != 0 && !m.s.KeepLease }

// planChange returns the settings that the subscription names, and the defaults that the group lacks.
func (m *member) planChange(topic string, l layout, group xqreply.Group) *change {
	s, c := &m.s, &change{former: group.Settings}
	lease := max(cmp.Or(s.Lease, defaultLease).Milliseconds(), 100)
	c.setIf(m.namesLease(), "ACKWAIT", lease)
	c.setIf(s.History != 0, "HISTORY", millis(s.History))
	c.setIf(s.HistoryBytes != 0, "HISTORYBYTES", s.HistoryBytes)
	c.setIf(s.ConsumerIdle > 0, "CONSUMERIDLE", millis(s.ConsumerIdle))
	m.planRules(c, l)
	c.remove(s.Rules.Unset...)
	if s.ConsumerIdle < 0 {
		c.remove("CONSUMERIDLE")
	}
	m.planOrder(c, l)
	m.planDeadLetters(c, topic, isUnused(group))
	c.fill(true, "ACKWAIT", lease)
	c.fill(isUnused(group), "CONSUMERIDLE", millis(defaultConsumerIdle))
	if history := m.role.defaults.History; history > 0 {
		c.fill(isUnused(group), "HISTORY", millis(history))
	}
	return c
}

// planOrder replaces the group's order with a named one, or else orders a group without one by key.
func (m *member) planOrder(c *change, l layout) {
	if m.Serial {
		c.setIf(!c.names("EXCLUSIVE"), "EXCLUSIVE")
		c.remove("ORDERBY", "BATCH", "FAIRBY", "KEYLIMIT", "KEYRATE", "PRIORITYBY")
		return
	}
	if queueopts.Sorting(c.named) != "" {
		c.remove("ORDERBY", "FAIRBY", "PRIORITYBY")
		if !hasAny(c.named, "ORDERBY") {
			c.remove("BATCH")
		}
		if !hasAny(c.named, "FAIRBY") {
			c.remove("KEYLIMIT")
		}
		return
	}
	field := l.orderField()
	if field == "" {
		return
	}
	// The server orders the queues of a compacted topic by no other field.
	c.setIf(l.compaction.key != "" && hasAny(c.kept(), "ORDERBY"), "ORDERBY", field)
	c.fill(queueopts.Sorting(c.result()) == "", "ORDERBY", field)
}

func (m *member) planDeadLetters(c *change, topic string, unused bool) {
	limit, dead := m.deliveryLimit(), m.deadLetterTopic(topic)
	former, limited := queueopts.Get(c.former, "DEADLETTER")
	switch {
	case c.names("DEADLETTER"):
	case !m.serverBuries(topic):
		// The member adds the dead letters itself. After a crash, that takes one more delivery.
		c.raiseLimit(min(limit+1, maxDeliveries))
	case m.role.setsLimit && limited && m.s.DeadLetter == "" && former[1] != dead:
		c.set("DEADLETTER", limit, former[1])
	case m.role.setsLimit:
		c.set("DEADLETTER", limit, dead)
	case m.s.DeadLetter != "":
		c.set("DEADLETTER", max(limit, queueopts.Number(c.former, "DEADLETTER", 0)), dead)
	default:
		c.raiseLimit(limit)
		c.fill(unused, "DEADLETTER", limit, dead)
	}
}

// checkChange returns an error if the member cannot work with the settings that the group keeps, or
// would change what its other workers rely on.
func (m *member) checkChange(topic string, c *change, stream xqreply.Info, group xqreply.Group) error {
	if err := m.checkFilter(c, group); err != nil || !m.role.strict {
		return err
	}

	if m.servesTenants() && stream.Layout.Shards > 0 && stream.Layout.Key != fieldTenant {
		return fmt.Errorf("is in a sharded topic, which needs KEY %s to be fair; use another topic", fieldTenant)
	}
	needs := cmp.Or(queueopts.Sorting(c.named), queueopts.Sorting(c.defaults))
	needsField, ordered := strings.CutPrefix(needs, "ORDERBY ")
	if field := compactionOf(stream.Settings).key; field != "" && ordered && field != needsField {
		return fmt.Errorf("is in a topic that is compacted by %q, and so ordered by that field, but this worker needs %s; use another topic",
			field, needs)
	}
	if !isUnused(group) && !m.namesLease() && !hasAny(c.former, "ACKWAIT") {
		return errors.New("is in use as a plain consumer group; set Lease to turn it into a work queue")
	}
	if has := queueopts.Sorting(c.former); has != "" && has != needs {
		return fmt.Errorf("has %s, but this worker needs %s; %s", has, cmp.Or(needs, "none"), m.orderAdvice(topic, c.former))
	}
	return nil
}

func (m *member) checkFilter(c *change, group xqreply.Group) error {
	if hasAny(c.kept(), "FILTER") && !m.role.keepsFilter {
		return fmt.Errorf("has %s, so this consumer would miss messages; use a Group of its own, name the filter in Rules.Filter, "+
			"or set Rules.KeepFilter", groupfilter.Describe(group))
	}

	if c.names("FILTER") && groupfilter.Conflicts(group, m.filter) && !m.s.Rules.ReplaceFilter {
		return fmt.Errorf("is in use with %s, and this consumer would change that for all members; use a Group of its own, "+
			"or set Rules.ReplaceFilter", groupfilter.Describe(group))
	}
	return nil
}

// orderAdvice returns the remedies for a group whose order differs from the member's.
func (m *member) orderAdvice(topic string, settings []string) string {
	var flags []string
	for _, name := range []string{"ORDERBY", "BATCH", "FAIRBY", "KEYLIMIT", "KEYRATE", "PRIORITYBY"} {
		if hasAny(settings, name) {
			flags = append(flags, queueopts.Group.Find(name).Values[0].Flag)
		}
	}

	declare := "declare the same order in all workers"
	if hasAny(settings, "FAIRBY") {
		declare = "the queue is fair, so declare that in all workers"
	}
	return fmt.Sprintf("%s, or stop them and convert the queue: millrace group set %s %s --unset %s",
		declare, topic, m.s.Group, strings.Join(flags, ","))
}

// setDefaultRetention applies GroupDefaults.DeleteAcked.
func (m *member) setDefaultRetention(ctx context.Context, topic string, group xqreply.Group) error {
	if !m.role.defaults.DeleteAcked || len(group.Settings) > 0 || !isUnused(group) {
		return nil
	}
	reply, err := m.client.Do(ctx, "XQ.INFO", topic).Result()
	stream := xqreply.InfoOf(reply)
	configured := hasAny(stream.Settings, "MAXLEN", "MAXAGE", "MAXBYTES", "REFUSE", "REFUSEBYTES", "COMPACTBY")
	if err != nil || configured || len(stream.Groups) != 1 {
		return m.Failure(err)
	}
	if stream.Groups[0].Lag < stream.Length { // skipped entries count as acknowledged
		return nil
	}
	words := (&TopicSettings{DeleteAcked: true}).limitWords()
	return m.Failure(m.client.Do(ctx, append([]any{"XQ.ALTER", topic}, words...)...).Err())
}

// deliveryLimit returns the number for DEADLETTER. With unlimited attempts, the server must still
// create dead letters for permanent errors, and redrive them.
func (m *member) deliveryLimit() int64 {
	if m.s.Attempts <= 0 {
		return maxDeliveries
	}
	return min(int64(m.s.Attempts), maxDeliveries)
}
