package millrace

import (
	"context"

	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/messaging"
)

// This file has the member's side of Broker.Serial.

// receiveSerial is receive, except after an error. A reply may then have been lost, and later messages must
// not overtake those in it. So it returns all that the member holds, even beyond limit.
func (m *member) receiveSerial(ctx context.Context, limit int) (out []*messaging.Delivery, err error) {
	if m.interrupted {
		out, err = m.readHeld(ctx)
	} else {
		out, err = m.receive(ctx, limit)
	}
	m.interrupted = err != nil
	return out, err
}

func (m *member) readHeld(ctx context.Context) (held []*messaging.Delivery, _ error) {
	for _, topic := range m.s.Topics {
		ds, err := m.reader.read(ctx, []any{"xreadgroup", "group", m.s.Group, m.name}, 0, []string{topic}, []string{"0"})
		if err != nil && !errcode.Is(err, errcode.NoGroup) {
			return held, m.Failure(err)
		}
		for _, d := range ds {
			d.Skipped = d.Skipped || (d.Plain && string(d.Value) == "{}") // the entry was deleted
		}
		held = append(held, ds...)
	}
	return held, nil
}
