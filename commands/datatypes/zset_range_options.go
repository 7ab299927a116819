package datatypes

import (
	"iter"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/collections"
)

// rangeOrder specifies whether a range is bounded by index, score or name.
type rangeOrder uint8

const (
	byIndex rangeOrder = iota
	byScore
	byName
)

// sortedRange are the options of ZRANGE, its older forms and ZRANGESTORE.
type sortedRange struct {
	open       bool // the arguments may set order and reversed
	stores     bool // WITHSCORES is not allowed
	order      rangeOrder
	reversed   bool
	withScores bool
	offset     int64 // LIMIT offset within the range
	limit      int64 // negative means no limit
	find       findRange
}

// parse parses the two bounds of a range and the options after them.
func (r sortedRange) parse(args [][]byte) (sortedRange, error) {
	r.limit = -1
	err := r.parseWords(args[2:])
	if err != nil {
		return r, err
	}
	first, last := args[0], args[1]
	if r.reversed && r.order != byIndex {
		first, last = last, first
	}
	switch {
	case r.order == byIndex && r.limit != -1:
		return r, errLimitOfIndexes
	case r.order == byIndex:
		r.offset = 0
		r.find, err = rangeByIndex(first, last)
	case r.order == byScore:
		r.find, err = rangeByScore(first, last)
	case r.withScores:
		return r, errScoresOfNames
	default:
		r.find, err = rangeByName(first, last)
	}
	return r, err
}

func (r *sortedRange) parseWords(words [][]byte) (err error) {
	for i := 0; i < len(words); i++ {
		word := words[i]
		switch {
		case !r.stores && commands.EqualFold(word, "withscores"):
			r.withScores = true
		case i+2 < len(words) && commands.EqualFold(word, "limit"):
			if r.offset, err = commands.ParseInteger(words[i+1]); err != nil {
				return err
			}
			if r.limit, err = commands.ParseInteger(words[i+2]); err != nil {
				return err
			}
			i += 2
		case r.open && !r.reversed && commands.EqualFold(word, "rev"):
			r.reversed = true
		case r.open && r.order == byIndex && commands.EqualFold(word, "byscore"):
			r.order = byScore
		case r.open && r.order == byIndex && commands.EqualFold(word, "bylex"):
			r.order = byName
		default:
			return commands.ErrSyntax
		}
	}
	return nil
}

// of returns the number n of members in the range, and an iterator whose first n members are the range.
func (r *sortedRange) of(c *Call, z *collections.SortedSet) (n int, members iter.Seq2[[]byte, float64]) {
	from, to := r.find(c, z)
	if r.reversed && r.order == byIndex {
		from, to = z.Len()-to, z.Len()-from
	}
	if r.offset < 0 || r.offset >= int64(to-from) {
		return 0, z.From(0)
	}
	offset := int(r.offset)
	n = to - from - offset
	if r.limit >= 0 {
		n = int(min(int64(n), r.limit))
	}
	if r.reversed {
		return n, z.Back(to - 1 - offset)
	}
	return n, z.From(from + offset)
}
