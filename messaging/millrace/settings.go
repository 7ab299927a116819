package millrace

import (
	"context"
	"slices"
	"time"

	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/internal/state/queueopts"
	"github.com/millrace-io/millrace/internal/xqreply"
)

const (
	maxDeliveries       = 1_000_000 // the largest number that DEADLETTER accepts
	defaultConsumerIdle = time.Hour
)

// configureGroup replaces the settings of the member's group in a topic, except those that a Consumer cannot express.
func (m *member) configureGroup(ctx context.Context, topic string, l layout, created bool) error {
	history := m.historySettings()
	if !m.has.millrace {
		if history != nil {
			return needsJobs("History", errNotMillrace)
		}
		return nil
	}
	info, err := m.client.Do(ctx, "XQ.INFO", topic, m.s.Group).Result()
	if err != nil && !errcode.Is(err, errcode.NoPerm) {
		return m.Failure(err)
	}
	stream := xqreply.InfoOf(info)
	group, known := stream.Group(m.s.Group)
	l = m.joinFeed(ctx, topic, l, stream, group)
	former := group.Settings
	args := []any{topic, "GROUP", m.s.Group, "ACKWAIT", max(m.s.Lease.Milliseconds(), 100)}
	if m.serverBuries(topic) {
		args = append(args, "DEADLETTER", m.deliveryLimit(), m.deadLetterTopic(topic))
	}
	if idle := m.consumerIdle(former, created); idle > 0 {
		args = append(args, "CONSUMERIDLE", idle)
	}
	args = slices.Concat(m.appendRules(args, l), history)
	send := func(command string, more ...any) error {
		return m.client.Do(ctx, slices.Concat([]any{command}, args, more)...).Err()
	}

	// Another member may have just created the group. XQ.SET could remove its CONSUMERIDLE.
	if !created && known && len(former) == 0 && send("XQ.ALTER") == nil {
		return nil
	}
	kept := operatorSettings(former, l, slices.Contains(args, any("PERSHARD")))
	err = send("XQ.SET", kept...)
	if conflict := err; kept != nil && errcode.Is(conflict, "ERR *") { // such as a GROUPIDLE below the lease
		if err = send("XQ.SET"); err == nil {
			m.s.Logger.Warn("removed settings of the group that conflict with the consumer's", "topic", topic, "settings", kept, "err", conflict)
		}
	}
	return m.Failure(err)
}

// deliveryLimit returns the number for DEADLETTER. With unlimited attempts, the server must still
// create dead letters for permanent errors, and redrive them.
func (m *member) deliveryLimit() int64 {
	if m.s.Attempts <= 0 {
		return maxDeliveries
	}
	return min(int64(m.s.Attempts), maxDeliveries)
}

// operatorSettings returns those of a group's former settings for which a Consumer has no field.
func operatorSettings(former []string, l layout, confirmed bool) (args []any) {
	for _, option := range queueopts.Split(former) {
		switch option[0] {
		case "MAXINFLIGHT":
			if l.shards > 0 && !confirmed {
				args = append(args, "PERSHARD")
			}
			fallthrough
		case "BACKOFF", "GROUPIDLE":
			args = append(args, redisconn.Args(option)...)
		}
	}
	return args
}

func (m *member) historySettings() (args []any) {
	if m.s.History != 0 {
		args = append(args, "HISTORY", millis(m.s.History))
	}
	if m.s.HistoryBytes != 0 {
		args = append(args, "HISTORYBYTES", m.s.HistoryBytes)
	}
	return args
}

// consumerIdle returns the value for CONSUMERIDLE, given the group's former settings.
func (m *member) consumerIdle(former []string, created bool) int64 {
	switch {
	case m.s.ConsumerIdle != 0:
		return millis(m.s.ConsumerIdle)
	case created:
		return millis(defaultConsumerIdle)
	}
	return queueopts.Number(former, "CONSUMERIDLE", 0)
}
