package commands

import (
	"github.com/millrace-io/millrace/resp/wire"
	"github.com/millrace-io/millrace/streams"
)

// XRANGE key start end [COUNT n]: the entries of an interval, oldest first.
// https://redis.io/docs/latest/commands/xrange/
var xrange = Parsed(Command{
	Name: "xrange", Syntax: "XRANGE key start end [COUNT count]",
	Summary: "Returns the entries of a stream within a range of IDs.",
	Since:   "5.0.0", Group: "stream",
	Complexity: "O(N) with N being the number of entries returned.",
	History:    [][2]string{{"6.2.0", "Added exclusive ranges."}},
	Arguments: []Argument{
		KeyArgument,
		{Name: "start", Type: "string"},
		{Name: "end", Type: "string"},
		CountArgument,
	},
	Arity: -4, Flags: ReadOnly, Categories: CatRead | CatStream | CatSlow,
	Keys:  OneKey(1, "RO", "access"),
	Class: Read, ranges: rangesOf(parseXRange),
	Entries: EntryUse{Keeps: keepsAlways},
}, parseXRange, runRange, nil)

// rangeOptions are the arguments of XRANGE and XREVRANGE.
type rangeOptions struct {
	start, end streams.ID
	limit      int64 // number of entries, 0 or more, or unlimited
	reverse    bool  // XREVRANGE
}

func parseXRange(args [][]byte) (rangeOptions, error) { return parseRange(args, args[2], args[3]) }

// parseRange receives start and end separately, because XREVRANGE reverses their order. An error in start takes precedence.
func parseRange(args [][]byte, start, end []byte) (r rangeOptions, err error) {
	if r.start, err = ParseRangeStart(start); err != nil {
		return r, err
	}
	if r.end, err = ParseRangeEnd(end); err != nil {
		return r, err
	}
	r.limit = unlimited
	for i := 4; i < len(args); i += 2 {
		if !EqualFold(args[i], "count") || i+1 == len(args) {
			return r, ErrSyntax
		}
		if r.limit, err = ParseInteger(args[i+1]); err != nil {
			return r, err
		}
		r.limit = max(r.limit, 0)
	}
	return r, nil
}

func runRange(c *Call, r rangeOptions) error {
	s, err := c.Stream(c.Args[1])
	switch {
	case err != nil:
		return err
	case s == nil:
		c.Out = wire.AppendArray(c.Out, 0)
	case r.limit == 0:
		// As in Redis this is a null array, but only if the key exists.
		c.Out = wire.AppendNullArray(c.Out, c.Proto)
	default:
		cur := s.Range(r.start, r.end)
		if r.reverse {
			cur = s.RevRange(r.start, r.end)
		}
		if c.SendsParts() {
			c.sendEntries(&cur, r.limit)
			return nil
		}
		if err := reserveColdRange(c, s, r); err != nil {
			return err
		}
		return appendEntries(c, &cur, r.limit, nil)
	}
	return nil
}
