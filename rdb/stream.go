package rdb

import "github.com/millrace-io/millrace/streams"

// Stream is a stream with its groups. Parse or FileKey.Stream has checked it.
type Stream struct {
	Length       uint64
	LastID       streams.ID
	MaxDeletedID streams.ID
	EntriesAdded uint64
	Groups       []Group
	// What is remembered of idempotent producers, oldest first for each. IDMPDuration is 0 if the payload does not say it.
	IDMPDuration uint64 // seconds
	IDMPMaxSize  uint64 // IDs per producer
	Remembered   []Remembered

	nodes     []node
	measure   Measure // of the live entries; set by correct
	corrected bool    // Parse rejects the stored stream, whose deleted entries may be out of order
}

// Remembered is an idempotent ID, with the entry that was added with it.
type Remembered struct {
	Producer, ID []byte
	Entry        streams.ID
}

// node holds the entries of one listpack.
type node struct {
	first streams.ID
	pack  blob
}

// Entry is one entry. Fields are names and values in turn, valid only during the call of
// the function that EachEntry is given.
type Entry struct {
	ID      streams.ID
	Fields  [][]byte
	Deleted bool // kept only because its node has live entries
	// First is set for the first entry of a node.
	First bool
}

// Group is a consumer group.
type Group struct {
	Name      []byte
	LastID    streams.ID
	Read      int64 // entries ever read, -1 when that is not known
	Estimated bool  // Read was not in the payload and must be derived from the stream and LastID
	Consumers []Consumer
	Pending   []Pending // ascending by ID
	Released  []Pending // without a consumer, in the order in which XNACK has released them
}

// Consumer is a consumer of a group.
type Consumer struct {
	Name         []byte
	Seen, Active int64 // Unix ms
}

// Pending is an entry that was delivered and not acknowledged.
type Pending struct {
	ID       streams.ID
	Time     int64 // of the last delivery, Unix ms
	Count    int64 // of deliveries
	Consumer int   // index in Consumers
}

// EachEntry calls fn with all entries in order, also with deleted ones.
func (s *Stream) EachEntry(fn func(Entry)) {
	for _, n := range s.nodes {
		first := true
		n.each(func(e Entry) {
			if !e.Deleted || !s.corrected {
				e.First = first
				first = false
				fn(e)
			}
		})
	}
}

// stream reads a stream of the given type. The caller checks the entries, with agrees or correct.
func (d *decoder) stream(kind byte) *Stream {
	s := &Stream{}
	for n := d.length(); n > 0 && !d.failed; n-- {
		s.nodes = append(s.nodes, node{first: bigEndianID(d.string()), pack: d.blob()})
	}
	s.Length, s.LastID = d.length(), d.id()
	s.EntriesAdded = s.Length
	if kind != typeStream1 {
		d.id() // the first ID, which follows from the entries
		s.MaxDeletedID = d.id()
		s.EntriesAdded = d.length()
	}
	s.readGroups(d, kind)
	if kind >= typeStream4 {
		s.readProducers(d)
	}
	return s
}

// readProducers reads what is remembered of idempotent producers.
func (s *Stream) readProducers(d *decoder) {
	s.IDMPDuration, s.IDMPMaxSize = d.length(), d.length()
	known := map[[2]string]bool{}
	for n := d.length(); n > 0 && !d.failed; n-- {
		producer := d.string()
		for n := d.length(); n > 0 && !d.failed; n-- {
			r := Remembered{producer, d.string(), d.id()}
			known[[2]string{string(producer), string(r.ID)}] = true
			s.Remembered = append(s.Remembered, r)
		}
	}
	d.length() // IDs ever remembered
	d.length() // repeated calls
	if s.IDMPDuration == 0 || s.IDMPMaxSize == 0 || len(known) != len(s.Remembered) {
		d.fail()
	}
}

// Flags of an entry.
const (
	flagDeleted   = 1
	flagSameNames = 2
)

// flaws are what is wrong or unusual in the nodes of a stream.
type flaws struct {
	malformed bool // a node cannot be decoded, or the IDs of live entries do not ascend
	irregular bool // a deleted entry is out of order, or a node is wrong about how many of its entries are deleted
	short     bool // as in decoder
}

// each calls fn with all entries. It does not check their order.
func (n node) each(fn func(Entry)) flaws {
	l := newListpack(n.pack)
	live, dead := l.int(), l.int()
	names := n.names(l)
	var e Entry
	for !l.done() {
		before := l.read
		flags := l.int()
		e.ID = streams.ID{Ms: n.first.Ms + uint64(l.int()), Seq: n.first.Seq + uint64(l.int())}
		e.Deleted = flags&flagDeleted != 0
		e.Fields = e.Fields[:0]
		if flags&flagSameNames != 0 {
			for _, name := range names {
				e.Fields = append(e.Fields, name, l.next().bytes())
			}
		} else {
			for i := l.int(); i > 0 && !l.failed; i-- {
				e.Fields = append(e.Fields, l.next().bytes(), l.next().bytes())
			}
		}
		elements := l.read - before
		if l.int() != int64(elements) || l.failed || len(e.Fields) == 0 {
			return flaws{malformed: true}
		}
		if e.Deleted {
			dead--
		} else {
			live--
		}
		fn(e)
	}
	return flaws{malformed: !l.complete() || live+dead != 0, irregular: dead != 0, short: l.short}
}

// names reads the names that the entries of a node may share, and the 0 after them.
func (n node) names(l *listpack) [][]byte {
	var names [][]byte
	for i := l.int(); i > 0 && !l.failed; i-- {
		names = append(names, l.next().bytes())
	}
	if l.int() != 0 {
		l.fail()
	}
	return names
}
