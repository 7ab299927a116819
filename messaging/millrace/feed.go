package millrace

import (
	"context"
	"math"
	"slices"
	"time"

	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/internal/state/filter"
	"github.com/millrace-io/millrace/internal/state/queueopts"
	"github.com/millrace-io/millrace/internal/xqreply"
	"github.com/millrace-io/millrace/messaging"
)

// This file has the member's side of Broker.ChangeFeeds.

// compaction names the COMPACTBY and TOMBSTONE fields of a topic that is read as a change feed.
type compaction struct{ key, tombstone string }

func compactionOf(settings []string) compaction {
	return compaction{queueopts.First(settings, "COMPACTBY"), queueopts.First(settings, "TOMBSTONE")}
}

// expose makes the entry's key the default for Message.Key, and the field of a tombstone a header. It also sets
// Origin: a change that repeats an earlier one of its key is no duplicate, whatever its ID.
func (c compaction) expose(m *messaging.Message, e *entry) {
	if c.key != "" && m.Origin == "" {
		m.Origin = e.origin(m.Topic)
	}
	if key, _ := e.first(c.key); !filter.IsNull(key) && m.Key == "" {
		m.Key = key
	}
	value, _ := e.first(c.tombstone)
	if _, isHeader := m.Headers[c.tombstone]; !filter.IsTrue(value) || isHeader {
		return
	}
	if m.Headers == nil {
		m.Headers = map[string]string{}
	}
	m.Headers[c.tombstone] = value
}

// first returns the value of a field that the server uses. No entry has the field "".
func (e *entry) first(name string) (value string, ok bool) {
	i := slices.IndexFunc(e.fields, func(f field) bool { return f.name == name })
	if i < 0 || name == "" {
		return "", false
	}
	return e.fields[i].value, true
}

// feedCheck limits how long the known compaction of a topic stays valid.
type feedCheck struct {
	backlog int64 // entries that existed at the check, and were not received yet
	until   time.Time
}

// joinFeed returns the layout with which the member reads a topic. Even without ChangeFeeds, it follows
// the server, which orders the group by the COMPACTBY field.
func (m *member) joinFeed(ctx context.Context, topic string, l layout, stream xqreply.Info, group xqreply.Group) layout {
	c := compactionOf(stream.Settings)
	if c.key == "" || (!m.ChangeFeeds && c.key == l.orderField()) {
		return l
	}
	if group.Deliveries == 0 {
		m.warnOfDeletions(ctx, topic)
	}
	l.compaction = c
	m.layouts[topic] = l
	return l
}

// warnOfDeletions logs if a new group cannot receive all deletions. Compaction waits only for groups that exist.
func (m *member) warnOfDeletions(ctx context.Context, topic string) {
	info, err := m.client.Do(ctx, "XINFO", "STREAM", topic).Result()
	if id := redisconn.FieldsOf(info).Text("max-deleted-entry-id"); err == nil && id != "0-0" {
		m.s.Logger.Warn("the group is new, and earlier deletions of keys are already compacted; an existing copy of the topic may keep those keys",
			"code", "feed-deletions-missed", "topic", topic, "group", m.s.Group, "until", id)
	}
}

// layoutOf returns the layout for entries that were just read. An operator can compact a topic at any
// time, so with ChangeFeeds it reads the settings again if the entries may be newer than the last check.
func (m *member) layoutOf(ctx context.Context, topic string, entries int) (layout, error) {
	if !m.ChangeFeeds || !m.has.millrace || m.role.strict {
		return m.layouts[topic], nil
	}
	check := m.feedChecks[topic]
	check.backlog -= int64(entries)
	if check.backlog < 0 || time.Now().After(check.until) {
		check = m.checkFeed(ctx, topic)
	}
	m.feedChecks[topic] = check
	return m.layouts[topic], nil
}

// checkFeed follows a change of a topic's compaction. After an error the next read tries again; failing
// this one would leave its entries pending for a whole lease.
func (m *member) checkFeed(ctx context.Context, topic string) feedCheck {
	stream, group, err := m.readGroup(ctx, topic)
	if errcode.Is(err, errcode.NoPerm) {
		return feedCheck{math.MaxInt64, time.Now().Add(time.Minute)}
	}
	if err != nil {
		return feedCheck{}
	}
	l := m.layouts[topic]
	before := l.compaction.key
	l.compaction = compactionOf(stream.Settings)
	m.layouts[topic] = l
	// An order by the field of an earlier compaction ends with it.
	has := queueopts.First(group.Settings, "ORDERBY")
	follows := l.compaction.key != "" || has == before
	if has != "" && follows && l.orderField() != "" && has != l.orderField() {
		c := &change{former: group.Settings}
		c.set("ORDERBY", l.orderField())
		if m.alterGroup(ctx, topic, c) != nil {
			return feedCheck{}
		}
		group.Settings = c.result()
	}
	m.noteSettings(topic, group.Settings)
	return feedCheck{group.Lag, time.Now().Add(time.Second)}
}
