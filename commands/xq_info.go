package commands

import (
	"math"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/keyed"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/resp/wire"
	"github.com/millrace-io/millrace/streams"
)

// XQ.INFO key [group]: the settings and statistics of a stream and its groups.
var xqInfo = Command{
	Name: "xq.info", Syntax: "XQ.INFO key [group]",
	Summary:     "Returns the work queue settings and statistics of a stream and its consumer groups.",
	Differences: "See [queue statistics](#queue-statistics).",
	Since:       "0.2.0", Group: "queue",
	Complexity: "O(C) where C is the number of stream nodes that the slowest group has not read yet.",
	Level:      2,
	Arguments:  []Argument{KeyArgument, {Name: "group", Type: "string", Optional: true}},
	Arity:      -2, Flags: ReadOnly, Categories: CatRead | CatStream | CatSlow,
	Keys:  OneKey(1, "RO", "access"),
	Class: Read,
	Check: checkXQInfo,
	Run:   runXQInfo,
}

func checkXQInfo(args [][]byte) error {
	if len(args) > 3 {
		return ErrSyntax
	}
	return nil
}

func runXQInfo(c *Call) error {
	if err := checkXQInfo(c.Args); err != nil {
		return err
	}
	s, err := c.Stream(c.Args[1])
	switch {
	case err != nil:
		return err
	case s == nil:
		return ErrNoSuchKey
	case len(c.Args) == 2 && lagNeedsView(c, s):
		return ErrLong
	}
	shown := s.NumGroups()
	if len(c.Args) == 3 {
		shown = 1
		if s.Group(c.Args[2]) == nil {
			return noSuchGroup(c.Args[1], c.Args[2])
		}
	}
	c.Out = wire.AppendMap(c.Out, c.Proto, 6+indexFields*Yes(s.Index() != nil))
	appendIntField(c, "length", int64(s.Len()))
	appendIntField(c, "bytes", s.EntryBytes())
	appendIntField(c, "scheduled", int64(s.NumScheduled()))
	next := int64(0)
	if e := s.Scheduled().First(); e != nil {
		next = e.At
	}
	appendIntField(c, "next-scheduled", next)
	appendTexts(c, "settings", shownSettings(s, RetentionArgs(s.Retention())))
	if x := s.Index(); x != nil {
		appendIndexFields(c, x.Stats(s.Stream))
	}
	appendField(c, "groups")
	c.Out = wire.AppendArray(c.Out, shown)
	if len(c.Args) == 3 {
		appendQueueGroup(c, s, string(c.Args[2]), s.Group(c.Args[2]))
		return nil
	}
	s.EachGroup(func(name string, g *groups.Group) bool {
		appendQueueGroup(c, s, name, g)
		return true
	})
	return nil
}

// indexFields is the number of fields that appendIndexFields appends.
const indexFields = 5

func appendIndexFields(c *Call, n keyed.Stats) {
	appendIntField(c, "keys", n.Keys)
	appendIntField(c, "tombstones", n.Tombstones)
	appendIntField(c, "replaced", n.Replaced)
	appendIntField(c, "unindexed", n.Unindexed)
	appendIntField(c, "duplicates", n.Duplicates)
}

func appendTexts(c *Call, name string, texts []string) {
	appendField(c, name)
	c.Out = wire.AppendArray(c.Out, len(texts))
	for _, text := range texts {
		c.Out = wire.AppendBulkString(c.Out, text)
	}
}

func appendQueueGroup(c *Call, s *keyspace.StreamValue, name string, g *groups.Group) {
	lag, lagMs, oldestMs := shownLag(c, s, g), int64(0), int64(0)
	if lag.Entries > 0 {
		lagMs = ageOf(c, shownOldest(c, s, g).Ms)
	}
	if oldest, any := g.MinPending(); any {
		oldestMs = ageOf(c, oldest.Ms)
	}
	t := g.Tally()
	fields := 15
	if c.Level >= feature.Rules {
		fields += ruleFields
	}
	if c.Level >= feature.QueueBacklog {
		fields += 3
	}
	if c.Level >= feature.JobRecords {
		fields += 3
	}
	c.Out = wire.AppendMap(c.Out, c.Proto, fields+Yes(c.Level >= feature.Runnable)+Yes(c.Level >= feature.MissedEntries)+Yes(c.Level >= feature.JobTypes))
	appendField(c, "name")
	c.Out = wire.AppendBulkString(c.Out, name)
	appendIntField(c, "consumers", int64(g.Consumers()))
	appendTexts(c, "settings", shownSettings(s, PolicyArgs(g.Policy())))
	appendIntField(c, "lag", int64(lag.Entries))
	appendIntField(c, "lag-bytes", lag.Bytes)
	appendIntField(c, "lag-ms", lagMs)
	appendIntField(c, "pending", int64(g.Len()))
	appendIntField(c, "in-flight", int64(g.InFlight()))
	appendIntField(c, "held", int64(g.HeldAt(c.Now)))
	appendIntField(c, "waiting", int64(g.Waiting()))
	appendIntField(c, "oldest-ms", oldestMs)
	appendIntField(c, "deliveries", int64(t.Deliveries))
	appendIntField(c, "redeliveries", int64(t.Redeliveries))
	appendIntField(c, "acked", int64(t.Acked))
	appendIntField(c, "dead", int64(t.Dead))
	if c.Level >= feature.Rules {
		appendRuleFields(c, s, g)
	}
	if c.Level >= feature.QueueBacklog {
		appendIntField(c, "backlog", g.BacklogAt(c.Now, int64(lag.Entries)))
		appendIntField(c, "lag-blocked", min(int64(g.Blocked()), int64(lag.Entries)))
		appendIntField(c, "parked", int64(g.Parked()))
	}
	if c.Level >= feature.JobRecords {
		h := g.History()
		appendIntField(c, "history-jobs", int64(h.Jobs))
		appendIntField(c, "history-bytes", h.Bytes)
		appendIntField(c, "history-since", h.Oldest)
	}
	if c.Level >= feature.Runnable {
		appendIntField(c, "runnable", groups.Runnable(g, s.Stream, c.Now, int64(lag.Entries)))
	}
	if c.Level >= feature.MissedEntries {
		appendIntField(c, "missed", int64(t.Missed.Total))
	}
	if c.Level >= feature.JobTypes {
		appendField(c, "runnable-by-type")
		appendTypeBacklogs(c, RunnableByType(g, c.Now))
	}
}

// RunnableByType returns the types that have the most runnable jobs.
func RunnableByType(g *groups.Group, now int64) (all []stats.TypeBacklog) {
	groups.RunnableByType(g, now, func(jobType string, runnable int64) {
		all = append(all, stats.TypeBacklog{Type: display.Text(jobType), Runnable: runnable})
	})
	return stats.LargestBacklogs(all)
}

func appendTypeBacklogs(c *Call, types []stats.TypeBacklog) {
	c.Out = wire.AppendMap(c.Out, c.Proto, len(types))
	for _, t := range types {
		appendIntField(c, string(t.Type), t.Runnable)
	}
}

// unreadable calls read, and reports whether it met unreadable cold entries. A logged command must
// not continue then, because another replica may be able to read them.
func unreadable(c *Call, read func()) bool {
	try := func() (err error) {
		if !c.Applying {
			defer streams.Catch(&err)
		}
		read()
		return nil
	}
	return try() != nil
}

// shownLag returns a group's undelivered entries, or an upper bound if cold entries are unreadable.
func shownLag(c *Call, s *keyspace.StreamValue, g *groups.Group) (lag streams.Part) {
	if unreadable(c, func() { lag = groups.Undelivered(g, s.Stream) }) {
		return s.MaxPartAfter(g.LastID())
	}
	return lag
}

// shownOldest returns the ID of the oldest undelivered entry, or a lower bound if it is unreadable.
func shownOldest(c *Call, s *keyspace.StreamValue, g *groups.Group) (id streams.ID) {
	read := func() {
		cur := s.RangeIDs(nextUndelivered(g), streams.MaxID)
		cur.Next()
		id = cur.ID()
	}
	if unreadable(c, read) {
		id, _ = NextUnread(s.Stream, g)
	}
	return id
}

// ruleFields is the number of fields that appendRuleFields appends.
const ruleFields = 7

func appendRuleFields(c *Call, s *keyspace.StreamValue, g *groups.Group) {
	t, rules := g.Tally(), g.Rules()
	appendIntField(c, "skipped", int64(t.Skipped))
	appendIntField(c, "expired", int64(t.Expired))
	appendIntField(c, "paused", int64(Yes(rules.Paused(c.Now))))
	appendIntField(c, "paused-until", PauseEnd(g, c.Now))
	appendField(c, "blocked-by")
	c.Out = wire.AppendBulkString(c.Out, string(groups.ObstacleOf(g, s.Stream, c.Now)))
	appendField(c, "owner")
	c.Out = wire.AppendBulkString(c.Out, g.Name(rules.Owner()))
	appendIntField(c, "epoch", int64(t.Epoch))
}

// PauseEnd returns when a group's pause ends by itself, in Unix ms, or 0 if it has no such pause.
func PauseEnd(g *groups.Group, now int64) int64 {
	if until := g.Rules().PausedUntil(); now < until && until < math.MaxInt64 {
		return until
	}
	return 0
}

// nextUndelivered returns a lower bound for the ID of a group's oldest undelivered entry.
func nextUndelivered(g *groups.Group) streams.ID {
	id, ok := g.Rules().OldestQueued()
	if !ok {
		id, _ = g.LastID().Next()
	}
	return id
}

// ageOf returns the age of an entry by its ID, in ms.
func ageOf(c *Call, ms uint64) int64 { return max(0, c.Now-int64(min(ms, math.MaxInt64))) }

// NextUnread returns bounds of the oldest undelivered ID, which differ only if the entry is cold.
// They are zero if there is no such entry.
func NextUnread(s *streams.Stream, g *groups.Group) (low, high streams.ID) {
	if last, ok := s.LastEntryID(); !ok || !g.LastID().Less(last) {
		return low, high
	}
	next := s.FirstID()
	if queued, ok := g.Rules().OldestQueued(); ok && !queued.Less(next) {
		next = queued
	} else if !g.LastID().Less(next) {
		if low, high, packed := streams.PackedAfter(s, g.LastID()); packed {
			return low, high
		}
		next = IDAfter(s, g.LastID())
	}
	return next, next
}

// IDAfter returns the ID of the entry after id, or id itself if the entries cannot be read from disk. Corruption in one stream must
// not fail the statistics of all streams, and the node reports it separately.
func IDAfter(s *streams.Stream, id streams.ID) (next streams.ID) {
	next = id
	defer streams.Catch(new(error))
	from, _ := id.Next()
	c := s.RangeIDs(from, streams.MaxID)
	c.Next()
	return c.ID()
}
