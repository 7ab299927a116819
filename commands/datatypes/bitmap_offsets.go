package datatypes

import (
	"fmt"
	"math"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/resp/wire"
)

// BITRANGEINTARRAY key start end [BYTE | BIT] [LIMIT count] [ZEROS]: the offsets of the bits in a range that are 1, or 0 with ZEROS.
// https://redis.io/docs/latest/commands/bitrangeintarray/
var bitRangeIntArray = commands.Parsed(Command{
	Name: "bitrangeintarray", Syntax: "BITRANGEINTARRAY key start end [BYTE | BIT] [LIMIT count] [ZEROS]",
	Summary: "Returns the offsets of the set or clear bits in a range of a string.",
	Since:   "8.12.0", Group: "bitmap", Complexity: "O(N+M) for N bytes in the range and M offsets in the reply.",
	Differences: "Fails if the reply would exceed 10,000,000 offsets. Page with LIMIT.",
	Arguments: []Argument{
		commands.KeyArgument, {Name: "start", Type: "integer"}, {Name: "end", Type: "integer"},
		{Name: "unit", Type: "oneof", Optional: true, Args: bitUnitArgument.Args},
		{Name: "count", Type: "integer", Token: "LIMIT", Optional: true}, {Name: "zeros", Type: "pure-token", Token: "ZEROS", Optional: true},
	},
	Arity: -4, Flags: ReadOnly, Categories: CatRead | CatBitmap | CatSlow,
	Keys:  commands.OneKey(1, "RO", "access"),
	Level: 3, Class: Read,
}, parseBitListing, listBits, nil)

// maxOffsets limits the reply, which can be a hundred times larger than the string. In a transaction or a script, the whole reply is
// built in memory on every replica and on every replay.
const maxOffsets = 10_000_000

var errManyOffsets = fmt.Errorf("ERR the reply would have more than %d offsets: use LIMIT", maxOffsets)

// bitListing selects the bits to list.
type bitListing struct {
	bitSearch
	limit int64
}

func parseBitListing(args [][]byte) (l bitListing, err error) {
	l.bit, l.limit = 1, math.MaxInt64
	if l.bitRange, err = parseBitRange(args[2:4]); err != nil {
		return l, err
	}
	for rest := args[4:]; len(rest) > 0; rest = rest[1:] {
		switch {
		case commands.EqualFold(rest[0], "bit"), commands.EqualFold(rest[0], "byte"):
			l.inBits = commands.EqualFold(rest[0], "bit")
		case commands.EqualFold(rest[0], "zeros"):
			l.bit = 0
		case commands.EqualFold(rest[0], "limit") && len(rest) > 1:
			rest = rest[1:]
			if l.limit, err = commands.ParseInteger(rest[0]); err != nil {
				return l, err
			}
			if l.limit < 0 {
				return l, errNegativeCount
			}
		default:
			return l, commands.ErrSyntax
		}
	}
	return l, nil
}

func listBits(c *Call, l bitListing) error {
	text, from, to, err := scanBits(c, l.bitRange)
	if err != nil {
		return err
	}
	if l.limit == 0 || isReversed(l.start, l.end) {
		to = from
	}
	n, err := l.count(c, text, from, to)
	if err != nil {
		return err
	}
	c.Out = wire.AppendArray(c.Out, int(n))
	if c.SendsParts() {
		c.ReleaseDB()
	}
	for ; n > 0 && c.SendPart(); n-- {
		at := findBit(text, from, to, l.bit)
		c.Out, from = wire.AppendInt(c.Out, at), at+1
	}
	return nil
}

// count returns the number of offsets in the reply. If the range is in bytes, the byte that reaches the limit is listed in full, so
// that the client can resume at the next byte.
func (l *bitListing) count(c *Call, text []byte, from, to int64) (n int64, err error) {
	for from < to {
		at := findBit(text, from, to, l.bit)
		if at < 0 {
			break
		}
		n, from = n+1, at+1
		c.Cost += commands.StepsPerRow
		switch {
		case n > maxOffsets:
			return 0, errManyOffsets
		case n > commands.MaxWalk && c.HoldsPartition():
			return 0, commands.ErrLong
		case n == l.limit && l.inBits:
			return n, nil
		case n == l.limit:
			to = (at/8 + 1) * 8
		}
	}
	return n, nil
}
