package admin

import (
	"context"
	"fmt"
	"time"

	"github.com/charmbracelet/x/ansi"

	"github.com/millrace-io/millrace/cmd/millrace/client"
	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/internal/state/queueopts"
	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/server/observe/overview"
)

// Group describes a consumer group.
type Group struct {
	Name      display.Text   `json:"name"`
	Lag       int            `json:"lag"`
	Pending   int            `json:"pending"`
	Missed    uint64         `json:"missed,omitempty"` // entries that retention has deleted too early, at most
	Consumers int            `json:"consumers"`
	Paused    bool           `json:"paused"`
	Settings  []display.Text `json:"settings"`
	Warning   display.Text   `json:"warning"` // why it lags, if the user may run MILLRACE STREAM

	Types []stats.TypeBacklog `json:"runnable_by_type,omitempty"`
}

func groupOf(g *overview.Group) Group {
	info := Group{Name: g.Name, Lag: int(g.Lag), Pending: g.Pending, Consumers: g.InAll, Paused: g.Rules.Paused, Settings: display.Texts(g.Settings)}
	info.Missed, info.Types = g.Missed, g.Types
	if g.Late {
		info.Warning = display.Text("This group " + g.Why() + ". " + g.Cause(time.Now()))
	}
	return info
}

func (g Group) state() string {
	state := "plain group"
	if _, isQueue := queueopts.Get(g.Settings, "ACKWAIT"); isQueue {
		state = "work queue"
	}
	switch {
	case g.Paused:
		return state + ", paused"
	case g.Warning != "":
		return state + ", lagging"
	}
	return state
}

// Groups is the groups of a stream.
type Groups struct {
	Groups []Group `json:"groups"`
}

func (l Groups) String() string {
	if len(l.Groups) == 0 {
		return "No consumer groups.\n"
	}
	t := newTable("GROUP", "LAG", "PENDING", "CONSUMERS", "STATE")
	for _, g := range l.Groups {
		t.add(g.Name, g.Lag, g.Pending, g.Consumers, g.state())
	}
	return t.String()
}

// GroupInfo is a group with its consumers.
type GroupInfo struct {
	Group         Group      `json:"group"`
	LastDelivered string     `json:"last_delivered_id"`
	Consumers     []Consumer `json:"consumers"`
}

// Consumer is a member of a group.
type Consumer struct {
	Name    display.Text `json:"name"`
	Pending int          `json:"pending"`
	IdleMs  int64        `json:"idle_ms"`
}

func (i GroupInfo) String() string {
	var t table
	t.add("group", i.Group.Name)
	t.add("state", i.Group.state())
	t.add("lag", i.Group.Lag)
	t.add("pending", i.Group.Pending)
	if i.Group.Missed > 0 {
		t.add("missed", fmt.Sprintf("up to %d, deleted by retention", i.Group.Missed))
	}
	t.add("last delivered", i.LastDelivered)
	t.addSettings(i.Group.Settings)
	text := t.String()
	if i.Group.Warning != "" {
		text += "\n" + ansi.Wordwrap(i.Group.Warning.String(), 79, "") + "\n"
	}
	if len(i.Group.Types) > 0 {
		t = newTable("JOB TYPE", "RUNNABLE")
		for _, backlog := range i.Group.Types {
			t.add(backlog.Type, backlog.Runnable)
		}
		text += "\n" + t.String()
	}
	if len(i.Consumers) == 0 {
		return text
	}
	t = newTable("CONSUMER", "PENDING", "IDLE")
	for _, c := range i.Consumers {
		t.add(c.Name, c.Pending, formatMillis(c.IdleMs))
	}
	return text + "\n" + t.String()
}

// GroupInfo describes one group.
func (a *Admin) GroupInfo(ctx context.Context, stream, group string) (GroupInfo, error) {
	_, g, err := a.planner(ctx).DescribeGroup(stream, group)
	if err != nil {
		return GroupInfo{}, err
	}
	position, err := a.planner(ctx).LastDelivered(stream, group)
	if err != nil {
		return GroupInfo{}, err
	}
	info := GroupInfo{groupOf(g), position.String(), []Consumer{}}
	consumers, err := a.Do(ctx, "XINFO", "CONSUMERS", stream, group).Slice()
	for _, consumer := range consumers {
		f := redisconn.FieldsOf(consumer)
		info.Consumers = append(info.Consumers, Consumer{display.Text(f.Text("name")), int(f.Int("pending")), f.Int("idle")})
	}
	return info, err
}

// PendingList is the oldest pending entries of a group.
type PendingList struct {
	Pending   []client.Pending `json:"pending"`
	Truncated bool             `json:"truncated"`
}

func (l PendingList) String() string {
	if len(l.Pending) == 0 {
		return "No pending entries.\n"
	}
	t := newTable("ID", "CONSUMER", "IDLE", "DELIVERIES")
	for _, p := range l.Pending {
		idle, deliveries := formatMillis(p.IdleMs), display.Number(p.Deliveries)
		if p.Consumer == "" {
			idle = ""
		}
		if p.Deliveries >= client.ParkedDeliveries {
			deliveries = "parked"
		}
		t.add(p.ID, p.Consumer, idle, deliveries)
	}
	return t.String() + more(l.Truncated)
}

// ListPending lists the oldest pending entries.
func (a *Admin) ListPending(ctx context.Context, stream, group string, limit int) (PendingList, error) {
	all, err := a.Pending(ctx, stream, group, "-", "+", limit+1)
	return PendingList{all[:min(len(all), limit)], len(all) > limit}, err
}
