//lint:file-ignore ST1005 These error strings must match Redis, because clients compare them.

package datatypes

import (
	"bytes"
	"errors"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/resp/wire"
)

// LLEN key: the number of elements in a list; 0 for a missing key.
// https://redis.io/docs/latest/commands/llen/
var llen = Command{
	Name: "llen", Syntax: "LLEN key",
	Summary: "Returns the length of a list.",
	Since:   "1.0.0", Group: "list", Complexity: "O(1)",
	Arguments: []Argument{commands.KeyArgument},
	Arity:     2, Flags: ReadOnly | Fast, Categories: CatRead | CatList | CatFast,
	Keys:  commands.OneKey(1, "RO"),
	Class: Read,
	Run: func(c *Call) error {
		l, err := readAs(c, c.Args[1], (*keyspace.Key).List)
		if err != nil {
			return err
		}
		c.Out = wire.AppendInt(c.Out, int64(l.Len()))
		return nil
	},
}

// LINDEX key index: one element of a list. A negative index counts from the end.
// https://redis.io/docs/latest/commands/lindex/
var lindex = Command{
	Name: "lindex", Syntax: "LINDEX key index",
	Summary: "Returns an element from a list by its index.",
	Since:   "1.0.0", Group: "list",
	Complexity: "O(N) where N is the number of elements to traverse to get to the element at index. This makes asking for the first or the last element of the list O(1).",
	Arguments:  []Argument{commands.KeyArgument, {Name: "index", Type: "integer"}},
	Arity:      3, Flags: ReadOnly, Categories: CatRead | CatList | CatSlow,
	Keys:  commands.OneKey(1, "RO", "access"),
	Class: Read,
	Run: func(c *Call) error {
		l, err := readAs(c, c.Args[1], (*keyspace.Key).List)
		if err != nil {
			return err
		}
		if l.Len() == 0 {
			c.Out = wire.AppendNull(c.Out, c.Proto) // even if the index is invalid
			return nil
		}
		i, found, err := indexAmong(c.Args[2], l.Len())
		if err != nil {
			return err
		}
		var element []byte
		if found {
			element = l.At(i)
		}
		return c.SendText(found, element)
	},
}

// indexAmong parses an index into a list of n elements. A negative index counts from the end.
func indexAmong(index []byte, n int) (i int, found bool, err error) {
	at, err := commands.ParseInteger(index)
	if at < 0 {
		at += int64(n)
	}
	return int(at), err == nil && at >= 0 && at < int64(n), err
}

// LRANGE key start stop: a range of elements by their index. A negative index counts from the end.
// https://redis.io/docs/latest/commands/lrange/
var lrange = Command{
	Name: "lrange", Syntax: "LRANGE key start stop",
	Summary: "Returns a range of elements from a list.",
	Since:   "1.0.0", Group: "list",
	Complexity: "O(log(S)+N) where S is the start offset and N is the number of elements in the specified range.",
	Arguments:  []Argument{commands.KeyArgument, {Name: "start", Type: "integer"}, {Name: "stop", Type: "integer"}},
	Arity:      4, Flags: ReadOnly, Categories: CatRead | CatList | CatSlow,
	Keys:  commands.OneKey(1, "RO", "access"),
	Class: Read,
	Check: checkIndexRange,
	Run: func(c *Call) error {
		if err := checkIndexRange(c.Args); err != nil {
			return err
		}
		l, err := readAs(c, c.Args[1], (*keyspace.Key).List)
		if err != nil {
			return err
		}
		from, to, _ := indexRange(c.Args[2], c.Args[3], l.Len())
		return appendValues(c, to-from, l.From(from))
	},
}

func checkIndexRange(args [][]byte) error {
	_, _, err := indexRange(args[2], args[3], 0)
	return err
}

var (
	errPositionRank  = errors.New("ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... or use negative to start from the end of the list")
	errPositionCount = errors.New("ERR COUNT can't be negative")
	errPositionLen   = errors.New("ERR MAXLEN can't be negative")
)

// LPOS key element [RANK rank] [COUNT num-matches] [MAXLEN len]: the index of the first match for an element. With COUNT it returns
// an array of indexes.
// https://redis.io/docs/latest/commands/lpos/
var lpos = commands.Parsed(Command{
	Name: "lpos", Syntax: "LPOS key element [RANK rank] [COUNT num-matches] [MAXLEN len]",
	Summary: "Returns the index of matching elements in a list.",
	Since:   "6.0.6", Group: "list",
	Complexity: "O(N) where N is the number of elements in the list, for the average case. When searching for elements near the head or the tail of the list, or when the MAXLEN option is provided, the command may run in constant time.",
	Arguments: []Argument{
		commands.KeyArgument,
		{Name: "element", Type: "string"},
		{Name: "rank", Type: "integer", Token: "RANK", Optional: true},
		{Name: "num-matches", Type: "integer", Token: "COUNT", Optional: true},
		{Name: "len", Type: "integer", Token: "MAXLEN", Optional: true},
	},
	Arity: -3, Flags: ReadOnly, Categories: CatRead | CatList | CatSlow,
	Keys:  commands.OneKey(1, "RO", "access"),
	Class: Read,
}, parsePositions, runLPos, nil)

func runLPos(c *Call, o positionOptions) error {
	found, err := positions(c, o)
	switch {
	case err != nil:
		return err
	case o.many:
		c.Out = wire.AppendArray(c.Out, len(found))
		for _, i := range found {
			if !c.SendPart() {
				break
			}
			c.Out = wire.AppendInt(c.Out, i)
		}
	case len(found) == 0:
		c.Out = wire.AppendNull(c.Out, c.Proto)
	default:
		c.Out = wire.AppendInt(c.Out, found[0])
	}
	return nil
}

// positionOptions are the options of LPOS.
type positionOptions struct {
	rank   int64 // which match to start at; negative to search from the end
	count  int64 // how many matches to return, 0 for all
	many   bool  // COUNT was given
	maxLen int64 // how many elements to compare, 0 for all
}

func parsePositions(args [][]byte) (o positionOptions, err error) {
	o.rank, o.count = 1, 1
	for i := 3; i < len(args) && err == nil; i += 2 {
		switch {
		case i+1 == len(args):
			err = commands.ErrSyntax
		case commands.EqualFold(args[i], "rank"):
			o.rank, err = parseNegatable(args[i+1])
			if o.rank == 0 && err == nil {
				err = errPositionRank
			}
		case commands.EqualFold(args[i], "count"):
			o.many = true
			o.count, err = parseNotNegative(args[i+1], errPositionCount)
		case commands.EqualFold(args[i], "maxlen"):
			o.maxLen, err = parseNotNegative(args[i+1], errPositionLen)
		default:
			err = commands.ErrSyntax
		}
	}
	return o, err
}

// parseNotNegative parses a non-negative integer. It returns the given error for any other input.
func parseNotNegative(b []byte, otherwise error) (int64, error) {
	n, ok := commands.ParseInt(b)
	if !ok || n < 0 {
		return 0, otherwise
	}
	return n, nil
}

// positions returns the indexes of the matches.
func positions(c *Call, o positionOptions) (found []int64, err error) {
	l, err := readAs(c, c.Args[1], (*keyspace.Key).List)
	if err != nil {
		return nil, err
	}
	skip, scanned := max(o.rank, -o.rank)-1, int64(0)
	for i, element := range elementsFrom(c, l, o.rank < 0) {
		scanned++
		if c.HoldsPartition() && scanned > commands.MaxWalk {
			return nil, commands.ErrLong
		}
		switch {
		case !bytes.Equal(element, c.Args[2]):
		case skip > 0:
			skip--
		default:
			found = append(found, int64(i))
		}
		if scanned == o.maxLen || o.count > 0 && int64(len(found)) == o.count {
			break
		}
	}
	return found, nil
}
