package collections

import (
	"encoding/binary"
	"iter"
	"math"
)

// SortedSet is a set whose members have scores. Members are ordered by score, then by name.
type SortedSet Value

func (s *SortedSet) value() *Value { return (*Value)(s) }

// scoreBytes is the length of a score in a row.
const scoreBytes = 8

// scoreBits maps a score to an integer with the same order. -0 is treated as 0.
func scoreBits(score float64) uint64 {
	bits := math.Float64bits(score + 0)
	if bits>>63 != 0 {
		return ^bits
	}
	return bits | 1<<63
}

func scoreOf(bits uint64) float64 {
	if bits>>63 != 0 {
		return math.Float64frombits(bits &^ (1 << 63))
	}
	return math.Float64frombits(^bits)
}

func sortKeyByScore(row []byte) sortKey {
	return sortKey{binary.BigEndian.Uint64(row), row[scoreBytes:]}
}

func sortKeyOfMember(row []byte) sortKey { return hashed(row[:len(row)-scoreBytes]) }

func appendScored(b []byte, score uint64, member []byte) []byte {
	return append(binary.BigEndian.AppendUint64(b, score), member...)
}

func appendMember(b, member []byte, score uint64) []byte {
	return binary.BigEndian.AppendUint64(append(b, member...), score)
}

// Len returns the number of members.
func (s *SortedSet) Len() int { return s.value().len() }

// search returns the score of a member, and its index if the set is small.
func (s *SortedSet) search(member []byte) (score uint64, i int, found bool) {
	if s.Large != nil {
		i, row, found := s.Large.second.find(hashed(member))
		if found {
			score = binary.BigEndian.Uint64(row[len(row)-scoreBytes:])
		}
		return score, i, found
	}
	for rest := packed(s.Bytes); len(rest) > 0; i++ {
		var row []byte
		row, rest = rest.next()
		if string(row[scoreBytes:]) == string(member) {
			return binary.BigEndian.Uint64(row), i, true
		}
	}
	return 0, i, false
}

// Score returns the score of a member.
func (s *SortedSet) Score(member []byte) (score float64, ok bool) {
	return s.Find(member).Score()
}

// Has reports whether member is in the set.
func (s *SortedSet) Has(member []byte) bool {
	_, _, ok := s.search(member)
	return ok
}

// Rank returns how many members come before this one.
func (s *SortedSet) Rank(member []byte) (i int, ok bool) {
	bits, i, ok := s.search(member)
	if ok && s.Large != nil {
		i, _ = s.Large.rows.search(sortKey{bits, member})
	}
	return i, ok
}

// before returns how many members come before p.
func (s *SortedSet) before(p sortKey) (i int) {
	if s.Large != nil {
		i, _ = s.Large.rows.search(p)
		return i
	}
	for rest := packed(s.Bytes); len(rest) > 0; i++ {
		var row []byte
		row, rest = rest.next()
		if !sortKeyByScore(row).before(p) {
			break
		}
	}
	return i
}

// CountBelow returns the number of members with a lower score, including those with the same score if equal is true.
func (s *SortedSet) CountBelow(score float64, equal bool) int {
	bits := scoreBits(score)
	if !equal {
		return s.before(sortKey{bits, nil})
	}
	if bits == math.MaxUint64 { // no valid score has these bits
		return s.Len()
	}
	return s.before(sortKey{bits + 1, nil})
}

// CountBefore returns the number of members that sort before name, including name itself if equal is true. All scores must be the
// same.
func (s *SortedSet) CountBefore(name []byte, equal bool) int {
	if s.Len() == 0 {
		return 0
	}
	p := sortKey{binary.BigEndian.Uint64(s.value().at(0)), name}
	if equal {
		p.rest = append(append(make([]byte, 0, len(name)+1), name...), 0) // the immediate successor of name
	}
	return s.before(p)
}

// At returns member i, which must exist.
func (s *SortedSet) At(i int) (member []byte, score float64) {
	p := sortKeyByScore(s.value().at(i))
	return p.rest, scoreOf(p.prefix)
}

// From iterates over the members, starting at index i.
func (s *SortedSet) From(i int) iter.Seq2[[]byte, float64] { return scored(s.value().from(i)) }

// Back iterates backwards over the members, starting at index i.
func (s *SortedSet) Back(i int) iter.Seq2[[]byte, float64] { return scored(s.value().back(i)) }

func scored(rows iter.Seq[[]byte]) iter.Seq2[[]byte, float64] {
	return func(yield func([]byte, float64) bool) {
		for row := range rows {
			if p := sortKeyByScore(row); !yield(p.rest, scoreOf(p.prefix)) {
				return
			}
		}
	}
}
