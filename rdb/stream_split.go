package rdb

import "iter"

// Measure returns what FileKey.Measure returns, for a stream from FileKey.Stream or Split.
func (s *Stream) Measure() Measure { return s.measure }

// EntriesSize returns an upper bound on the size of the entries, whether they are stored, decompressed or decoded.
func (s *Stream) EntriesSize() (size int64) {
	for _, n := range s.nodes {
		size += n.size()
	}
	return size
}

func (n node) size() int64 {
	const header = 1 + 16 + 1 + 9 + 9 // the first ID, and the encoding and lengths of the listpack
	return header + max(int64(len(n.pack.stored)), int64(n.pack.size), n.live.Bytes)
}

// Split divides the entries into consecutive streams without groups, which alias s. The EntriesSize of a piece exceeds limit only if
// the piece is a single listpack.
func (s *Stream) Split(limit int64) iter.Seq[*Stream] {
	return func(yield func(*Stream) bool) {
		for rest := s.nodes; len(rest) > 0; {
			count, size := 1, rest[0].size()
			for count < len(rest) && size+rest[count].size() <= limit {
				size += rest[count].size()
				count++
			}
			if !yield(s.piece(rest[:count])) {
				return
			}
			rest = rest[count:]
		}
	}
}

func (s *Stream) piece(nodes []node) *Stream {
	p := &Stream{LastID: s.LastID, nodes: nodes}
	for _, n := range nodes {
		p.measure.merge(n.live)
	}
	p.Length = uint64(p.measure.Elements)
	p.EntriesAdded = p.Length
	if s.corrected {
		p.correct() // most pieces have none of the stream's flaws
	}
	return p
}

// AppendEntriesPayload appends to b, which must be empty, the payload of a stream with the entries of s and no groups. It copies the
// listpacks without decoding them, and returns false if Parse would reject them: see FileKey.Stream.
func (s *Stream) AppendEntriesPayload(b []byte) (payload []byte, ok bool) {
	if s.corrected {
		return b, false
	}
	b = appendLength(append(b, typeStream1), uint64(len(s.nodes)))
	for _, n := range s.nodes {
		b = appendRawID(appendLength(b, 16), n.first)
		b = n.pack.appendStored(b)
	}
	b = appendID(appendLength(b, s.Length), s.LastID)
	return Seal(appendLength(b, 0)), true
}
