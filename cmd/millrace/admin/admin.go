package admin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/millrace-io/millrace/cmd/millrace/client"
	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/server/observe/overview"
	"github.com/millrace-io/millrace/streams"
)

// Admin runs operations on one server.
type Admin struct {
	*client.Session
	// Confirm returns an error unless the user accepts an effect, such as "deletes 3 entries".
	Confirm func(effect string) error
	// Caution is like Confirm, for an effect that a script need not confirm.
	Caution func(effect string) error
}

// Done is the result of a change.
type Done struct {
	Message string `json:"message"`
	Entries int    `json:"entries"` // deleted, skipped, replayed, redriven or canceled
}

func (d Done) String() string { return d.Message + "\n" }

func done(entries int, format string, args ...any) Done {
	return Done{fmt.Sprintf(format, args...), entries}
}

func countEntries(n int) string { return display.Count(n, "entry", "entries") }

// describe returns a stream with all its groups.
func (a *Admin) describe(ctx context.Context, name string) (*overview.Stream, error) {
	text, err := a.Do(ctx, "MILLRACE", "STREAM", name).Text()
	if redisconn.IsFailure(err) {
		return nil, err
	}
	var s *overview.Stream
	if json.Unmarshal([]byte(text), &s) == nil && s != nil && len(s.Groups) == s.InAll && s.Incomplete() == "" {
		return s, nil
	}
	return a.describeWithXInfo(ctx, name)
}

// describeWithXInfo is for Redis, for users without MILLRACE STREAM, and for more groups than that lists.
func (a *Admin) describeWithXInfo(ctx context.Context, name string) (*overview.Stream, error) {
	groups, err := a.Do(ctx, "XINFO", "GROUPS", name).Slice()
	if errcode.Is(err, errcode.NoSuchKey) {
		return nil, client.NoStream(name)
	}
	if err != nil {
		return nil, err
	}
	s := &overview.Stream{Name: display.Text(name), InAll: len(groups)}
	s.Length, err = a.Do(ctx, "XLEN", name).Uint64()
	if err != nil {
		return nil, err
	}
	for _, group := range groups {
		f := redisconn.FieldsOf(group)
		lag := int(f.Int("lag"))
		if f["lag"] == nil { // Redis cannot always compute it
			lag, err = a.Count(ctx, between(name, lastDelivered(f), streams.MaxID))
		}
		if err != nil {
			return nil, err
		}
		s.Groups = append(s.Groups, overview.Group{
			Name: display.Text(f.Text("name")), Lag: int64(lag), Pending: int(f.Int("pending")), InAll: int(f.Int("consumers")),
		})
	}
	return s, a.addSettings(ctx, s)
}

func (a *Admin) addSettings(ctx context.Context, s *overview.Stream) error {
	info, err := a.XQ(ctx).Info(string(s.Name))
	if errcode.IsUnknown(err) {
		return nil
	}
	s.Settings, s.Scheduled = display.Texts(info.Settings), int(info.Scheduled)
	for _, group := range info.Groups {
		if g := findGroup(s, group.Name); g != nil {
			g.Settings, g.Rules.Paused = display.Texts(group.Settings), group.Paused
		}
	}
	if info.Layout.Shards == 0 {
		return err
	}
	s.Topic = &overview.Topic{InAll: info.Layout.Shards, Key: display.Text(info.Layout.Key)}
	shards, err := a.XQ(ctx).Shards(string(s.Name), "")
	for _, shard := range shards {
		s.Topic.Shards = append(s.Topic.Shards, overview.Shard{Length: uint64(shard.Length)})
	}
	return err
}

func (a *Admin) describeGroup(ctx context.Context, stream, group string) (*overview.Group, error) {
	s, err := a.describe(ctx, stream)
	if err != nil {
		return nil, err
	}
	if g := findGroup(s, group); g != nil {
		return g, nil
	}
	return nil, noGroup(stream, group)
}

// describeQueue returns a group's settings and counts. It needs only XQ.INFO, which workers may run.
func (a *Admin) describeQueue(ctx context.Context, stream, group string) (*overview.Group, error) {
	g, err := a.XQ(ctx).Group(stream, group)
	switch {
	case errcode.IsUnknown(err), errcode.Is(err, errcode.NoPerm):
		return a.describeGroup(ctx, stream, group)
	case errcode.Is(err, errcode.NoSuchKey):
		return nil, client.NoStream(stream)
	case errcode.Is(err, errcode.NoGroup), err == nil && g.Name != group:
		return nil, noGroup(stream, group)
	case err != nil:
		return nil, err
	}
	return &overview.Group{
		Name: display.Text(group), Lag: g.Lag, Pending: int(g.Pending), InAll: int(g.Consumers), Settings: display.Texts(g.Settings),
	}, nil
}

var errNoGroup = errors.New("no group")

func noGroup(stream, group string) error {
	return fmt.Errorf("stream %q has %w %q", stream, errNoGroup, group)
}

func findGroup(s *overview.Stream, name string) *overview.Group {
	for i := range s.Groups {
		if string(s.Groups[i].Name) == name {
			return &s.Groups[i]
		}
	}
	return nil
}

func lastDelivered(group redisconn.Fields) streams.ID {
	id, _ := streams.ParseID([]byte(group.Text("last-delivered-id")), 0)
	return id
}

// between returns the range of the IDs above after, up to last.
func between(stream string, after, last streams.ID) client.Range {
	from, ok := after.Next()
	if !ok {
		return client.Range{Stream: stream}
	}
	return client.Range{Stream: stream, From: from, To: last}
}
