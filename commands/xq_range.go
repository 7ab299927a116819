package commands

import (
	"cmp"
	"slices"

	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/filter"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/state/queueopts"
	"github.com/millrace-io/millrace/resp/wire"
	"github.com/millrace-io/millrace/streams"
)

// XQ.RANGE key start end [REV] [COUNT n] [FILTER field pattern [FILTER ...]]: the entries of an interval that pass a filter.
var xqRange = Parsed(Command{
	Name: "xq.range", Syntax: "XQ.RANGE key start end [REV] [COUNT count] [FILTER field pattern [FILTER ...]]",
	Summary: "Searches a range of a stream. Returns the ID to resume from (`0-0` at the end) and the matching entries.",
	Differences: "[Patterns](../build/delivery-rules.md#patterns) are those of XQ.SET. One call examines at most 65,536 entries, so it can return " +
		"none before the end. Repeat it with the returned ID as the lower bound, or as the upper bound with `REV`. `REV` accepts the " +
		"bounds in either order.",
	Since: "0.4.0", Group: "queue", Complexity: "O(N) with N the number of entries examined.",
	Level: feature.Rules,
	Arguments: []Argument{
		KeyArgument, {Name: "start", Type: "string"}, {Name: "end", Type: "string"},
		{Name: "rev", Type: "pure-token", Token: "REV", Optional: true}, CountArgument, argumentOf(queueopts.Filter),
	},
	Arity: -4, Flags: ReadOnly, Categories: CatRead | CatStream | CatSlow,
	Keys:  OneKey(1, "RO", "access"),
	Class: Read,
}, parseXQRange, runXQRange, nil)

// Limits for one call of XQ.RANGE. The bytes are those that it compares; see searchedEnough.
const (
	maxSearched      = 1 << 16
	maxSearchedBytes = 8 << 20
	maxFoundBytes    = maxReply
)

// search holds the arguments of XQ.RANGE.
type search struct {
	rangeOptions
	filter *filter.Filter
}

func parseXQRange(args [][]byte) (o search, err error) {
	o.rangeOptions, err = parseRange(nil, args[2], args[3])
	if err != nil {
		return o, err
	}
	r := optionReader{args: args[4:]}
	for r.next() {
		switch {
		case r.isFilter():
		case r.is("rev"):
			o.reverse = true
		case r.is("count"):
			o.limit = r.number(1, queueopts.NoLimit)
		default:
			r.invalid = true
		}
	}
	if swapped, err := parseRange(nil, args[3], args[2]); err == nil && o.reverse && o.end.Less(o.start) {
		o.start, o.end = swapped.start, swapped.end
	}
	o.filter, err = r.filter()
	return o, cmp.Or(r.err(), err)
}

func runXQRange(c *Call, o search) error {
	s, err := c.Stream(c.Args[1])
	if err != nil {
		return err
	}
	cur := o.open(s)
	o.appendPage(c, func() *streams.Cursor {
		if cur.Next() {
			return cur
		}
		return nil
	})
	return nil
}

// open returns a cursor over the range. s may be nil.
func (o *search) open(s *keyspace.StreamValue) *streams.Cursor {
	switch {
	case s == nil:
		return new(streams.Cursor)
	case o.reverse:
		return new(s.RevRange(o.start, o.end))
	}
	return new(s.Range(o.start, o.end))
}

// appendPage appends the reply. advance returns the next entry, or nil.
func (o *search) appendPage(c *Call, advance func() *streams.Cursor) {
	c.Out = wire.AppendArray(c.Out, 2)
	at := len(c.Out)
	next := o.appendMatches(c, advance)
	c.Out = slices.Insert(c.Out, at, appendID(nil, next)...)
}

// appendMatches appends an array of matching entries, and returns the first entry that it has not examined.
func (o *search) appendMatches(c *Call, advance func() *streams.Cursor) (next streams.ID) {
	h := openHeader(&c.Out, o.limit)
	found, examined, bytes, cold := int64(0), 0, 0, 0
	for cur := advance(); cur != nil; cur = advance() {
		if found == o.limit || examined == maxSearched || searchedEnough(c, bytes, cold) || len(c.Out)-h.at >= maxFoundBytes {
			next = cur.ID()
			break
		}
		examined++
		c.scratch = cur.AppendFields(c.scratch[:0])
		matches, compared := o.filter.Examine(c.scratch)
		bytes += compared
		cold += cur.PackedSize()
		if matches {
			c.appendEntry(cur)
			found++
		}
	}
	c.Cost = examined + (bytes+cold)>>8
	h.close(&c.Out, '*', found)
	return next
}

// searchedEnough reports whether a page ends after so many bytes were compared, and read from packs.
func searchedEnough(c *Call, compared, cold int) bool {
	if c.BelowLevel(feature.ColdLimits) {
		compared += cold
	}
	return compared >= maxSearchedBytes || cold >= maxColdReply
}
