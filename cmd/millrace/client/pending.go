package client

import (
	"cmp"
	"context"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/redisconn"
)

// Pending is an entry that was delivered, and is not acknowledged.
type Pending struct {
	ID         string       `json:"id"`
	Consumer   display.Text `json:"consumer"`
	IdleMs     int64        `json:"idle_ms"`
	Deliveries int64        `json:"deliveries"`
}

// ParkedDeliveries is the lowest delivery count of a job that has failed permanently.
const ParkedDeliveries = 1_000_000_000

// Pending runs the extended form of XPENDING.
func (s *Session) Pending(ctx context.Context, args ...any) ([]Pending, error) {
	rows, err := s.Do(ctx, append([]any{"XPENDING"}, args...)...).Slice()
	all := make([]Pending, len(rows))
	for i, row := range rows {
		p := &all[i]
		err = cmp.Or(err, redisconn.Scan(redisconn.Value(row), &p.ID, (*string)(&p.Consumer), &p.IdleMs, &p.Deliveries))
	}
	return all, err
}
