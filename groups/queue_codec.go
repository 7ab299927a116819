package groups

import (
	"encoding/binary"

	"github.com/millrace-io/millrace/internal/state/decode"
	"github.com/millrace-io/millrace/streams"
)

func (t *Tally) appendTo(b []byte) []byte {
	for _, n := range []uint64{t.Deliveries, t.Redeliveries, t.Acked, t.Dead} {
		b = binary.AppendUvarint(b, n)
	}
	return b
}

func (t *Tally) readFrom(d *decode.Reader) {
	t.Deliveries, t.Redeliveries, t.Acked, t.Dead = d.Uvarint(), d.Uvarint(), d.Uvarint(), d.Uvarint()
}

// numbers returns the policy's numeric fields in encoding order.
func (p *Policy) numbers() []*int64 {
	return []*int64{&p.AckWait, &p.BackoffFirst, &p.BackoffLongest, &p.Deliveries, &p.MaxInFlight, &p.ConsumerIdle, &p.GroupIdle}
}

func (p *Policy) appendTo(b []byte) []byte {
	for _, n := range p.numbers() {
		b = binary.AppendUvarint(b, uint64(*n))
	}
	b = binary.AppendUvarint(b, uint64(len(p.DeadLetters)))
	b = append(b, p.DeadLetters...)
	if !p.Ordered {
		return append(b, 0)
	}
	b = binary.AppendUvarint(append(b, 1), uint64(len(p.OrderBy)))
	return append(b, p.OrderBy...)
}

func (p *Policy) readFrom(d *decode.Reader) {
	for _, n := range p.numbers() {
		*n = int64(d.Uvarint())
	}
	p.DeadLetters = string(d.Bytes())
	switch d.Byte() {
	case 0:
	case 1:
		p.Ordered, p.OrderBy = true, string(d.Bytes())
	default:
		d.Fail()
	}
}

// appendValue appends the ID of an entry and the hash of its ORDERBY value.
func appendValue(b []byte, r, before *row) []byte {
	b = binary.AppendUvarint(b, r[0]-before[0])
	b = binary.AppendUvarint(b, r[1])
	return binary.LittleEndian.AppendUint64(b, r[2])
}

// addValues restores a block of ORDERBY values. The pending entries must already be restored.
func (s *subqueues) addValues(d *decode.Reader) error {
	ms := uint64(0)
	for len(d.Rest) > 0 {
		ms += d.Uvarint()
		id := streams.ID{Ms: ms, Seq: d.Uvarint()}
		b := d.Take(8)
		if d.Failed {
			return corrupt("values block ends within a value")
		}
		value := binary.LittleEndian.Uint64(b)
		p, pending := s.g.Get(id)
		last, any := s.values.max()
		if !pending || value == 0 || value > maxValue || any && !last.id(0).Less(id) {
			return corrupt("value %d of entry %s", value, id)
		}
		s.inserted(p, value, noDelivery)
	}
	return nil
}

func (p *Policy) valid() bool {
	for _, n := range p.numbers() {
		if *n < 0 {
			return false
		}
	}
	return true
}
