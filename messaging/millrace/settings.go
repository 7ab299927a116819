package millrace

import (
	"context"
	"strconv"
	"time"

	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/internal/xqreply"
)

const (
	maxDeliveries       = 1_000_000 // the largest number that DEADLETTER accepts
	defaultConsumerIdle = time.Hour
)

// configureGroup replaces the settings of the member's group in a topic.
func (m *member) configureGroup(ctx context.Context, topic string, l layout, created bool) error {
	history := m.historySettings()
	if !m.has.queues {
		if history != nil {
			return needsJobs("History", errNoQueues)
		}
		return nil
	}
	info, err := m.client.Do(ctx, "XQ.INFO", topic, m.s.Group).Result()
	if err != nil && !errcode.Is(err, errcode.NoPerm) {
		return m.Failure(err)
	}
	group, known := xqreply.InfoOf(info).Group(m.s.Group)
	former := group.Settings
	args := []any{topic, "GROUP", m.s.Group, "ACKWAIT", max(m.s.Lease.Milliseconds(), 100)}
	if m.serverBuries(topic) {
		attempts := m.s.Attempts
		if attempts <= 0 || attempts > maxDeliveries { // the server must still create dead letters for permanent errors, and redrive them
			attempts = maxDeliveries
		}
		args = append(args, "DEADLETTER", attempts, m.deadLetterTopic(topic))
	}
	if idle := m.consumerIdle(former, created); idle > 0 {
		args = append(args, "CONSUMERIDLE", idle)
	}
	args = append(m.appendRules(args, l), history...)
	send := func(command string) error { return m.client.Do(ctx, append([]any{command}, args...)...).Err() }

	// Another member may have just created the group. XQ.SET could remove its CONSUMERIDLE.
	if !created && known && len(former) == 0 && m.has.rules && send("XQ.ALTER") == nil {
		return nil
	}
	err = send("XQ.SET")
	if history != nil {
		return m.jobFailure("History", err)
	}
	return m.Failure(err)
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
	for i := 1; i < len(former); i++ {
		if ms, err := strconv.ParseInt(former[i], 10, 64); err == nil && former[i-1] == "CONSUMERIDLE" {
			return ms
		}
	}
	return 0
}
