package keyed

import (
	"encoding/binary"
	"errors"
	"math"

	"github.com/millrace-io/millrace/internal/state/decode"
	"github.com/millrace-io/millrace/streams"
)

const (
	formatVersion = 1
	entriesBlock  = 1
	keysBlock     = 2
	itemsPerBlock = 1024
)

var errMalformed = errors.New("malformed index by key")

// AppendHeader appends the part of the encoding that precedes the blocks; see doc.go.
func (x *Index) AppendHeader(b []byte) []byte {
	p := &x.pass
	b = append(b, formatVersion)
	b = appendFlags(b, x.complete, x.scan.running, p.running, p.repeats, p.holder.set, p.lastHolder.set)
	b = appendID(appendID(appendID(b, x.scan.from), p.from), p.last)
	b = appendText(appendText(b, p.holder.name), p.lastHolder.name)
	entries := x.latestEntries() + x.ledger.counts[replaced] + x.ledger.counts[held]
	for _, n := range []int64{p.kept, p.due, p.ended, p.pause, int64(x.duplicates), entries} {
		b = binary.AppendUvarint(b, uint64(n))
	}
	return binary.AppendUvarint(b, x.added)
}

// blockWriter gathers items into blocks of one kind.
type blockWriter struct {
	emit  func([]byte) error
	block []byte // begins with the kind
	items int
	err   error
}

// endItem reports whether the writer can continue.
func (w *blockWriter) endItem() bool {
	w.items++
	if w.items == itemsPerBlock {
		w.flush()
	}
	return w.err == nil
}

func (w *blockWriter) flush() {
	if w.items > 0 && w.err == nil {
		w.err = w.emit(w.block)
	}
	w.block, w.items = w.block[:1], 0
}

// ForEachBlock calls emit for each block of the encoding. emit must not retain the block.
func (x *Index) ForEachBlock(emit func(block []byte) error) error {
	w := blockWriter{emit: emit, block: []byte{entriesBlock}}
	x.writeEntries(&w)
	w.flush()
	w.block[0] = keysBlock
	x.writeKeys(&w)
	w.flush()
	return w.err
}

func (x *Index) writeEntries(w *blockWriter) {
	ms := uint64(0)
	for _, b := range x.ledger.blocks {
		for i, s := range b.states {
			if s == gone {
				continue
			}
			id := b.id(i)
			w.block = append(appendID(w.block, streams.ID{Ms: id.Ms - ms, Seq: id.Seq}), byte(s))
			if s >= ripe {
				w.block = binary.LittleEndian.AppendUint32(w.block, b.slots[i].tag)
			}
			if !w.endItem() {
				return
			}
			ms = id.Ms
		}
	}
}

func (x *Index) writeKeys(w *blockWriter) {
	for r := range x.keys.all {
		p, ok := x.ledger.find(r.value)
		if !ok {
			continue
		}
		w.block = binary.BigEndian.AppendUint64(w.block, r.key.high)
		w.block = binary.BigEndian.AppendUint64(w.block, r.key.low)
		w.block = appendID(w.block, x.ledger.at(p).id)
		if !w.endItem() {
			return
		}
	}
}

// Loader restores an index from its encoding.
type Loader struct {
	x       *Index
	entries int64 // that are still to come
	lastID  streams.ID
	lastKey Key
	hasKey  []bool // by position
}

// NewLoader begins with the result of AppendHeader.
func NewLoader(settings Settings, header []byte) (*Loader, error) {
	x, d := &Index{Settings: settings}, &decode.Reader{Rest: header}
	p := &x.pass
	version := d.Byte()
	readFlags(d, &x.complete, &x.scan.running, &p.running, &p.repeats, &p.holder.set, &p.lastHolder.set)
	x.scan.from, p.from, p.last = readID(d), readID(d), readID(d)
	p.holder.name, p.lastHolder.name = string(d.Bytes()), string(d.Bytes())
	p.kept, p.due, p.ended, p.pause = readCount(d), readCount(d), readCount(d), readCount(d)
	x.duplicates = uint64(readCount(d))
	l := &Loader{x: x, entries: readCount(d)}
	x.added = d.Uvarint()
	if !d.Done() || version != formatVersion || !x.complete && !x.scan.running || x.Unique && x.scan.running {
		return nil, errMalformed
	}
	return l, nil
}

// AddBlock continues with a block of ForEachBlock.
func (l *Loader) AddBlock(block []byte) error {
	d := &decode.Reader{Rest: block}
	kind := d.Byte()
	for len(d.Rest) > 0 {
		switch {
		case kind == entriesBlock && l.entries > 0:
			l.addEntry(d)
		case kind == keysBlock && l.entries == 0:
			l.addKey(d)
		default:
			d.Fail()
		}
	}
	if d.Failed {
		return errMalformed
	}
	return nil
}

func (l *Loader) addEntry(d *decode.Reader) {
	id := readID(d)
	id.Ms += l.lastID.Ms
	s, tag := state(d.Byte()), make([]byte, 4)
	if s >= ripe {
		copy(tag, d.Take(4))
	}
	if d.Failed || !l.lastID.Less(id) || s == gone || s >= numStates || l.x.Unique && s != latest {
		d.Fail()
		return
	}
	l.x.ledger.append(id, binary.LittleEndian.Uint32(tag), s)
	l.lastID, l.hasKey = id, append(l.hasKey, false)
	l.entries--
}

func (l *Loader) addKey(d *decode.Reader) {
	x, sum := l.x, d.Take(16)
	p, ok := x.ledger.findID(readID(d))
	if d.Failed || !ok {
		d.Fail()
		return
	}
	key, e := Key{binary.BigEndian.Uint64(sum), binary.BigEndian.Uint64(sum[8:])}, x.ledger.at(p)
	if !e.state.isLatest() || l.hasKey[e.position] || x.keys.rows > 0 && !l.lastKey.less(key) {
		d.Fail()
		return
	}
	if e.state != ripe {
		x.ledger.setTag(p, key.fingerprint())
	}
	x.keys.put(key, e.position)
	l.lastKey, l.hasKey[e.position] = key, true
}

// Finish returns the index of a stream, or an error if it is incomplete or cannot be that stream's.
func (l *Loader) Finish(s *streams.Stream) (*Index, error) {
	x := l.x
	overtakesScan := !x.complete && !l.lastID.IsZero() && !l.lastID.Less(x.scan.from)
	if l.entries > 0 || int64(x.keys.rows) != x.latestEntries() || overtakesScan || s.LastID().Less(l.lastID) {
		return nil, errMalformed
	}
	return x, nil
}

func appendFlags(b []byte, flags ...bool) []byte {
	bits := byte(0)
	for i, set := range flags {
		if set {
			bits |= 1 << i
		}
	}
	return append(b, bits)
}

func readFlags(d *decode.Reader, flags ...*bool) {
	bits := d.Byte()
	for i, flag := range flags {
		*flag = bits&(1<<i) != 0
	}
	if bits>>len(flags) != 0 {
		d.Fail()
	}
}

func appendText(b []byte, text string) []byte {
	return append(binary.AppendUvarint(b, uint64(len(text))), text...)
}

func appendID(b []byte, id streams.ID) []byte {
	return binary.AppendUvarint(binary.AppendUvarint(b, id.Ms), id.Seq)
}

func readID(d *decode.Reader) streams.ID { return streams.ID{Ms: d.Uvarint(), Seq: d.Uvarint()} }

// readCount reads a number that fits into an int64.
func readCount(d *decode.Reader) int64 {
	n := d.Uvarint()
	if n > math.MaxInt64 {
		d.Fail()
	}
	return int64(n)
}
