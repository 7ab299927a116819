package commands

import (
	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/pending"
	"github.com/millrace-io/millrace/resp/wire"
	"github.com/millrace-io/millrace/streams"
)

// XPENDING key group [[IDLE min-idle] start end count [consumer]]: the pending entries of a
// group, as a summary or one by one.
// https://redis.io/docs/latest/commands/xpending/
var xpending = Parsed(Command{
	Name:    "xpending",
	Syntax:  "XPENDING key group [[IDLE min-idle-time] start end count [consumer]]",
	Summary: "Returns the pending entries of a consumer group, as a summary or in detail.",
	Since:   "5.0.0", Group: "stream",
	Complexity: "O(N) where N is the number of entries returned. With IDLE, N is the number of entries scanned in ID order or the number of idle entries, whichever is smaller.",
	History:    [][2]string{{"6.2.0", "Added the `IDLE` option and exclusive range intervals."}},
	Arguments: []Argument{
		KeyArgument, groupArgument,
		{Name: "filters", Type: "block", Optional: true, Args: []Argument{
			{Name: "min-idle-time", Type: "integer", Token: "IDLE", Optional: true, Since: "6.2.0"},
			{Name: "start", Type: "string"},
			{Name: "end", Type: "string"},
			{Name: "count", Type: "integer"},
			{Name: "consumer", Type: "string", Optional: true},
		}},
	},
	Arity: -3, Flags: ReadOnly, Categories: CatRead | CatStream | CatSlow,
	Tips:  []string{"nondeterministic_output"},
	Keys:  OneKey(1, "RO", "access"),
	Class: Read,
}, parsePending, runXPending, nil)

// pendingOptions are XPENDING's arguments.
type pendingOptions struct {
	summary    bool
	minIdle    int64 // minimum idle time in ms; 0 or less disables the filter
	start, end streams.ID
	limit      int64
	consumer   []byte
	byConsumer bool
}

func parsePending(args [][]byte) (o pendingOptions, err error) {
	if len(args) == 3 {
		o.summary = true
		return o, nil
	}
	if len(args) < 6 || len(args) > 9 {
		return o, ErrSyntax
	}
	rest := args[3:]
	if EqualFold(rest[0], "idle") {
		if o.minIdle, err = ParseInteger(rest[1]); err != nil {
			return o, err
		}
		rest = rest[2:]
		if len(rest) < 3 {
			return o, ErrSyntax
		}
	}
	if o.limit, err = ParseInteger(rest[2]); err != nil {
		return o, err
	}
	if o.start, err = ParseRangeStart(rest[0]); err != nil {
		return o, err
	}
	if o.end, err = ParseRangeEnd(rest[1]); err != nil {
		return o, err
	}
	if len(rest) > 3 { // as in Redis, further arguments are ignored
		o.consumer, o.byConsumer = rest[3], true
	}
	return o, nil
}

func runXPending(c *Call, o pendingOptions) error {
	s, err := c.Stream(c.Args[1])
	if err != nil {
		return err
	}
	var g *groups.Group
	if s != nil {
		g = s.Group(c.Args[2])
	}
	switch {
	case g == nil:
		return noSuchKeyOrGroup(c.Args[1], c.Args[2])
	case o.summary:
		appendPendingSummary(c, g)
	default:
		return appendPending(c, g, &o)
	}
	return nil
}

// appendPendingSummary appends the number of pending entries, their lowest and highest IDs, and the count for each consumer that has
// any. The per-consumer counts are strings.
func appendPendingSummary(c *Call, g *groups.Group) {
	c.Out = wire.AppendArray(c.Out, 4)
	c.Out = wire.AppendInt(c.Out, int64(g.Len()))
	first, any := g.MinPending()
	if !any {
		c.Out = wire.AppendNull(c.Out, c.Proto)
		c.Out = wire.AppendNull(c.Out, c.Proto)
		c.Out = wire.AppendNullArray(c.Out, c.Proto)
		return
	}
	last, _ := g.MaxPending()
	c.Out = appendID(c.Out, first)
	c.Out = appendID(c.Out, last)
	h := openHeader(&c.Out, int64(g.Consumers()))
	n := int64(0)
	g.EachConsumer(func(id groups.ConsumerID) bool {
		if pending := g.PendingOf(id); pending > 0 {
			c.Out = wire.AppendArray(c.Out, 2)
			c.Out = wire.AppendBulkString(c.Out, g.Name(id))
			c.Out = appendIntBulk(c.Out, int64(pending))
			n++
		}
		return true
	})
	h.close(&c.Out, '*', n)
}

// appendPending appends the entries one by one. Its only error is ErrLong.
func appendPending(c *Call, g *groups.Group, o *pendingOptions) error {
	if o.minIdle > 0 || o.byConsumer {
		c.Cost = g.Len() // the filters may scan the whole PEL without a match
	}
	wanted, limit := pending.Filter{Start: o.start, End: o.end, MinIdle: o.minIdle}, o.limit
	if o.byConsumer {
		var ok bool
		wanted.Owner, ok = g.Consumer(o.consumer)
		if !ok {
			limit = 0
		}
	}
	h := openHeader(&c.Out, min(limit, int64(g.Len())))
	n := int64(0)
	wanted.Select(g, c.Now, limit, func(p groups.Pending) bool {
		c.Out = wire.AppendArray(c.Out, 4)
		c.Out = appendID(c.Out, p.ID)
		c.Out = wire.AppendBulkString(c.Out, g.Name(p.Owner))
		c.Out = wire.AppendInt(c.Out, shownIdle(p, c.Now))
		c.Out = wire.AppendInt(c.Out, p.Count)
		n++
		return !c.TooLong()
	})
	if c.TooLong() {
		return ErrLong
	}
	h.close(&c.Out, '*', n)
	return nil
}

// shownIdle returns the idle time that XPENDING shows, which is -1 for an entry without
// owner.
func shownIdle(p groups.Pending, now int64) int64 {
	if p.Owner == groups.NoOwner {
		return -1
	}
	return p.Idle(now)
}
