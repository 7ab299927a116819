package groups

import (
	"encoding/binary"

	"github.com/millrace-io/millrace/internal/state/decode"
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

func (p *Policy) valid() bool {
	for _, n := range p.numbers() {
		if *n < 0 {
			return false
		}
	}
	return true
}
