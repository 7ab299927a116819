package commands

import (
	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/resp/wire"
	"github.com/millrace-io/millrace/streams"
)

// XINFO STREAM key [FULL [COUNT n]]: the counters of a stream with its first and last
// entry. With FULL it returns all entries, groups and consumers instead.
// https://redis.io/docs/latest/commands/xinfo-stream/
var xinfoStream = Command{
	Name: "stream", Syntax: "XINFO STREAM key [FULL [COUNT count]]",
	Summary: "Returns information about a stream.",
	Since:   "5.0.0", Group: "stream", Complexity: "O(1)",
	History: [][2]string{
		{"6.0.0", "Added the `FULL` modifier."},
		{"7.0.0", "Added the `max-deleted-entry-id`, `entries-added`, `recorded-first-entry-id`, `entries-read` and `lag` fields"},
		{"7.2.0", "Added the `active-time` field, and changed the meaning of `seen-time`."},
		{"8.6.0", "Added the `idmp-duration`, `idmp-maxsize`, `pids-tracked`, `iids-tracked`, `iids-added` and `iids-duplicates` fields."},
		{"8.8.0", "Added the `nacked-count` field."},
	},
	// pids-tracked and iids-tracked include expired IDs until they are removed, which takes a second, or longer if there are very
	// many.
	Arguments: []Argument{
		KeyArgument,
		{Name: "full", Type: "block", Token: "FULL", Optional: true, Args: []Argument{CountArgument}},
	},
	Arity: -3, Flags: ReadOnly, Categories: CatRead | CatStream | CatSlow,
	Keys:  OneKey(2, "RO", "access"),
	Class: Read, ranges: rangesOfXInfo,
	Run: runXInfoStream,
}

// defaultFullCount is the length of each list in FULL without COUNT.
const defaultFullCount = 10

func runXInfoStream(c *Call) error {
	s, err := xinfoStreamValue(c)
	if err != nil {
		return err
	}
	if len(c.Args) == 3 {
		appendStreamInfo(c, s)
		return nil
	}
	limit, err := parseInfoFull(c.Args)
	if err != nil {
		return err
	}
	return appendStreamFull(c, s, limit)
}

// parseInfoFull parses FULL [COUNT n]. A count of 0 means no limit, and a negative one the
// default.
func parseInfoFull(args [][]byte) (limit int64, err error) {
	n := len(args)
	if n != 4 && n != 6 || !EqualFold(args[3], "full") || n == 6 && !EqualFold(args[4], "count") {
		return 0, WrongSubcommandShape("XINFO", args[1])
	}
	limit = defaultFullCount
	if n == 6 {
		if limit, err = ParseInteger(args[5]); err != nil {
			return 0, err
		}
	}
	switch {
	case limit == 0:
		return unlimited, nil
	case limit < 0:
		return defaultFullCount, nil
	}
	return limit, nil
}

// appendStreamCounters appends the thirteen fields with which the reply begins, with or without FULL.
func appendStreamCounters(c *Call, s *keyspace.StreamValue) {
	chunks := int64(s.Chunks())
	appendIntField(c, "length", int64(s.Len()))
	appendIntField(c, "radix-tree-keys", chunks)
	appendIntField(c, "radix-tree-nodes", chunks+1)
	appendField(c, "last-generated-id")
	c.Out = appendID(c.Out, s.LastID())
	appendField(c, "max-deleted-entry-id")
	c.Out = appendID(c.Out, s.MaxDeletedID())
	appendIntField(c, "entries-added", int64(s.EntriesAdded()))
	appendField(c, "recorded-first-entry-id")
	c.Out = appendID(c.Out, s.FirstID())
	p := s.Producers()
	appendIntField(c, "idmp-duration", int64(p.Limits().Duration))
	appendIntField(c, "idmp-maxsize", int64(p.Limits().MaxSize))
	appendIntField(c, "pids-tracked", int64(p.PIDs()))
	appendIntField(c, "iids-tracked", int64(p.IIDs()))
	appendIntField(c, "iids-added", int64(p.Added()))
	appendIntField(c, "iids-duplicates", int64(p.Duplicates()))
}

func appendStreamInfo(c *Call, s *keyspace.StreamValue) {
	c.Out = wire.AppendMap(c.Out, c.Proto, 16)
	appendStreamCounters(c, s)
	appendIntField(c, "groups", int64(s.NumGroups()))
	appendField(c, "first-entry")
	appendOnly(c, s.Range(streams.MinID, streams.MaxID))
	appendField(c, "last-entry")
	appendOnly(c, s.RevRange(streams.MinID, streams.MaxID))
}

// appendOnly appends the cursor's next entry, or null.
func appendOnly(c *Call, cur streams.Cursor) {
	if !cur.Next() {
		c.Out = wire.AppendNull(c.Out, c.Proto)
		return
	}
	c.appendEntry(&cur)
}

func appendStreamFull(c *Call, s *keyspace.StreamValue, limit int64) error {
	if lagNeedsView(c, s) {
		return ErrLong
	}
	if err := reserveColdRange(c, s, firstEntries(limit)); err != nil {
		return err
	}
	c.Out = wire.AppendMap(c.Out, c.Proto, 15)
	appendStreamCounters(c, s)
	appendField(c, "entries")
	cur := s.Range(streams.MinID, streams.MaxID)
	if err := appendEntries(c, &cur, limit, nil); err != nil {
		return err
	}
	appendField(c, "groups")
	c.Out = wire.AppendArray(c.Out, s.NumGroups())
	var err error
	s.EachGroup(func(name string, g *groups.Group) bool {
		err = appendGroupFull(c, s, name, g, limit)
		return err == nil
	})
	return err
}

func appendGroupFull(c *Call, s *keyspace.StreamValue, name string, g *groups.Group, limit int64) error {
	c.Out = wire.AppendMap(c.Out, c.Proto, 8)
	appendField(c, "name")
	c.Out = wire.AppendBulkString(c.Out, name)
	appendField(c, "last-delivered-id")
	c.Out = appendID(c.Out, lastDelivered(c, s, g))
	appendGroupCounters(c, s, g)
	appendIntField(c, "pel-count", int64(g.Len()))
	appendIntField(c, "nacked-count", int64(g.Nacked()))
	appendField(c, "pending")
	h := openHeader(&c.Out, limit)
	n := int64(0)
	g.Ascend(streams.MinID, func(p groups.Pending) bool {
		if n == limit || c.TooLong() {
			return false
		}
		c.Out = wire.AppendArray(c.Out, 4)
		c.Out = appendID(c.Out, p.ID)
		c.Out = wire.AppendBulkString(c.Out, g.Name(p.Owner))
		c.Out = wire.AppendInt(c.Out, p.Time)
		c.Out = wire.AppendInt(c.Out, p.Count)
		n++
		return true
	})
	h.close(&c.Out, '*', n)
	appendField(c, "consumers")
	c.Out = wire.AppendArray(c.Out, g.Consumers())
	g.EachConsumer(func(id groups.ConsumerID) bool {
		appendConsumerFull(c, name, g, id, limit)
		return !c.TooLong()
	})
	if c.TooLong() {
		return ErrLong
	}
	return nil
}

func appendConsumerFull(c *Call, group string, g *groups.Group, id groups.ConsumerID, limit int64) {
	name := g.Name(id)
	c.Out = wire.AppendMap(c.Out, c.Proto, 5)
	appendField(c, "name")
	c.Out = wire.AppendBulkString(c.Out, name)
	appendIntField(c, "seen-time", c.seenTime(c.Args[2], []byte(group), name, g.SeenTime(id)))
	appendIntField(c, "active-time", g.ActiveTime(id))
	appendIntField(c, "pel-count", int64(g.PendingOf(id)))
	appendField(c, "pending")
	h := openHeader(&c.Out, limit)
	n := int64(0)
	g.AscendOwner(id, streams.MinID, func(p groups.Pending) bool {
		if n == limit || c.TooLong() {
			return false
		}
		c.Out = wire.AppendArray(c.Out, 3)
		c.Out = appendID(c.Out, p.ID)
		c.Out = wire.AppendInt(c.Out, p.Time)
		c.Out = wire.AppendInt(c.Out, p.Count)
		n++
		return true
	})
	h.close(&c.Out, '*', n)
}
