package datatypes

import (
	"bytes"
	"sort"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/collections"
	"github.com/millrace-io/millrace/internal/state/feature"
)

// nameRange is a lexicographical range. Each bound is a name prefixed with "[" (inclusive) or "(" (exclusive), or "-" or "+" for the
// ends of the set.
type nameRange struct{ first, last []byte }

// rangeByName parses the bounds of a lexicographical range.
func rangeByName(first, last []byte) (findRange, error) {
	if !isNameBound(first) || !isNameBound(last) {
		return nil, errNameBound
	}
	return nameRange{first, last}.find, nil
}

func isNameBound(b []byte) bool {
	return len(b) > 0 && (b[0] == '(' || b[0] == '[' || len(b) == 1 && (b[0] == '-' || b[0] == '+'))
}

// find implements findRange. Below feature level 3, it assumes that all scores are equal.
func (r nameRange) find(c *Call, z *collections.SortedSet) (from, to int) {
	if !c.BelowLevel(feature.MixedLexRanges) && hasMixedScores(z) {
		from, to = r.findMixed(z)
		c.Cost += commands.StepsPerRow * (to - from)
		return from, to
	}
	from = countBefore(z, r.first, '(')
	return from, max(from, countBefore(z, r.last, '['))
}

// hasMixedScores reports whether the members have different scores, in which case they are not sorted by name.
func hasMixedScores(z *collections.SortedSet) bool {
	n := z.Len()
	if n == 0 {
		return false
	}
	_, lowest := z.At(0)
	_, highest := z.At(n - 1)
	return lowest != highest
}

// findMixed is like find for members with different scores, where Redis leaves the result unspecified. The result matches Redis if the
// names ascend with the scores, and never includes a member outside the range.
func (r nameRange) findMixed(z *collections.SortedSet) (from, to int) {
	from = sort.Search(z.Len(), func(i int) bool {
		name, _ := z.At(i)
		return isWithin(compareToEnd(name, r.first), r.first)
	})
	to = from
	for name := range z.From(from) {
		if !isWithin(compareToEnd(name, r.first), r.first) || !isWithin(-compareToEnd(name, r.last), r.last) {
			break
		}
		to++
	}
	return from, to
}

// compareToEnd compares a name with a bound of a range.
func compareToEnd(name, end []byte) int {
	switch end[0] {
	case '-':
		return 1
	case '+':
		return -1
	}
	return bytes.Compare(name, end[1:])
}

// isWithin reports whether a name satisfies the bound end. order is positive if the name lies on the inner side of the bound.
func isWithin(order int, end []byte) bool { return order > 0 || order == 0 && end[0] == '[' }

// countBefore returns the number of members before a bound, assuming that all scores are equal. A member equal to the bound is counted
// if the bound's prefix, '[' or '(', equals with.
func countBefore(z *collections.SortedSet, end []byte, with byte) int {
	switch end[0] {
	case '-':
		return 0
	case '+':
		return z.Len()
	}
	return z.CountBefore(end[1:], end[0] == with)
}
