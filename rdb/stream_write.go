package rdb

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"iter"
	"slices"

	"github.com/millrace-io/millrace/streams"
)

// Entries iterates over the entries of a stream in order, each with alternating names and values.
type Entries = iter.Seq2[streams.ID, [][]byte]

// streamType returns the type that streams have in a file of this version.
func (v Version) streamType() byte {
	switch {
	case v >= For88:
		return typeStream5
	case v >= For86:
		return typeStream4
	case v >= For72:
		return typeStream3
	case v >= For70:
		return typeStream2
	}
	return typeStream1
}

// Stream writes a stream key. It iterates over entries twice, so that only one node is in memory at a time. s supplies everything
// else, as far as the file's version supports it: Released is omitted before For88, and if IDMPDuration is 0. The IDs of each producer
// must be contiguous in s.Remembered.
func (f *FileWriter) Stream(database int, name []byte, deadline int64, s *Stream, entries Entries) error {
	kind := f.version.streamType()
	if s.IDMPDuration == 0 {
		kind = min(kind, typeStream3) // the later types must store the settings for idempotent producers
	}
	f.beginKey(database, name, deadline, kind)
	f.streamValue(kind, s, entries)
	return f.err
}

// streamValue writes the value of a stream of that type.
func (f *FileWriter) streamValue(kind byte, s *Stream, entries Entries) {
	length, first := f.nodes(entries)
	b := appendID(appendLength(nil, length), s.LastID)
	if kind >= typeStream2 {
		b = appendLength(appendID(appendID(b, first), s.MaxDeletedID), s.EntriesAdded)
	}
	f.write(s.appendGroups(b, kind))
}

// appendCorrected appends the value of a stream that Stream.correct has repaired, re-encoded as the given type.
func (s *Stream) appendCorrected(b []byte, kind byte) []byte {
	out := bytes.NewBuffer(b)
	f := FileWriter{to: bufio.NewWriter(out)}
	f.streamValue(kind, s, func(yield func(streams.ID, [][]byte) bool) {
		more := true
		s.EachEntry(func(e Entry) { more = more && yield(e.ID, e.Fields) })
	})
	_ = f.to.Flush() // a bytes.Buffer returns no error
	return out.Bytes()
}

// GroupsPayload returns the payload of an empty stream with the groups and producers of s. The entries of s can then be added with
// XADD.
func (s *Stream) GroupsPayload() []byte {
	kind := byte(typeStream3)
	if s.IDMPDuration > 0 {
		kind = typeStream5
	}
	const zeros = 9 // one zero each for the node count, length and entries added, and two for each of three IDs
	return Seal(s.appendGroups(append([]byte{kind}, make([]byte, zeros)...), kind))
}

// appendGroups appends the groups, followed by the producers.
func (s *Stream) appendGroups(b []byte, kind byte) []byte {
	b = appendLength(b, uint64(len(s.Groups)))
	for i := range s.Groups {
		b = s.Groups[i].append(b, kind)
	}
	if kind >= typeStream4 {
		b = s.appendProducers(b)
	}
	return b
}

// nodes writes the number of nodes, followed by the nodes.
func (f *FileWriter) nodes(entries Entries) (length uint64, first streams.ID) {
	var fill nodeFill
	var nodes uint64
	for id, fields := range entries {
		length++
		if length == 1 {
			first = id
		}
		if fill.add(fields) {
			nodes++
		}
	}
	b := appendLength(nil, nodes)
	node := nodeWriter{file: f}
	fill = nodeFill{}
	for id, fields := range entries {
		if fill.add(fields) {
			b = node.appendNode(b)
			f.write(b)
			if f.err != nil {
				break
			}
			b = b[:0]
		}
		node.add(id, fields)
	}
	f.write(node.appendNode(b))
	return length, first
}

func (g *Group) append(b []byte, kind byte) []byte {
	b = appendID(AppendText(b, g.Name), g.LastID)
	if kind >= typeStream2 {
		b = appendLength(b, uint64(g.Read)) // -1 is written as an unsigned length, as in Redis
	}
	if kind < typeStream5 {
		return g.appendConsumers(appendPending(b, g.Pending), kind)
	}
	all := slices.Concat(g.Pending, g.Released)
	slices.SortFunc(all, func(a, b Pending) int { return a.ID.Compare(b.ID) })
	b = appendLength(g.appendConsumers(appendPending(b, all), kind), uint64(len(g.Released)))
	for _, p := range g.Released {
		b = appendRawID(b, p.ID)
	}
	return b
}

func appendPending(b []byte, all []Pending) []byte {
	b = appendLength(b, uint64(len(all)))
	for _, p := range all {
		b = binary.LittleEndian.AppendUint64(appendRawID(b, p.ID), uint64(p.Time))
		b = appendLength(b, uint64(p.Count))
	}
	return b
}

func (g *Group) appendConsumers(b []byte, kind byte) []byte {
	owned := make([][]streams.ID, len(g.Consumers))
	for _, p := range g.Pending {
		owned[p.Consumer] = append(owned[p.Consumer], p.ID)
	}
	b = appendLength(b, uint64(len(g.Consumers)))
	for i, c := range g.Consumers {
		b = binary.LittleEndian.AppendUint64(AppendText(b, c.Name), uint64(c.Seen))
		if kind >= typeStream3 {
			b = binary.LittleEndian.AppendUint64(b, uint64(c.Active))
		}
		b = appendLength(b, uint64(len(owned[i])))
		for _, id := range owned[i] {
			b = appendRawID(b, id)
		}
	}
	return b
}

// appendProducers appends the idempotent producer state. It ends with two counters: IDs ever added, written as the current number of
// IDs, and duplicate calls, written as 0.
func (s *Stream) appendProducers(b []byte) []byte {
	var producers [][]Remembered
	for i, r := range s.Remembered {
		if i == 0 || !bytes.Equal(r.Producer, s.Remembered[i-1].Producer) {
			producers = append(producers, nil)
		}
		producers[len(producers)-1] = append(producers[len(producers)-1], r)
	}
	b = appendLength(appendLength(appendLength(b, s.IDMPDuration), s.IDMPMaxSize), uint64(len(producers)))
	for _, own := range producers {
		b = appendLength(AppendText(b, own[0].Producer), uint64(len(own)))
		for _, r := range own {
			b = appendID(AppendText(b, r.ID), r.Entry)
		}
	}
	return appendLength(appendLength(b, uint64(len(s.Remembered))), 0)
}

func appendID(b []byte, id streams.ID) []byte { return appendLength(appendLength(b, id.Ms), id.Seq) }

func appendRawID(b []byte, id streams.ID) []byte {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(b, id.Ms), id.Seq)
}
