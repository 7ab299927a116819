package collections

import "encoding/binary"

// Set sets the score of a member, and reports whether the member is new. The score must not be NaN.
func (s *SortedSet) Set(member []byte, score float64) (added bool) {
	at := s.Find(member)
	s.SetAt(at, member, score)
	return !at.found
}

// Position is the result of a search for a member. It is valid for the sorted set and its clones until they are modified.
type Position struct {
	bits  uint64
	index int
	found bool
}

// Score returns the score of the member, if it was found.
func (p Position) Score() (score float64, ok bool) {
	if !p.found {
		return 0, false
	}
	return scoreOf(p.bits), true
}

// Find searches for a member.
func (s *SortedSet) Find(member []byte) Position {
	bits, i, found := s.search(member)
	return Position{bits, i, found}
}

// SetAt is like Set, but reuses the result of Find for that member.
func (s *SortedSet) SetAt(at Position, member []byte, score float64) {
	switch bits := scoreBits(score); {
	case at.found && at.bits == bits:
	case s.Large == nil:
		s.setSmall(member, bits, at.index, at.found)
	default:
		s.Large.setScore(member, bits, at.bits, at.index, at.found)
	}
}

func (s *SortedSet) setSmall(member []byte, bits uint64, i int, found bool) {
	var buffer [256]byte
	row := appendScored(buffer[:0], bits, member)
	if found {
		s.Bytes = packed(s.Bytes).cut(i, i+1)
	} else if !s.value().fits(i, row) { // if the member was not found, i is the number of members
		s.grow()
		i, _ = s.Large.second.search(hashed(member))
		s.Large.setScore(member, bits, 0, i, false)
		return
	}
	s.Bytes = packed(s.Bytes).insert(s.before(sortKey{bits, member}), row)
}

// setScore sets the score of a member in the tree by score and in the tree by member. i is the member's index, or insertion index, in
// the tree by member.
func (l *Large) setScore(member []byte, bits, old uint64, i int, found bool) {
	var buffer [256]byte
	row := appendMember(buffer[:0], member, bits)
	var to int
	if found {
		l.second.overwrite(i, row)
		var from int
		from, to = l.rows.searchBoth(sortKey{old, member}, sortKey{bits, member})
		l.rows.cut(from, from+1)
		if from < to {
			to--
		}
	} else {
		l.second.insert(i, row)
		to, _ = l.rows.search(sortKey{bits, member})
	}
	l.rows.insert(to, appendScored(row[:0], bits, member))
}

// Delete removes a member, and reports whether it existed.
func (s *SortedSet) Delete(member []byte) bool {
	old, i, found := s.search(member)
	switch {
	case !found:
		return false
	case s.Large == nil:
		s.Bytes = packed(s.Bytes).cut(i, i+1)
	default:
		s.Large.second.cut(i, i+1)
		at, _ := s.Large.rows.search(sortKey{old, member})
		s.Large.rows.cut(at, at+1)
	}
	return true
}

// Cut removes the members at the indexes [from, to).
func (s *SortedSet) Cut(from, to int) {
	if s.Large == nil {
		s.Bytes = packed(s.Bytes).cut(from, to)
		return
	}
	s.Large.cutMembers(from, to)
	s.Large.rows.cut(from, to)
}

// filterRatio is the threshold for bulk removal: if more than 1/filterRatio of the members are removed, one pass over all members is
// faster than a search for each.
const filterRatio = 16

// cutMembers removes the members with the ranks [from, to) from the tree by member. It leaves the tree by score unchanged.
func (l *Large) cutMembers(from, to int) {
	left := to - from
	switch {
	case left == l.rows.len():
		l.second.cut(0, left)
	case left > max(l.rows.len()/filterRatio, leafRows):
		first, last := sortKeyByScore(l.rows.at(from)), sortKeyByScore(l.rows.at(to-1))
		l.second.filter(func(row []byte) bool {
			end := len(row) - scoreBytes
			p := sortKey{binary.BigEndian.Uint64(row[end:]), row[:end]}
			return p.before(first) || last.before(p)
		})
	default:
		for row := range l.rows.from(from) {
			left--
			if left < 0 {
				break
			}
			i, _ := l.second.search(hashed(row[scoreBytes:]))
			l.second.cut(i, i+1)
		}
	}
}

func (s *SortedSet) grow() { s.Bytes, s.Large = nil, s.large() }

// large returns the members in the representation of a large sorted set.
func (s *SortedSet) large() *Large {
	if s.Large != nil {
		return s.Large
	}
	large := &Large{rows: newTree(sortKeyByScore), second: newTree(sortKeyOfMember)}
	var row []byte
	for scored := range packed(s.Bytes).from(0) {
		large.rows.insert(large.rows.len(), scored)
		p := sortKeyByScore(scored)
		row = appendMember(row[:0], p.rest, p.prefix)
		i, _ := large.second.search(hashed(p.rest))
		large.second.insert(i, row)
	}
	return large
}
