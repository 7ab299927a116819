package commands

import (
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/resp/wire"
	"github.com/millrace-io/millrace/streams"
)

// XTRIM key MAXLEN|MINID [=|~] threshold [LIMIT n] [KEEPREF|DELREF|ACKED]: removes the
// oldest entries. The key stays even if the stream becomes empty.
// https://redis.io/docs/latest/commands/xtrim/
var xtrim = Parsed(Command{
	Name:    "xtrim",
	Syntax:  "XTRIM key <MAXLEN | MINID> [= | ~] threshold [LIMIT count] [KEEPREF | DELREF | ACKED]",
	Summary: "Removes the oldest entries of a stream, by length or by ID.",
	Since:   "5.0.0", Group: "stream",
	Complexity: "O(N), with N being the number of evicted entries. Constant times are very small however, since entries are organized in macro nodes containing multiple entries that can be released with a single deallocation.",
	History: [][2]string{
		{"6.2.0", "Added the `MINID` trimming strategy and the `LIMIT` option."},
		{"8.2.0", "Added the `KEEPREF`, `DELREF` and `ACKED` options."},
	},
	// `MAXLEN n ACKED` continues up to the last entry that was delivered to all groups, while Redis may stop at the end of a block of
	// entries (listpack node).
	Differences: "With `DELREF` or `ACKED`, `~` removes individual entries within its limit, not only whole macro nodes. `DELREF` also clears " +
		"pending entries in the trimmed range that XDEL already deleted.",
	Arguments: []Argument{KeyArgument, {Name: "trim", Type: "block", Args: trimArguments}, refPolicyArgument},
	Arity:     -4, Flags: Write, Categories: CatWrite | CatStream | CatSlow,
	Tips:  []string{"nondeterministic_output"},
	Keys:  OneKey(1, "RW", "delete"),
	Class: Log,
	Entries: EntryUse{Keeps: func(args [][]byte, s *keyspace.StreamValue) int {
		o, _ := parseTrim(args)
		return keptByTrim(s, o.Trim, 1)
	}},
	Prefetch: prefetchXTrim,
}, parseTrim, runXTrim, quietXTrim)

func parseTrim(args [][]byte) (o trimOptions, err error) {
	for i := 2; i < len(args); {
		next, err := o.parse(args, i)
		if err != nil {
			return o, err
		}
		if next == i {
			return o, ErrSyntax
		}
		i = next
	}
	return o, o.check(true)
}

func runXTrim(c *Call, o trimOptions) error {
	k, s, err := c.streamToChange(c.Args[1])
	if err != nil {
		return err
	}
	removed := uint64(0)
	if s != nil && c.Applying {
		removed = trimStream(c, s, &o)
		if o.refs == dropRefs {
			refsDropped(c, c.Args[1], s)
		}
	}
	if removed > 0 {
		c.DB.Touch(k)
		c.Notify(EventStream, "xtrim", c.Args[1])
	}
	c.Out = wire.AppendInt(c.Out, int64(removed))
	return nil
}

// quietXTrim reports whether XTRIM is a no-op: even an exact trim would remove no entry, from the stream or from a group's pending
// entries.
func quietXTrim(c *Call, o trimOptions) bool {
	s, known := c.quietStream(c.Args[1])
	switch {
	case s == nil:
		return known
	case o.refs == dropRefs && c.Level >= feature.TrimDropsOldRefs && (&streamRefs{s: s}).pendingBelow(o.trimmedBelow(s)):
		return false
	case o.Kind == streams.TrimMaxLen:
		return s.Len() <= o.MaxLen
	}
	return s.Len() == 0 || !s.FirstID().Less(o.MinID)
}
