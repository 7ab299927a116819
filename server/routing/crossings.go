package routing

import (
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/state/shares"
	"github.com/millrace-io/millrace/replication"
)

// CrossingsFor is how long a crossing is remembered at least.
const CrossingsFor = 10 * time.Minute

// Crossings knows which slots the commands have needed together that run in one partition only: a split between those would give
// them CROSSSLOT. It counts nothing before the first Turn.
type Crossings struct {
	now, before atomic.Pointer[reaches]
}

// reaches has for each slot the highest one that a command has needed with it.
type reaches struct {
	began time.Time
	of    [keyspace.Slots]atomic.Uint32
}

// Crossings implements Mover.
func (r *slotRouter) Crossings() *Crossings { return &r.crossings }

// Turn forgets what is old. One goroutine calls it from time to time.
func (c *Crossings) Turn(now time.Time) {
	if present := c.now.Load(); present == nil || now.Sub(present.began) >= CrossingsFor {
		c.before.Store(present)
		c.now.Store(&reaches{began: now})
	}
}

func (c *Crossings) note(q *replication.Request) {
	to := c.now.Load()
	if to == nil {
		return
	}
	if cmd, _ := q.Op.(*commands.Command); cmd != nil && (cmd.Spread != nil || len(KeysOf(q)) < 2) {
		return
	}
	low, high := uint16(keyspace.Slots), uint16(0)
	with := func(name []byte) {
		slot := keyspace.Slot(name)
		low, high = min(low, slot), max(high, slot)
	}
	for _, one := range append([]*replication.Request{q}, q.Exec...) {
		if one.Exec == nil {
			for _, k := range KeysOf(one) {
				with(one.Args[k.Index])
			}
		}
	}
	for i := range q.Watch {
		with(q.Watch[i].Key)
	}
	for low < high {
		if was := to.of[low].Load(); was >= uint32(high) || to.of[low].CompareAndSwap(was, uint32(high)) {
			return
		}
	}
}

// Runs returns the runs of slots that must stay together, ascending. false: it has not counted for CrossingsFor yet.
func (c *Crossings) Runs() (runs []shares.Run, sure bool) {
	now, before := c.now.Load(), c.before.Load()
	if before == nil {
		return nil, false
	}
	for slot := range uint16(keyspace.Slots) {
		end := uint16(max(now.of[slot].Load(), before.of[slot].Load())) + 1
		switch last := len(runs) - 1; {
		case end <= slot+1:
		case last >= 0 && slot < runs[last].End:
			runs[last].End = max(runs[last].End, end)
		default:
			runs = append(runs, shares.Run{First: slot, End: end})
		}
	}
	return runs, true
}
