//lint:file-ignore ST1005 These error strings must match Redis, because clients compare them.

package commands

import (
	"encoding/binary"
	"errors"
	"iter"
	"math"
	"math/bits"

	"github.com/zeebo/xxh3"
)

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
	more := len(args) == 4 && EqualFold(args[3], with)
	switch {
	case err != nil:
		return randomChoice{}, err
	case len(args) > 3 && !more:
		return randomChoice{}, ErrSyntax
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
	case c.HoldsPartition() && n > MaxWalk:
		return 0, nil, ErrLong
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

// Draw returns a random number. For a command that is applied from the log, the number is derived from the log position, so it is the
// same on every replica. Reads use a node-local sequence.
func (c *Call) Draw() uint64 {
	var seed [32]byte
	binary.LittleEndian.PutUint64(seed[:], uint64(c.Now))
	if c.Applying {
		v := c.State.Version()
		binary.LittleEndian.PutUint64(seed[8:], v.Index)
		binary.LittleEndian.PutUint64(seed[16:], uint64(v.Ordinal)+1+c.drawn<<32)
		binary.LittleEndian.PutUint64(seed[24:], c.rolls)
		c.rolls++
	} else {
		binary.LittleEndian.PutUint64(seed[8:], c.draws.Add(1))
	}
	return xxh3.Hash(seed[:])
}
