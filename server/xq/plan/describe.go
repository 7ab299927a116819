package plan

import (
	"encoding/json"
	"errors"
	"fmt"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/server/observe/overview"
	"github.com/millrace-io/millrace/server/xq"
	"github.com/millrace-io/millrace/streams"
)

// ErrNoGroup means that a consumer group does not exist.
var ErrNoGroup = errors.New("no group")

// NoGroup returns ErrNoGroup with the names.
func NoGroup(stream, group string) error {
	return fmt.Errorf("stream %q has %w %q", stream, ErrNoGroup, group)
}

// Describe returns a stream with all its groups.
func (c Planner) Describe(name string) (*overview.Stream, error) {
	text, err := c.Client.Do("MILLRACE", "STREAM", name).Text()
	if redisconn.IsFailure(err) {
		return nil, err
	}
	var s *overview.Stream
	if json.Unmarshal([]byte(text), &s) == nil && s != nil && len(s.Groups) == s.InAll && s.Incomplete() == "" {
		return s, nil
	}
	return c.describeWithXInfo(name)
}

// describeWithXInfo is for Redis, for users without MILLRACE STREAM, and for more groups than that lists.
func (c Planner) describeWithXInfo(name string) (*overview.Stream, error) {
	groups, err := c.Client.Do("XINFO", "GROUPS", name).Slice()
	if errcode.Is(err, errcode.NoSuchKey) {
		return nil, xq.NoStream(name)
	}
	if err != nil {
		return nil, err
	}
	s := &overview.Stream{Name: display.Text(name), InAll: len(groups)}
	s.Length, err = c.Client.Do("XLEN", name).Uint64()
	if err != nil {
		return nil, err
	}
	for _, group := range groups {
		f := redisconn.FieldsOf(group)
		lag := int(f.Int("lag"))
		if f["lag"] == nil { // Redis cannot always compute it
			lag, err = c.count(name, parseID(f.Text("last-delivered-id")), streams.MaxID)
		}
		if err != nil {
			return nil, err
		}
		s.Groups = append(s.Groups, overview.Group{
			Name: display.Text(f.Text("name")), Lag: int64(lag), Pending: int(f.Int("pending")), InAll: int(f.Int("consumers")),
		})
	}
	return s, c.addSettings(s)
}

func (c Planner) addSettings(s *overview.Stream) error {
	info, err := c.Client.Info(string(s.Name))
	if errcode.IsUnknown(err) {
		return nil
	}
	s.Settings, s.Scheduled = display.Texts(info.Settings), int(info.Scheduled)
	s.Dependents = c.countDependents(s)
	for _, group := range info.Groups {
		if g := s.Group(group.Name); g != nil {
			g.Settings, g.Rules.Paused = display.Texts(group.Settings), group.Paused
			g.Dependents = s.Dependents // their groups are unknown
		}
	}
	if info.Layout.Shards == 0 {
		return err
	}
	s.Topic = &overview.Topic{InAll: info.Layout.Shards, Key: display.Text(info.Layout.Key)}
	shards, err := c.Client.Shards(string(s.Name), "")
	for _, shard := range shards {
		s.Topic.Shards = append(s.Topic.Shards, overview.Shard{Length: uint64(shard.Length)})
	}
	return err
}

// countDependents counts the scheduled jobs that XQ.SCHEDULED does not list, or returns 0 if that is unknown.
func (c Planner) countDependents(s *overview.Stream) int {
	if s.Scheduled == 0 {
		return 0
	}
	timed, err := c.Client.Scheduled(string(s.Name), "-", "", batch)
	if err != nil || len(timed) == batch {
		return 0
	}
	return max(s.Scheduled-len(timed), 0)
}

// DescribeGroup returns a group with its stream.
func (c Planner) DescribeGroup(stream, group string) (*overview.Stream, *overview.Group, error) {
	s, err := c.Describe(stream)
	if err != nil {
		return nil, nil, err
	}
	if g := s.Group(group); g != nil {
		return s, g, nil
	}
	return nil, nil, NoGroup(stream, group)
}

// DescribeQueue returns a group's settings and counts. It needs only XQ.INFO, which workers may run.
func (c Planner) DescribeQueue(stream, group string) (*overview.Group, error) {
	g, err := c.Client.Group(stream, group)
	switch {
	case errcode.IsUnknown(err), errcode.Is(err, errcode.NoPerm):
		_, g, err := c.DescribeGroup(stream, group)
		return g, err
	case errcode.Is(err, errcode.NoSuchKey):
		return nil, xq.NoStream(stream)
	case errcode.Is(err, errcode.NoGroup), err == nil && g.Name != group:
		return nil, NoGroup(stream, group)
	case err != nil:
		return nil, err
	}
	return &overview.Group{
		Name: display.Text(group), Lag: g.Lag, Pending: int(g.Pending), InAll: int(g.Consumers), Settings: display.Texts(g.Settings),
	}, nil
}

// describeOrEmpty is like Describe for an operation that needs no permission for it, and only loses
// warnings without one.
func (c Planner) describeOrEmpty(name string) (*overview.Stream, error) {
	s, err := c.Describe(name)
	if redisconn.IsReply(err) || errors.Is(err, xq.ErrNoStream) {
		return &overview.Stream{Name: display.Text(name)}, nil
	}
	return s, err
}

// LastDelivered returns the position of a group. On a topic, it is that of the slowest shard.
func (c Planner) LastDelivered(stream, group string) (streams.ID, error) {
	all, err := c.Client.Do("XINFO", "GROUPS", stream).Slice()
	for _, one := range all {
		if f := redisconn.FieldsOf(one); f.Text("name") == group {
			return parseID(f.Text("last-delivered-id")), nil
		}
	}
	return streams.ID{}, err
}

// count returns the number of entries above after, up to last.
func (c Planner) count(stream string, after, last streams.ID) (int, error) {
	from, ok := after.Next()
	if !ok || last.Less(from) {
		return 0, nil
	}
	n, err := c.Client.Count(stream, from.String(), last.String())
	if !redisconn.IsReply(err) {
		return n, err
	}
	err = c.eachEntry(stream, from, last, func(streams.ID, [][]byte) { n++ })
	return n, err
}

// page is the number of entries in one read.
const page = 250

// eachEntry calls fn with the ID and the fields of each entry in an inclusive range.
func (c Planner) eachEntry(stream string, from, last streams.ID, fn func(streams.ID, [][]byte)) error {
	for more := true; more && !last.Less(from); {
		entries, err := c.Client.Do("XRANGE", stream, from.String(), last.String(), "COUNT", page).Slice()
		if err != nil || len(entries) == 0 {
			return err
		}
		for _, e := range entries {
			id, _ := redisconn.Entry(e)
			from = parseID(id)
			fn(from, xq.FieldsOf(e))
		}
		from, more = from.Next()
	}
	return nil
}

// lastBefore returns the highest ID below a position, but none beyond the last entry or the confirmed bound.
func (c Planner) lastBefore(stream string, position streams.ID) (streams.ID, error) {
	last, ok := position.Prev()
	if !ok {
		return streams.ID{}, nil
	}
	entries, err := c.Client.Do("XREVRANGE", stream, "+", "-", "COUNT", 1).Slice()
	if len(entries) == 0 {
		return streams.ID{}, err
	}
	newest, _ := redisconn.Entry(entries[0])
	return c.limit(lower(last, parseID(newest))), nil
}
