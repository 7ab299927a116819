package commands

import (
	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/resp/wire"
	"github.com/millrace-io/millrace/streams"
)

// XINFO GROUPS key: the consumer groups of a stream, in the order of their names.
// https://redis.io/docs/latest/commands/xinfo-groups/
var xinfoGroups = Command{
	Name: "groups", Syntax: "XINFO GROUPS key",
	Summary: "Returns a list of the consumer groups of a stream.",
	Since:   "5.0.0", Group: "stream", Complexity: "O(1)",
	History:     [][2]string{{"7.0.0", "Added the `entries-read` and `lag` fields"}},
	Differences: "`lag` is correct even where Redis miscalculates it, such as after an incorrect `ENTRIESREAD`. For a work queue it is never null.",
	Arguments:   []Argument{KeyArgument},
	Arity:       3, Flags: ReadOnly, Categories: CatRead | CatStream | CatSlow,
	Keys:  OneKey(2, "RO", "access"),
	Class: Read,
	Run:   runXInfoGroups,
}

func runXInfoGroups(c *Call) error {
	s, err := xinfoStreamValue(c)
	if err != nil {
		return err
	}
	if lagNeedsView(c, s) {
		return ErrLong
	}
	c.Out = wire.AppendArray(c.Out, s.NumGroups())
	s.EachGroup(func(name string, g *groups.Group) bool {
		c.Out = wire.AppendMap(c.Out, c.Proto, 6)
		appendField(c, "name")
		c.Out = wire.AppendBulkString(c.Out, name)
		appendIntField(c, "consumers", int64(g.Consumers()))
		appendIntField(c, "pending", int64(g.Len()))
		appendField(c, "last-delivered-id")
		c.Out = appendID(c.Out, lastDelivered(c, s, g))
		appendGroupCounters(c, s, g)
		return true
	})
	return nil
}

// maxChunks limits how many chunks of stream entries a read scans while it holds the partition lock (a few milliseconds).
const maxChunks = 50_000

// lagNeedsView reports whether computing the lag of all groups is too slow to do while holding the partition lock.
func lagNeedsView(c *Call, s *keyspace.StreamValue) bool {
	return c.HoldsPartition() && s.NumGroups()*s.Chunks() > maxChunks
}

// appendGroupCounters appends the fields entries-read and lag. An unknown value is null.
func appendGroupCounters(c *Call, s *keyspace.StreamValue, g *groups.Group) {
	read := g.EntriesRead()
	lag, known := int64(0), false
	unreadable(c, func() { lag, known = g.Lag(s.Stream) })
	if s.Shard() != nil && (read < 0 || !known) { // one unknown shard would hide the topic's total
		lag, known = int64(shownLag(c, s, g).Entries), true
		read = int64(s.EntriesAdded()) - lag
	}
	if !known && alwaysShowsLag(c, s, g) {
		lag, known = int64(shownLag(c, s, g).Entries), true
	}
	appendField(c, "entries-read")
	appendKnown(c, read, read >= 0)
	appendField(c, "lag")
	appendKnown(c, lag, known)
}

// alwaysShowsLag reports whether a group has a lag even after deletions. An autoscaler would take null for 0.
func alwaysShowsLag(c *Call, s *keyspace.StreamValue, g *groups.Group) bool {
	if g.Policy().Queue() && !c.BelowLevel(feature.QueueBacklog) {
		return true
	}
	if s.HasQueue() && s.Retention().Trims() && !c.BelowLevel(feature.HeldJobs) { // retention leaves gaps after held jobs
		return true
	}
	return s.Index() != nil && s.Index().Compacts && !c.BelowLevel(feature.GoneTombstones)
}

func appendKnown(c *Call, n int64, known bool) {
	if !known {
		c.Out = wire.AppendNull(c.Out, c.Proto)
		return
	}
	c.Out = wire.AppendInt(c.Out, n)
}

// lastDelivered returns the last-delivered ID that clients see. A topic reports the lowest of its shards, so a shard without lag counts
// with its watermark.
func lastDelivered(c *Call, s *keyspace.StreamValue, g *groups.Group) streams.ID {
	if c.Level >= feature.UpgradedRules {
		if id := groups.ConvertedLastID(g); id != g.LastID() {
			return id // a trim must be safe before the conversion has finished
		}
	}
	if s.Shard() == nil || watermarkOf(s).Less(g.LastID()) {
		return g.LastID()
	}
	if last, any := s.LastEntryID(); any && g.LastID().Less(last) {
		return g.LastID()
	}
	return watermarkOf(s)
}
