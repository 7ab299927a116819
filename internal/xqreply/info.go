package xqreply

import (
	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/internal/stats"
)

// Info is the reply of XQ.INFO.
type Info struct {
	Length, Bytes, Scheduled int64
	Layout                   Layout
	Settings                 []string // as in XQ.SET
	Groups                   []Group
}

// Layout is the SHARDS and KEY of a topic. It is the zero value for a plain stream.
type Layout struct {
	Shards int
	Key    string
}

// Group is a consumer group in XQ.INFO.
type Group struct {
	Name, Owner, BlockedBy                      string
	Settings                                    []string // as in XQ.SET
	Consumers, Lag, Pending, Backlog            int64
	LagBlocked, Parked, Skipped, Expired, Epoch int64
	InFlight, Held, Deliveries, Acked, Dead     int64
	Paused                                      bool
	Runnable                                    *int64 // nil below feature level 9
	RunnableByType                              []stats.TypeBacklog

	HistoryJobs, HistoryBytes int64
	HistorySince              int64 // Unix ms, or 0 without finished jobs
}

// Group returns the group with a name, and whether it exists.
func (i Info) Group(name string) (Group, bool) {
	for _, g := range i.Groups {
		if g.Name == name {
			return g, true
		}
	}
	return Group{}, false
}

// InfoOf decodes a reply of XQ.INFO, or of XQ.LAYOUT, which has only the layout.
func InfoOf(reply any) Info {
	f := redisconn.FieldsOf(reply)
	info := Info{
		Length: f.Int("length"), Bytes: f.Int("bytes"), Scheduled: f.Int("scheduled"),
		Layout:   Layout{Shards: int(f.Int("shards")), Key: f.Text("key")},
		Settings: f.Strings("settings"),
	}
	for _, group := range f.Slice("groups") {
		info.Groups = append(info.Groups, groupOf(redisconn.FieldsOf(group)))
	}
	return info
}

func groupOf(f redisconn.Fields) Group {
	return Group{
		Name: f.Text("name"), Owner: f.Text("owner"), BlockedBy: f.Text("blocked-by"),
		Settings: f.Strings("settings"), Paused: f.Int("paused") == 1,
		Consumers: f.Int("consumers"), Lag: f.Int("lag"), Pending: f.Int("pending"),
		Backlog: stats.BacklogOf(f.Int), LagBlocked: f.Int("lag-blocked"), Parked: f.Int("parked"),
		InFlight: f.Int("in-flight"), Held: f.Int("held"), Deliveries: f.Int("deliveries"), Acked: f.Int("acked"), Dead: f.Int("dead"),
		Skipped: f.Int("skipped"), Expired: f.Int("expired"), Epoch: f.Int("epoch"),
		Runnable: optional[int64](f["runnable"]), RunnableByType: typeBacklogsIn(f["runnable-by-type"]),
		HistoryJobs: f.Int("history-jobs"), HistoryBytes: f.Int("history-bytes"), HistorySince: f.Int("history-since"),
	}
}

func typeBacklogsIn(value any) (all []stats.TypeBacklog) {
	f := redisconn.FieldsOf(value)
	for name := range f {
		all = append(all, stats.TypeBacklog{Type: display.Text(name), Runnable: f.Int(name)})
	}
	return stats.LargestBacklogs(all)
}
