package export

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"

	"github.com/millrace-io/millrace/rdb"
	"github.com/millrace-io/millrace/streams"
)

// partialKey accumulates the JSON lines of one key until the key can be written to the RDB file.
type partialKey struct {
	first *line
	kind  string  // the type of its lines; "stream" for all lines of a stream
	names nameSet // member or field names seen so far

	// elements has a record for each element or entry: a count, followed by that many length-prefixed strings.
	elements  []byte
	count     int
	scores    []float64
	deadlines []int64 // expiry times of hash fields
	stream    partialStream
	workflows partialWorkflows
}

func newPartialKey(first *line) *partialKey {
	return &partialKey{first: first, kind: kindOf(first), names: newNameSet()}
}

func kindOf(l *line) string {
	switch l.Type {
	case "entry", "group", "pending", "scheduled", "dependency", "waiting":
		return "stream"
	}
	return l.Type
}

func (k *partialKey) add(l *line) error {
	switch {
	case kindOf(l) != k.kind:
		return fmt.Errorf("key %.100q is a %s in line %d, and a %s here", l.Key, k.kind, k.first.number, kindOf(l))
	case l.Expires != k.first.Expires:
		return fmt.Errorf(`key %.100q has a different "expires" in line %d`, l.Key, k.first.number)
	case l.Type == "string" && k.count > 0:
		return fmt.Errorf("key %.100q already has a value in line %d", l.Key, k.first.number)
	}
	switch l.Type {
	case "string", "list":
		k.append(l.Value)
		return nil
	case "set":
		return k.appendUnique(l.Member)
	case "hash":
		k.deadlines = append(k.deadlines, int64(l.FieldExpires))
		return k.appendUnique(l.Field, l.Value)
	case "zset":
		score, err := strconv.ParseFloat(string(l.Score), 64)
		if err != nil || math.IsNaN(score) {
			return fmt.Errorf("the score %.40q is not a number", l.Score)
		}
		k.scores = append(k.scores, score)
		return k.appendUnique(l.Member)
	case "entry":
		k.append(l.Fields...)
	}
	return k.stream.add(l)
}

func (k *partialKey) append(texts ...[]byte) {
	k.count++
	k.elements = binary.AppendUvarint(k.elements, uint64(len(texts)))
	for _, text := range texts {
		k.elements = append(binary.AppendUvarint(k.elements, uint64(len(text))), text...)
	}
}

// appendUnique appends an element whose first string must be unique within the key.
func (k *partialKey) appendUnique(texts ...[]byte) error {
	if !k.names.add(texts[0]) {
		return fmt.Errorf("%.100q occurs twice in key %.100q", texts[0], k.first.Key)
	}
	k.append(texts...)
	return nil
}

// all yields the strings of each element. The yielded slice is reused.
func (k *partialKey) all(yield func(int, [][]byte) bool) {
	rest := k.elements
	number := func() uint64 {
		n, size := binary.Uvarint(rest)
		rest = rest[size:]
		return n
	}
	var texts [][]byte
	for i := range k.count {
		texts = texts[:0]
		for range number() {
			size := number()
			texts, rest = append(texts, rest[:size]), rest[size:]
		}
		if !yield(i, texts) {
			return
		}
	}
}

func (k *partialKey) write(to *rdb.FileWriter) error {
	database, name, deadline := int(k.first.DB), k.first.Key, int64(k.first.Expires)
	if k.kind != "stream" {
		return to.Key(database, name, deadline, k.payload())
	}
	s, err := k.stream.complete()
	if err != nil {
		return err
	}
	return to.Stream(database, name, deadline, s, func(yield func(streams.ID, [][]byte) bool) {
		k.all(func(i int, fields [][]byte) bool { return yield(k.stream.ids[i], fields) })
	})
}

// payload returns the value of a key that is not a stream.
func (k *partialKey) payload() []byte {
	if k.kind == "string" {
		return rdb.AppendString(nil, k.first.Value)
	}
	kind := map[string]rdb.Type{"list": rdb.List, "set": rdb.Set, "hash": rdb.Hash, "zset": rdb.SortedSet}[k.kind]
	b := rdb.AppendHead(nil, kind, k.count)
	earliest := int64(0)
	for _, deadline := range k.deadlines {
		if deadline != 0 && (earliest == 0 || deadline < earliest) {
			earliest = deadline
		}
	}
	if earliest != 0 {
		b = rdb.AppendExpiryHead(nil, earliest, k.count)
	}
	for i, texts := range k.all {
		if earliest != 0 {
			b = rdb.AppendExpiry(b, earliest, k.deadlines[i])
		}
		for _, text := range texts {
			b = rdb.AppendText(b, text)
		}
		if kind == rdb.SortedSet {
			b = rdb.AppendScore(b, k.scores[i])
		}
	}
	return rdb.Seal(b)
}

// partialStream accumulates the metadata, entry IDs and groups of a stream. The fields of the entries are in partialKey.elements.
type partialStream struct {
	head   *line // the line of type "stream"; nil if the file has only entries
	ids    []streams.ID
	groups []rdb.Group

	// The fields below describe the most recently added consumer group.
	consumers   map[string]int // index into the group's Consumers
	lastPending streams.ID
}

func (s *partialStream) add(l *line) error {
	switch l.Type {
	case "stream":
		if s.head != nil {
			return fmt.Errorf("stream %.100q is already defined in line %d", l.Key, s.head.number)
		}
		s.head = l
	case "entry":
		if !s.lastID().Less(l.ID.ID) {
			return fmt.Errorf("entry ID %v is not greater than %v: the entries of a stream must be in ascending order", l.ID.ID, s.lastID())
		}
		s.ids = append(s.ids, l.ID.ID)
	case "group":
		if slices.ContainsFunc(s.groups, func(g rdb.Group) bool { return string(g.Name) == string(l.Group) }) {
			return fmt.Errorf("group %.100q occurs twice in stream %.100q", l.Group, l.Key)
		}
		s.groups = append(s.groups, rdb.Group{Name: l.Group, LastID: l.LastDeliveredID.ID})
		s.consumers, s.lastPending = map[string]int{}, streams.ID{}
	case "pending":
		return s.addPending(l)
	}
	return nil
}

// lastID returns the ID of the last entry so far, or 0-0.
func (s *partialStream) lastID() streams.ID {
	if len(s.ids) == 0 {
		return streams.ID{}
	}
	return s.ids[len(s.ids)-1]
}

func (s *partialStream) addPending(l *line) error {
	if len(s.groups) == 0 || string(s.groups[len(s.groups)-1].Name) != string(l.Group) {
		return fmt.Errorf("a pending entry must follow the line of its group %.100q", l.Group)
	}
	if !s.lastPending.Less(l.ID.ID) {
		return errors.New("the pending entries of a consumer group must be in ascending ID order")
	}
	s.lastPending = l.ID.ID
	g := &s.groups[len(s.groups)-1]
	p := rdb.Pending{ID: l.ID.ID, Time: int64(l.Delivered), Count: int64(l.Deliveries)}
	if l.Consumer == nil {
		g.Released = append(g.Released, p)
		return nil
	}
	index, known := s.consumers[string(l.Consumer)]
	if !known {
		index = len(g.Consumers)
		s.consumers[string(l.Consumer)] = index
		g.Consumers = append(g.Consumers, rdb.Consumer{Name: l.Consumer})
	}
	c := &g.Consumers[index]
	c.Seen = max(c.Seen, p.Time)
	c.Active = c.Seen
	p.Consumer = index
	g.Pending = append(g.Pending, p)
	return nil
}

// The defaults of stream-idmp-duration and stream-idmp-maxsize. They are written for a stream that has pending entries without a
// consumer, because the only RDB type that supports such entries requires these limits.
const defaultIDMPDuration, defaultIDMPMaxSize = 100, 1_000_000

// complete returns the stream's metadata for the RDB file. JSON lines do not include the counts of added and read entries, so these
// are recomputed from the entries, which preserves each group's lag.
func (s *partialStream) complete() (*rdb.Stream, error) {
	out := &rdb.Stream{LastID: s.lastID(), EntriesAdded: uint64(len(s.ids)), Groups: s.groups}
	if h := s.head; h != nil {
		switch {
		case h.Length != nil && int(*h.Length) != len(s.ids):
			return nil, atLine(h.number, fmt.Errorf(`stream %.100q has "length" %d but %d entries: the file is incomplete; if you removed entries, remove "length" too`,
				h.Key, *h.Length, len(s.ids)))
		case h.LastID.Less(out.LastID):
			return nil, atLine(h.number, fmt.Errorf(`stream %.100q has the entry %v, which is after its "last_id"`, h.Key, out.LastID))
		case h.MaxDeletedID != nil && h.LastID.Less(h.MaxDeletedID.ID):
			return nil, atLine(h.number, fmt.Errorf(`stream %.100q has a "max_deleted_id" after its "last_id"`, h.Key))
		}
		out.LastID = h.LastID.ID
		if h.MaxDeletedID != nil {
			out.MaxDeletedID = h.MaxDeletedID.ID
		}
	}
	for i := range out.Groups {
		g := &out.Groups[i]
		read, found := slices.BinarySearchFunc(s.ids, g.LastID, streams.ID.Compare)
		if found {
			read++
		}
		g.Read = int64(read)
		if len(g.Released) > 0 {
			out.IDMPDuration, out.IDMPMaxSize = defaultIDMPDuration, defaultIDMPMaxSize
		}
	}
	return out, nil
}
