package groups

import "github.com/millrace-io/millrace/internal/state/decode"

// queueFields returns the fields of the header that formatQueue adds before ORDERBY, in encoding order.
func queueFields(t *Tally, p *Policy) []any {
	return []any{
		&t.Deliveries, &t.Redeliveries, &t.Acked, &t.Dead,
		&p.AckWait, &p.BackoffFirst, &p.BackoffLongest, &p.Deliveries, &p.MaxInFlight, &p.ConsumerIdle, &p.GroupIdle, &p.DeadLetters,
	}
}

func (p *Policy) appendOrderBy(b []byte) []byte {
	if !p.Ordered {
		return append(b, 0)
	}
	return appendFields(b, []any{&p.Ordered, &p.OrderBy})
}

func (p *Policy) readOrderBy(d *decode.Reader) {
	switch d.Byte() {
	case 0:
	case 1:
		p.Ordered, p.OrderBy = true, string(d.Bytes())
	default:
		d.Fail()
	}
}
