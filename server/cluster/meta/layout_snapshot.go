package meta

import (
	"encoding/binary"
	"errors"

	"github.com/millrace-io/millrace/internal/state/decode"
	"github.com/millrace-io/millrace/internal/state/hashslot"
)

func appendNumbers(b []byte, numbers ...uint64) []byte {
	for _, n := range numbers {
		b = binary.AppendUvarint(b, n)
	}
	return b
}

func appendIDs(b []byte, ids []uint64) []byte {
	b = appendNumbers(b, uint64(len(ids)))
	for _, id := range ids {
		b = binary.LittleEndian.AppendUint64(b, id)
	}
	return b
}

func (l *layout) appendTo(b []byte) []byte {
	b = appendNumbers(b, l.lastOperation, uint64(l.lastPartition), uint64(len(l.partitions)))
	for _, p := range l.partitions {
		b = appendNumbers(b, uint64(p.Number), uint64(p.First), uint64(p.End), p.Version, p.Placed)
		b = appendText(appendIDs(appendIDs(b, p.Nodes), p.Founders), p.Why)
	}
	b = appendNumbers(b, uint64(len(l.migrations)))
	for _, h := range l.migrations {
		cancelled := uint64(0)
		if h.Cancelled {
			cancelled = 1
		}
		b = appendText(appendNumbers(b, h.Operation, uint64(h.From), uint64(h.To), uint64(h.Slots.First), uint64(h.Slots.End), cancelled), h.Why)
	}
	return b
}

func readIDs(d *decode.Reader) (ids []uint64) {
	for n := number(d, MaxNodes); n > 0 && !d.Failed; n-- {
		ids = append(ids, fixed(d))
	}
	return ids
}

func readRange(d *decode.Reader) hashslot.Range {
	return hashslot.Range{First: uint16(number(d, hashslot.Slots)), End: uint16(number(d, hashslot.Slots))}
}

func (l *layout) read(d *decode.Reader) {
	l.lastOperation, l.lastPartition, l.partitions = d.Uvarint(), number(d, maxNumber), []Partition{}
	for n := number(d, maxNumber); n > 0 && !d.Failed; n-- {
		l.partitions = append(l.partitions, Partition{
			Number: number(d, maxNumber), Assignment: hashslot.Assignment{Range: readRange(d), Version: d.Uvarint()}, Placed: d.Uvarint(),
			Nodes: readIDs(d), Founders: readIDs(d), Why: text(d, maxText),
		})
	}
	for n := number(d, 2); n > 0; n-- {
		l.migrations = append(l.migrations, Migration{
			Operation: d.Uvarint(), From: number(d, maxNumber), To: number(d, maxNumber), Slots: readRange(d), Cancelled: number(d, 1) == 1, Why: text(d, maxText),
		})
	}
}

// check returns an error for an inconsistent layout, such as one in which a slot does not belong to exactly one partition (invariant
// 6).
func (l *layout) check() error {
	var ranges []hashslot.Range
	for i, p := range l.partitions {
		if !p.Valid() || p.Number > l.lastPartition || i == 0 && (p.Number != 0 || p.Nodes != nil) || i > 0 && p.Number <= l.partitions[i-1].Number {
			return errors.New("the partitions are out of order")
		}
		ranges = append(ranges, p.Range)
	}
	if !hashslot.CoverAll(ranges) {
		return errors.New("the partitions do not cover each hash slot exactly once")
	}
	for _, h := range l.migrations {
		_, from := find(l.partitions, h.From)
		if _, to := find(l.partitions, h.To); !from || !to || h.From == h.To || !h.Slots.Valid() {
			return errors.New("a slot migration has an invalid source, target or slot range")
		}
	}
	return nil
}
