package rdb

import "github.com/millrace-io/millrace/streams"

// Stream is a stream with its groups, as validated by Parse or FileKey.Stream.
type Stream struct {
	Length       uint64
	LastID       streams.ID
	MaxDeletedID streams.ID
	EntriesAdded uint64
	Groups       []Group
	// Idempotent producer state, oldest first for each producer. IDMPDuration is 0 if the payload does not contain it.
	IDMPDuration uint64 // seconds
	IDMPMaxSize  uint64 // IDs per producer
	Remembered   []Remembered

	nodes     []node
	measure   Measure // size of the live entries; set by correct
	corrected bool    // set if Parse would reject the stream as stored; its deleted entries may then be out of order
}

// Remembered is an idempotent ID and the ID of the entry that was added with it.
type Remembered struct {
	Producer, ID []byte
	Entry        streams.ID
}

// node holds the entries of one listpack.
type node struct {
	first streams.ID
	pack  blob
	live  Measure // size of the live entries; set by scan
}

// Entry is one stream entry. Fields holds alternating names and values, and is valid only during the EachEntry callback.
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
	Read      int64 // entries ever read; -1 if unknown
	Estimated bool  // Read was not in the payload and must be derived from the stream and LastID
	Consumers []Consumer
	Pending   []Pending // ascending by ID
	Released  []Pending // unowned entries, in the order in which XNACK released them
}

// Consumer is a consumer of a group.
type Consumer struct {
	Name         []byte
	Seen, Active int64 // Unix ms
}

// Pending is an entry that was delivered and not acknowledged.
type Pending struct {
	ID       streams.ID
	Time     int64 // time of the last delivery, in Unix ms
	Count    int64 // delivery count
	Consumer int   // index in Consumers
}

// EachEntry calls fn for each entry in order, including deleted ones.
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

// FirstID returns the ID of the first live entry, or 0-0 if there is none.
func (s *Stream) FirstID() (first streams.ID) {
	for i := 0; i < len(s.nodes) && first.IsZero(); i++ {
		s.nodes[i].each(func(e Entry) {
			if first.IsZero() && !e.Deleted {
				first = e.ID
			}
		})
	}
	return first
}

// stream reads a stream of the given type. The caller must validate the entries with isConsistent or correct.
func (d *decoder) stream(kind byte) *Stream {
	s := &Stream{}
	for n := d.length(); n > 0 && !d.failed; n-- {
		s.nodes = append(s.nodes, node{first: bigEndianID(d.string()), pack: d.blob()})
	}
	s.Length, s.LastID = d.length(), d.id()
	s.EntriesAdded = s.Length
	if kind != typeStream1 {
		d.id() // skip the first ID, which follows from the entries
		s.MaxDeletedID = d.id()
		s.EntriesAdded = d.length()
	}
	s.readGroups(d, kind)
	if kind >= typeStream4 {
		s.readProducers(d)
	}
	return s
}

// readProducers reads the idempotent producer state.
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
	d.length() // skip the total number of IDs ever added
	d.length() // skip the total number of duplicate calls
	if s.IDMPDuration == 0 || s.IDMPMaxSize == 0 || len(known) != len(s.Remembered) {
		d.fail()
	}
}

// Flags of an entry.
const (
	flagDeleted   = 1
	flagSameNames = 2
)

// flaws records the errors and anomalies found in the nodes of a stream.
type flaws struct {
	malformed bool // a node cannot be decoded, or the IDs of live entries do not ascend
	irregular bool // a deleted entry is out of order, or a node's count of deleted entries is wrong
	short     bool // a listpack used the short back-length encoding, which Parse rejects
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
