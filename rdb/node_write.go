package rdb

import (
	"encoding/binary"
	"slices"

	"github.com/millrace-io/millrace/streams"
)

// Size limits of a stream node, similar to Redis' defaults.
const (
	nodeEntries = 100
	nodeBytes   = 4096
)

// nodeFill determines the node boundaries of a stream.
type nodeFill struct{ entries, bytes int }

// add counts an entry, and reports whether it begins a node.
func (f *nodeFill) add(fields [][]byte) (begins bool) {
	if f.entries == nodeEntries || f.bytes >= nodeBytes {
		*f = nodeFill{}
	}
	f.entries++
	for _, field := range fields {
		f.bytes += len(field)
	}
	return f.entries == 1
}

// nodeWriter encodes the nodes of a stream, one at a time.
type nodeWriter struct {
	file     *FileWriter
	head     streams.ID // ID of the first entry, whose field names the other entries can share
	names    [][]byte
	entries  int64
	elements int
	pack     []byte
}

// add adds an entry. fields holds alternating names and values.
func (w *nodeWriter) add(id streams.ID, fields [][]byte) {
	if w.entries == 0 {
		w.head = id
		for i := 0; i < len(fields); i += 2 {
			w.names = append(w.names, slices.Clone(fields[i]))
		}
	}
	w.entries++
	before := w.elements
	if w.hasNames(fields) {
		w.numbers(flagSameNames, int64(id.Ms-w.head.Ms), int64(id.Seq-w.head.Seq))
		for i := 1; i < len(fields); i += 2 {
			w.text(fields[i])
		}
	} else {
		w.numbers(0, int64(id.Ms-w.head.Ms), int64(id.Seq-w.head.Seq), int64(len(fields)/2))
		for _, f := range fields {
			w.text(f)
		}
	}
	w.numbers(int64(w.elements - before))
}

func (w *nodeWriter) hasNames(fields [][]byte) bool {
	if len(fields) != 2*len(w.names) {
		return false
	}
	for i, name := range w.names {
		if string(fields[2*i]) != string(name) {
			return false
		}
	}
	return true
}

func (w *nodeWriter) numbers(list ...int64) {
	for _, n := range list {
		w.pack = appendPackedNumber(w.pack, n)
		w.elements++
	}
}

func (w *nodeWriter) text(b []byte) {
	var padded bool
	w.pack, padded = appendPackedText(w.pack, b, w.file.shortBackLengths)
	if padded {
		w.file.unreadableIn88++
	}
	w.elements++
}

// appendNode appends the node, if it has entries, and begins the next one.
func (w *nodeWriter) appendNode(b []byte) []byte {
	if w.entries == 0 {
		return b
	}
	entries, elements := w.pack, w.elements
	w.pack, w.elements = make([]byte, listpackHead, len(entries)+256), 0
	w.numbers(w.entries, 0, int64(len(w.names)))
	for _, name := range w.names {
		w.text(name)
	}
	w.numbers(0)
	pack := append(append(w.pack, entries...), containerEnd)
	binary.LittleEndian.PutUint32(pack, uint32(len(pack)))
	binary.LittleEndian.PutUint16(pack[4:], uint16(min(elements+w.elements, uncounted)))

	b = AppendText(AppendText(b, appendRawID(nil, w.head)), pack)
	*w = nodeWriter{file: w.file, pack: entries[:0]}
	return b
}
