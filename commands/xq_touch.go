package commands

import (
	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/keyspace"
)

// XQ.TOUCH key group consumer IDS numids id [id ...]: extends the acknowledgment deadline of a consumer's entries.
var xqTouch = Parsed(Command{
	Name: "xq.touch", Syntax: "XQ.TOUCH key group consumer IDS numids id [id ...]",
	Summary:     "Resets the acknowledgment timeout of entries that a consumer is still processing, to prevent their redelivery.",
	Differences: "Returns a number per ID: 1 on success, or -1 if this consumer does not own the entry (the entry is unchanged).",
	Since:       "0.2.0", Group: "queue", Complexity: "O(log N) for each ID, with N being the number of entries in the PEL of the consumer group.",
	Level:     2,
	Arguments: []Argument{KeyArgument, groupArgument, consumerArgument, idsArgument},
	Arity:     -7, Flags: Write | Fast, Categories: CatWrite | CatStream | CatFast,
	Keys:  OneKey(1, "RW", "update"),
	Class: Log,
}, parseTouch, runXQTouch, ownsNone)

func parseTouch(args [][]byte) (ids [][]byte, err error) {
	var o nackOptions
	n := 0
	if EqualFold(args[4], "ids") {
		n, err = o.parseIDs(args[4:])
	}
	if err == nil && 4+n != len(args) {
		err = ErrSyntax
	}
	if err != nil {
		return nil, err
	}
	return o.ids, checkIDs(o.ids)
}

func runXQTouch(c *Call, ids [][]byte) error {
	_, q, err := groupOfOwner(c)
	if err != nil {
		return err
	}
	eachOwned(c, q, ids, func(p groups.Pending) int64 {
		p.Time = c.Now
		q.Put(p)
		return 1
	})
	return nil
}

// groupOfOwner looks up the key and the group that the first two arguments name.
func groupOfOwner(c *Call) (*keyspace.Key, *queueGroup, error) {
	k, s, err := c.streamToChange(c.Args[1])
	if err != nil {
		return nil, nil, err
	}
	g := c.groupToChange(s, c.Args[2])
	if g == nil {
		return nil, nil, noSuchKeyOrGroup(c.Args[1], c.Args[2])
	}
	return k, newQueueGroup(s, g, c.Args[1], c.Args[2]), nil
}

// ownsNone implements Command.Quiet for XQ.TOUCH and XQ.NACK. It reports whether the consumer owns none of the entries.
func ownsNone(c *Call, ids [][]byte) bool {
	_, g, known := c.quietGroup(c.Args[1], c.Args[2])
	if g == nil {
		return known
	}
	for _, id := range ids {
		if _, ok := owned(g, c.Args[3], id); ok {
			return false
		}
	}
	return true
}
