package xq

import (
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/internal/stats"
)

// Info is the reply of XQ.INFO.
type Info struct {
	Length, Bytes, Scheduled int64
	Layout                   topic.Spec
	Settings                 []string // as in XQ.SET
	Groups                   []Group
}

// Group is a consumer group in XQ.INFO.
type Group struct {
	Name, Owner, BlockedBy                      string
	Settings                                    []string // as in XQ.SET
	Consumers, Lag, Pending, Backlog            int64
	LagBlocked, Parked, Skipped, Expired, Epoch int64
	Paused                                      bool

	HistoryJobs, HistoryBytes int64
	HistorySince              int64 // Unix ms, or 0 without finished jobs
}

// Info describes a stream with all its groups.
func (c Client) Info(stream string) (Info, error) {
	reply := c.Do(InfoCommand(stream)...)
	return InfoOf(reply.Val()), reply.Err()
}

// Group describes one group.
func (c Client) Group(stream, group string) (Group, error) {
	reply := c.Do(append(InfoCommand(stream), group)...)
	if groups := InfoOf(reply.Val()).Groups; len(groups) > 0 {
		return groups[0], nil
	}
	return Group{}, reply.Err()
}

// InfoCommand returns XQ.INFO for a pipeline.
func InfoCommand(stream string) []any { return []any{"XQ.INFO", stream} }

// InfoOf decodes a reply of XQ.INFO, or of XQ.LAYOUT, which has only the layout.
func InfoOf(reply any) Info {
	f := redisconn.FieldsOf(reply)
	info := Info{
		Length: f.Int("length"), Bytes: f.Int("bytes"), Scheduled: f.Int("scheduled"),
		Layout:   topic.Spec{Shards: int(f.Int("shards")), Key: f.Text("key")},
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
		Skipped: f.Int("skipped"), Expired: f.Int("expired"), Epoch: f.Int("epoch"),
		HistoryJobs: f.Int("history-jobs"), HistoryBytes: f.Int("history-bytes"), HistorySince: f.Int("history-since"),
	}
}
