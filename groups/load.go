package groups

import (
	"errors"
	"fmt"
	"math"

	"github.com/millrace-io/millrace/internal/state/decode"
	"github.com/millrace-io/millrace/streams"
)

// ErrCorrupt is wrapped by the errors that NewFromHeader, AddBlock and Complete return for invalid snapshot data. The group must not
// be used after such an error.
var ErrCorrupt = errors.New("corrupt consumer group")

func corrupt(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrCorrupt, fmt.Sprintf(format, args...))
}

// loader tracks the progress of a restore from a snapshot.
type loader struct {
	consumers uint64 // number of consumers still to be added
	pending   uint64 // number of pending entries still to be added
	lastName  string
	lastRow   row
	anyRow    bool
	version   byte
	types     uint64 // number of types still to be added
	ruleRows  uint64 // number of rows still to be added to the Rules
	records   uint64 // number of records still to be added
	lastKind  byte   // the kind of block and the key of the last such row or record
	lastKey   key
}

// NewFromHeader starts restoring a group. The caller must then call AddBlock for each block, and finally Complete.
func NewFromHeader(b []byte) (*Group, error) {
	d := decode.Reader{Rest: b}
	version := d.Byte()
	if !d.Failed && (version < formatPlain || int(version) >= len(formatLevels)) {
		return nil, corrupt("format version %d, known is %d", version, len(formatLevels)-1)
	}
	last := streams.ID{Ms: d.Uvarint(), Seq: d.Uvarint()}
	entriesRead := d.Varint()
	nextOrder, nextConsumer := d.Uvarint(), d.Uvarint()
	load := loader{consumers: d.Uvarint(), pending: d.Uvarint(), version: version}
	var policy Policy
	var tally Tally
	var seen int64
	if version >= formatQueue {
		readFields(&d, queueFields(&tally, &policy))
		policy.readOrderBy(&d)
		if policy.GroupIdle > 0 {
			seen = d.Varint()
		}
	}
	hasRules := false
	var types typeHeader
	readFields(&d, laterFields(version, &tally, &policy, &hasRules, &types))
	load.types = types.names
	g := New(last, entriesRead)
	g.tally, g.seen = tally, seen
	g.SetPolicy(policy)
	if version >= formatRecords {
		load.records = g.readRecordsHeader(&d)
	}
	if types.sorts && hasRules {
		g.EnableRules().SortByType()
	}
	if hasRules {
		readFields(&d, g.EnableRules().fields(&load.ruleRows, version))
	}
	switch {
	case !d.Done() || hasRules != (g.rules != nil) || version == formatRules && !NeedsLevel4(g):
		return nil, corrupt("header of %d bytes cannot be read", len(b))
	case entriesRead < unknown:
		return nil, corrupt("entries-read %d", entriesRead)
	case nextConsumer == 0 || nextConsumer > math.MaxUint32:
		return nil, corrupt("next consumer %d", nextConsumer)
	case hasRules && !policy.validRules():
		return nil, corrupt("policy %+v", policy)
	case types.sorts && !(g.rules.isUpgraded() && policy.allowsTypes()):
		return nil, corrupt("types with the policy %+v", policy)
	}
	g.nextOrder, g.consumers.next, g.load = nextOrder, ConsumerID(nextConsumer), &load
	return g, nil
}

// AddBlock restores one block, in the order of ForEachBlock. After an error the group must
// not be used.
func (g *Group) AddBlock(b []byte) error {
	if g.load == nil {
		return corrupt("a block for a group that is complete")
	}
	if len(b) < 2 {
		return corrupt("block of %d bytes", len(b))
	}
	d := decode.Reader{Rest: b[1:]}
	switch kind := b[0]; {
	case kind == consumersBlock:
		return g.addConsumers(&d)
	case kind == pendingBlock:
		return g.addPending(&d)
	case g.load.consumers > 0 || g.load.pending > 0:
	case kind == typesBlock:
		return g.addTypes(&d)
	case g.load.types > 0:
	case kind >= abortedBlock && g.records != nil:
		return g.addRecords(kind, &d)
	case g.rules != nil:
		return g.rules.addBlock(kind, &d)
	case kind == valuesBlock && g.subs != nil:
		return g.subs.addValues(&d)
	}
	return corrupt("block of kind %d", b[0])
}

// Complete finishes restoring a group. It returns an error if a block is missing.
func (g *Group) Complete() error {
	if l := g.load; l != nil && (l.consumers > 0 || l.pending > 0) {
		return corrupt("%d consumers and %d pending entries are missing", l.consumers, l.pending)
	}
	if l := g.load; l != nil && l.types|l.ruleRows|l.records != 0 {
		return corrupt("%d types, %d rows of the delivery rules and %d records are missing", l.types, l.ruleRows, l.records)
	}
	if l := g.load; l != nil && g.format() != l.version && max(g.format(), l.version) >= formatUpgraded {
		return corrupt("format version %d does not fit the contents", l.version)
	}
	g.load = nil
	return nil
}

func (g *Group) addConsumers(d *decode.Reader) error {
	if g.load.anyRow {
		return corrupt("consumers behind pending entries")
	}
	for len(d.Rest) > 0 {
		name := string(d.Bytes())
		id, seen, active := d.Uvarint(), d.Varint(), d.Varint()
		switch {
		case d.Failed:
			return corrupt("consumers block ends within a consumer")
		case g.load.consumers == 0:
			return corrupt("more consumers than the header declares")
		case g.Consumers() > 0 && name <= g.load.lastName:
			return corrupt("consumer %q behind %q", name, g.load.lastName)
		case id == 0 || id > math.MaxUint32 || g.consumers.get(ConsumerID(id)) != nil:
			return corrupt("consumer %q with ID %d", name, id)
		}
		g.consumers.add(&consumer{owner: g.consumers.token, name: name, id: ConsumerID(id), seen: seen, active: active})
		g.load.lastName = name
		g.load.consumers--
	}
	return nil
}

func (g *Group) addPending(d *decode.Reader) error {
	var before row
	for len(d.Rest) > 0 {
		r, ok := readPending(d, &before)
		if !ok {
			return corrupt("pending block ends within an entry")
		}
		if err := g.addRow(&r); err != nil {
			return err
		}
		before = r
	}
	return nil
}

// addRow restores one pending entry.
func (g *Group) addRow(r *row) error {
	p := r.pending()
	last := g.load.lastRow.pending().ID
	switch {
	case g.load.pending == 0:
		return corrupt("more pending entries than the header declares")
	case g.load.anyRow && !last.Less(p.ID):
		return corrupt("pending entry %s behind %s", p.ID, last)
	case r[idOwner] > math.MaxUint32 || p.Owner != NoOwner && g.consumers.get(p.Owner) == nil:
		return corrupt("pending entry %s of consumer %d, which does not exist", p.ID, r[idOwner])
	case p.Due != 0 && g.load.version < formatQueue:
		return corrupt("pending entry %s without owner, but with delivery time %d", p.ID, p.Due)
	case r[idOrder] >= g.nextOrder:
		return corrupt("pending entry %s with order number %d, the next is %d", p.ID, r[idOrder], g.nextOrder)
	}
	k := r.timeKey()
	if _, taken := g.pel.timeTable(r).get(&k); taken {
		return corrupt("pending entry %s with the time and order number of another", p.ID)
	}
	g.noteDelivery(p)
	g.pel.put(r)
	g.countPending(p.Owner, 1)
	g.load.lastRow, g.load.anyRow = *r, true
	g.load.pending--
	return nil
}
