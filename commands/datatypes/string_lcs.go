package datatypes

import (
	"errors"
	"slices"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/resp/wire"
)

// LCS key1 key2 [LEN] [IDX] [MINMATCHLEN n] [WITHMATCHLEN]: the longest common subsequence of two strings, its length, or the
// positions of its matches.
// https://redis.io/docs/latest/commands/lcs/
var lcs = Command{
	Name: "lcs", Syntax: "LCS key1 key2 [LEN] [IDX] [MINMATCHLEN min-match-len] [WITHMATCHLEN]",
	Summary: "Finds the longest common substring.",
	Since:   "7.0.0", Group: "string", Complexity: "O(N*M) where N and M are the lengths of s1 and s2, respectively",
	Arguments: []Argument{
		{Name: "key1", Type: "key", KeySpec: 1}, {Name: "key2", Type: "key", KeySpec: 1},
		{Name: "len", Type: "pure-token", Token: "LEN", Optional: true}, {Name: "idx", Type: "pure-token", Token: "IDX", Optional: true},
		{Name: "min-match-len", Type: "integer", Token: "MINMATCHLEN", Optional: true},
		{Name: "withmatchlen", Type: "pure-token", Token: "WITHMATCHLEN", Optional: true},
	},
	Arity: -3, Flags: ReadOnly, Categories: CatRead | CatString | CatSlow,
	Keys:  []KeySpec{{Flags: []string{"RO", "access"}, Begin: 1, Last: 1, Step: 1}},
	Class: Read,
	Run:   runLCS,
}

// maxComparison limits how many byte pairs LCS compares while it holds the partition lock (about 2 ms).
const maxComparison = 1 << 20

type lcsOptions struct {
	length, indexes, lengths bool
	shortest                 int64 // minimum length of a reported match
}

func parseLCS(args [][]byte) (o lcsOptions, err error) {
	for rest := args[3:]; len(rest) > 0; rest = rest[1:] {
		switch {
		case commands.EqualFold(rest[0], "idx"):
			o.indexes = true
		case commands.EqualFold(rest[0], "len"):
			o.length = true
		case commands.EqualFold(rest[0], "withmatchlen"):
			o.lengths = true
		case commands.EqualFold(rest[0], "minmatchlen") && len(rest) > 1:
			if o.shortest, err = commands.ParseInteger(rest[1]); err != nil {
				return o, err
			}
			rest = rest[1:]
		default:
			return o, commands.ErrSyntax
		}
	}
	if o.length && o.indexes {
		return o, errLCSOptions
	}
	return o, nil
}

func runLCS(c *Call) error {
	a, errA := readText(c, c.Args[1])
	b, errB := readText(c, c.Args[2])
	for _, err := range []error{errA, errB} {
		if errors.Is(err, keyspace.ErrWrongType) {
			return errLCSKind
		}
		if err != nil {
			return err
		}
	}
	o, err := parseLCS(c.Args)
	if err != nil {
		return err
	}
	pairs := (len(a) + 1) * (len(b) + 1)
	switch {
	case pairs > maxString/4: // Redis allocates a table with 4 bytes per pair
		return errLCSMemory
	case c.HoldsPartition() && pairs > maxComparison:
		return commands.ErrLong
	}
	c.Cost += pairs
	length, matches := longestCommon(a, b)
	switch {
	case o.length:
		c.Out = wire.AppendInt(c.Out, int64(length))
	case o.indexes:
		appendMatches(c, length, matches, o)
	default:
		c.Out = wire.AppendBulkHeader(c.Out, length)
		for _, m := range slices.Backward(matches) {
			c.Out = append(c.Out, a[m.a:m.a+m.n]...)
		}
		c.Out = append(c.Out, "\r\n"...)
	}
	return nil
}

func appendMatches(c *Call, length int, matches []commonPart, o lcsOptions) {
	matches = slices.DeleteFunc(matches, func(m commonPart) bool { return int64(m.n) < o.shortest })
	c.Out = wire.AppendMap(c.Out, c.Proto, 2)
	c.Out = wire.AppendArray(wire.AppendBulkString(c.Out, "matches"), len(matches))
	for _, m := range matches {
		if o.lengths {
			c.Out = wire.AppendArray(c.Out, 3)
		} else {
			c.Out = wire.AppendArray(c.Out, 2)
		}
		for _, start := range []int{m.a, m.b} {
			c.Out = wire.AppendArray(c.Out, 2)
			c.Out = wire.AppendInt(c.Out, int64(start))
			c.Out = wire.AppendInt(c.Out, int64(start+m.n-1))
		}
		if o.lengths {
			c.Out = wire.AppendInt(c.Out, int64(m.n))
		}
	}
	c.Out = wire.AppendInt(wire.AppendBulkString(c.Out, "len"), int64(length))
}

// commonPart is a match of n bytes, at offsets a and b of the two strings.
type commonPart struct{ a, b, n int }

// longestCommon returns the length of the longest common subsequence of two strings, and its matches from last to first. It breaks
// ties as Redis does.
func longestCommon(a, b []byte) (length int, parts []commonPart) {
	// lengths[j] is the LCS length of the current prefix of a and b[:j]. shorter has one bit per pair of positions, which is set if
	// backtracking steps back in a rather than in b.
	lengths := make([]uint32, len(b)+1)
	shorter := make([]byte, (len(a)*len(b)+7)/8)
	for i, x := range a {
		before := uint32(0) // lengths[j] from the previous row
		for j, y := range b {
			above := lengths[j+1]
			switch {
			case x == y:
				lengths[j+1] = before + 1
			case above > lengths[j]:
				shorter[(i*len(b)+j)/8] |= 1 << ((i*len(b) + j) % 8)
			default:
				lengths[j+1] = lengths[j]
			}
			before = above
		}
	}
	for i, j := len(a), len(b); i > 0 && j > 0; {
		n := 0
		for n < min(i, j) && a[i-1-n] == b[j-1-n] {
			n++
		}
		i, j = i-n, j-n
		switch at := (i-1)*len(b) + j - 1; {
		case n > 0:
			parts = append(parts, commonPart{i, j, n})
		case shorter[at/8]>>(at%8)&1 == 1:
			i--
		default:
			j--
		}
	}
	return int(lengths[len(b)]), parts
}
