package replication

import (
	"context"
	"fmt"
	"math"
	"time"
)

// Recovered is the state that was rebuilt from one replica's snapshot and log.
type Recovered struct {
	Checkpoint
	Head   Head
	Time   time.Time // of the last entry
	Voters []uint64  // the voters in the log's newest configuration
}

// Salvager is a StateMachine whose state may refer to unreadable data.
type Salvager interface {
	// Salvage removes those references. Recover calls it after the replay.
	Salvage() error
}

// Recover rebuilds a partition's state from the stores of one replica: the newest snapshot and the entire log after it, including
// entries that may be uncommitted. It does not modify the stores. The state can be written until ctx is canceled.
func Recover(ctx context.Context, sm StateMachine, o Options, from Stores) (*Recovered, error) {
	o.Flush, o.Fatal = func() {}, func(error) {} // there are no clients, and replay returns the error
	p := New(sm, o)
	p.stores = from
	defer context.AfterFunc(ctx, p.End)()
	if err := p.skipper.scanAll(); err != nil {
		return nil, fmt.Errorf("partition %s: %w", p.ID, err)
	}
	if _, err := p.applier.replay(ctx, math.MaxUint64); err != nil {
		return nil, fmt.Errorf("partition %s: %w", p.ID, err)
	}
	if s, ok := sm.(Salvager); ok {
		if err := s.Salvage(); err != nil {
			return nil, fmt.Errorf("partition %s: %w", p.ID, err)
		}
	}
	m, err := p.Checkpoint()
	if err != nil {
		return nil, err
	}
	m.s.stop = ctx.Done()
	return &Recovered{m, Head{p.Level(), p.state.time, p.state.index}, time.UnixMilli(p.state.time), votersOf(membersOf(p.group.logged()))}, nil
}
