package groups

import (
	"encoding/binary"

	"github.com/millrace-io/millrace/internal/state/decode"
	"github.com/millrace-io/millrace/internal/state/feature"
)

// The first byte of a header is the format version. A group is written in the lowest version that can represent it, so that older
// releases can read it.
const (
	formatPlain    = 1
	formatQueue    = 2
	formatRules    = 3
	formatUpgraded = 4
	formatRecords  = 5
	formatAttempts = 6
	formatTypes    = 7
)

// formatLevels has the feature level of each version.
var formatLevels = [...]uint32{
	formatPlain: feature.First, formatQueue: feature.Queues, formatRules: feature.Rules, formatUpgraded: feature.UpgradedRules,
	formatRecords: feature.JobRecords, formatAttempts: feature.Attempts, formatTypes: feature.JobTypes,
}

// Kinds of blocks.
const (
	consumersBlock = 1
	pendingBlock   = 2
	valuesBlock    = 3 // only with ORDERBY and without Rules
)

// A block ends after a fixed number of pending entries, or with the consumer or record that makes it reach a fixed size, so equal states produce
// equal bytes.
const (
	pendingPerBlock = 1024
	textBlockEnd    = 64 << 10
)

// NeedsLevel2 reports whether the group has state that release 0.1.0 cannot read.
func (g *Group) NeedsLevel2() bool {
	return g.policy != nil || g.tally != (Tally{}) || g.pel.held.rows > 0 || g.rules != nil
}

// format returns the lowest version that can represent the group.
func (g *Group) format() byte {
	switch {
	case g.tally.Missed != Missed{}, g.hasTypes(), g.records != nil && g.records.droppedTexts > 0:
		return formatTypes
	case g.records.attemptsSize() > 0:
		return formatAttempts
	case g.Policy().History|g.Policy().HistoryBytes != 0 || g.records.count() > 0:
		return formatRecords
	case NeedsLevel5(g):
		return formatUpgraded
	case NeedsLevel4(g):
		return formatRules
	case g.NeedsLevel2():
		return formatQueue
	}
	return formatPlain
}

// Level returns the lowest feature level whose release can read the group.
func Level(g *Group) uint32 { return formatLevels[g.format()] }

// laterFields returns the fields of a header that versions after formatQueue add, in encoding order.
func laterFields(version byte, t *Tally, p *Policy, hasRules *bool, types *typeHeader) (all []any) {
	if version >= formatRules {
		all = append(all, &t.Skipped, &t.Expired, &t.Epoch, &p.Filter, &p.Fair, &p.FairBy, &p.Prioritized, &p.PriorityBy, &p.Batch,
			&p.KeyLimit, &p.Rate.Count, &p.Rate.Window, &p.KeyRate.Count, &p.KeyRate.Window, &p.Expire, &p.Exclusive, hasRules)
	}
	if version >= formatRecords {
		all = append(all, &p.History, &p.HistoryBytes)
	}
	if version >= formatTypes {
		all = append(all, &t.Missed.Total, &t.Missed.Recent, &t.Missed.At, &types.sorts, &types.names)
	}
	return all
}

// AppendHeader appends the group without its consumers and pending entries.
func (g *Group) AppendHeader(b []byte) []byte {
	version := g.format()
	b = append(b, version)
	b = binary.AppendUvarint(b, g.last.Ms)
	b = binary.AppendUvarint(b, g.last.Seq)
	b = binary.AppendVarint(b, g.entriesRead)
	b = binary.AppendUvarint(b, g.nextOrder)
	b = binary.AppendUvarint(b, uint64(g.consumers.next))
	b = binary.AppendUvarint(b, uint64(g.Consumers()))
	b = binary.AppendUvarint(b, uint64(g.Len()))
	if version >= formatQueue {
		b = g.Policy().appendOrderBy(appendFields(b, queueFields(&g.tally, g.Policy())))
		if g.Policy().GroupIdle > 0 {
			b = binary.AppendVarint(b, g.seen)
		}
	}
	b = appendFields(b, laterFields(version, &g.tally, g.Policy(), new(g.rules != nil), new(g.typeHeader())))
	if version >= formatRecords {
		b = g.records.appendHeader(b)
	}
	return g.rules.appendHeader(b, version)
}

// ForEachBlock calls fn with each block of the snapshot, in the order that AddBlock expects. fn must not retain the block.
func (g *Group) ForEachBlock(fn func(block []byte) error) error {
	if err := g.eachConsumersBlock(fn); err != nil {
		return err
	}
	if err := eachBlock(pendingBlock, &g.pel.byID, appendPending, fn); err != nil {
		return err
	}
	if err := g.types.eachBlock(fn); err != nil {
		return err
	}
	if err := g.eachRulesBlock(fn); err != nil {
		return err
	}
	return g.records.eachBlock(fn)
}

func (g *Group) eachRulesBlock(fn func(block []byte) error) error {
	switch {
	case g.rules != nil:
		return g.rules.eachBlock(fn)
	case g.subs != nil:
		return eachBlock(valuesBlock, &g.subs.values, appendValue, fn)
	}
	return nil
}

func (g *Group) eachConsumersBlock(fn func(block []byte) error) (err error) {
	b := []byte{consumersBlock}
	g.EachConsumer(func(id ConsumerID) bool {
		b = g.consumers.get(id).appendTo(b)
		if len(b) >= textBlockEnd {
			err = fn(b)
			b = b[:1]
		}
		return err == nil
	})
	if err != nil || len(b) == 1 {
		return err
	}
	return fn(b)
}

func (c *consumer) appendTo(b []byte) []byte {
	b = binary.AppendUvarint(b, uint64(len(c.name)))
	b = append(b, c.name...)
	b = binary.AppendUvarint(b, uint64(c.id))
	b = binary.AppendVarint(b, c.seen)
	return binary.AppendVarint(b, c.active)
}

// eachBlock encodes the rows of a table in blocks of the given kind. pack appends a row as a delta from the previous row, which is the
// zero row at the start of a block.
func eachBlock(kind byte, t *table, pack func(b []byte, r, before *row) []byte, fn func(block []byte) error) (err error) {
	b := []byte{kind}
	var before row
	n := 0
	t.ascend(key{}, func(r *row) bool {
		b = pack(b, r, &before)
		before = *r
		n++
		if n == pendingPerBlock {
			err = fn(b)
			b, n, before = b[:1], 0, row{}
		}
		return err == nil
	})
	if err != nil || n == 0 {
		return err
	}
	return fn(b)
}

// appendDeltas appends each column of a row as a delta from the previous row.
func (s schema) appendDeltas(b []byte, r, before *row) []byte {
	for c := range s.cols {
		b = binary.AppendVarint(b, int64(r[c]-before[c]))
	}
	return b
}

// readDeltas replaces the previous row with the one that appendDeltas has appended.
func (s schema) readDeltas(d *decode.Reader, r *row) {
	for c := range s.cols {
		r[c] += uint64(d.Varint())
	}
}

// appendPending appends an entry as a delta from the previous entry. The deltas of times and order numbers may wrap around;
// readPending reverses that.
func appendPending(b []byte, r, before *row) []byte {
	b = binary.AppendUvarint(b, r[idMs]-before[idMs])
	seq := r[idSeq]
	if r[idMs] == before[idMs] {
		seq -= before[idSeq]
	}
	b = binary.AppendUvarint(b, seq)
	b = binary.AppendUvarint(b, r[idOwner])
	b = binary.AppendVarint(b, unordered(r[idTime])-timeOf(before))
	b = binary.AppendVarint(b, unordered(r[idCount]))
	return binary.AppendVarint(b, int64(r[idOrder]-before[idOrder]))
}

// timeOf returns the time of the previous entry in a snapshot block. It returns 0 for the zero row, which stands for the start of a
// block.
func timeOf(before *row) int64 {
	if before[idTime] == 0 {
		return 0
	}
	return unordered(before[idTime])
}

// readPending is the inverse of appendPending. The caller must check that the IDs ascend.
func readPending(d *decode.Reader, before *row) (r row, ok bool) {
	ms, seq := d.Uvarint(), d.Uvarint()
	r[idMs] = before[idMs] + ms
	if ms == 0 {
		seq += before[idSeq]
	}
	r[idSeq] = seq
	r[idOwner] = d.Uvarint()
	r[idTime] = ordered(timeOf(before) + d.Varint())
	r[idCount] = ordered(d.Varint())
	r[idOrder] = before[idOrder] + uint64(d.Varint())
	return r, !d.Failed
}
