package datatypes

import (
	"errors"
	"iter"
	"math"
	"math/bits"

	"github.com/millrace-io/millrace/commands"
)

var errNoNegative = errors.New("ERR value is out of range, value must between -9223372036854775807 and 9223372036854775807")

// maxRandom limits the number of random elements in a reply that cannot be streamed. A client may ask for more elements than the
// collection holds.
const maxRandom = 1 << 20

var errOutOfRange = errors.New("ERR value is out of range")

// randomChoice specifies how many random elements to return; see randomRanks.
type randomChoice struct {
	count      int
	withValues bool // also return values or scores
}

// parseRandom parses the arguments after the key of HRANDFIELD and similar commands: [count [with]]. with is the keyword that also
// requests values or scores.
func parseRandom(args [][]byte, with string) (randomChoice, error) {
	if len(args) == 2 {
		return randomChoice{count: 1}, nil
	}
	n, err := parseNegatable(args[2])
	more := len(args) == 4 && commands.EqualFold(args[3], with)
	switch {
	case err != nil:
		return randomChoice{}, err
	case len(args) > 3 && !more:
		return randomChoice{}, commands.ErrSyntax
	case more && (n < -math.MaxInt64/2 || n > math.MaxInt64/2):
		return randomChoice{}, errOutOfRange
	}
	return randomChoice{int(n), more}, nil
}

// randomRanks picks random indexes into a collection of size elements, and returns their number and the indexes. A positive count picks
// distinct indexes in ascending order. A negative count picks -count indexes, which may repeat.
func randomRanks(c *Call, count, size int) (n int, ranks iter.Seq[int], err error) {
	switch {
	case size == 0:
		count = 0
	case count > size:
		count = size
	}
	n = max(count, -count)
	switch {
	case c.HoldsPartition() && n > commands.MaxWalk:
		return 0, nil, commands.ErrLong
	case count > 1:
		return n, choose(c, n, size), nil
	case !c.SendsParts() && n > maxRandom:
		return 0, nil, errOutOfRange
	}
	return n, func(yield func(int) bool) {
		for left := n; left > 0 && yield(int(c.Draw()%uint64(size))); {
			left--
		}
	}, nil
}

// choose returns n distinct, uniformly distributed random numbers below size, in ascending order.
func choose(c *Call, n, size int) iter.Seq[int] {
	chosen := make([]uint64, (size+63)/64)
	for last := size - n; last < size; last++ {
		// If i is already chosen, use last, which cannot have been chosen yet (Floyd's algorithm).
		i := int(c.Draw() % uint64(last+1))
		if chosen[i/64]>>(i%64)&1 != 0 {
			i = last
		}
		chosen[i/64] |= 1 << (i % 64)
	}
	return func(yield func(int) bool) {
		for i, word := range chosen {
			for ; word != 0; word &= word - 1 {
				if !yield(i*64 + bits.TrailingZeros64(word)) {
					return
				}
			}
		}
	}
}

// parseNegatable is like ParseInteger, but rejects math.MinInt64, which cannot be negated.
func parseNegatable(b []byte) (int64, error) {
	n, err := commands.ParseInteger(b)
	if n == math.MinInt64 {
		return 0, errNoNegative
	}
	return n, err
}
