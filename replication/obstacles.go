package replication

import (
	"errors"
	"time"
)

// Obstacles are what keeps the clients of this node from changing a partition. Some pass by themselves.
type Obstacles struct {
	NoLeader  bool
	CatchesUp bool          // this replica's log had no room, and lacks entries
	NoRoom    bool          // too few voters have room in their logs
	Oldest    time.Duration // the age of the oldest change whose outcome is not known
}

// Obstacles returns what stands in the way now. Room in this node's own log is a matter of all partitions: see Options.Refuse.
func (p *Partition) Obstacles() Obstacles {
	if p.Solo != nil || p.term.alone.Load() || p.Follows() {
		return Obstacles{}
	}
	_, _, known := p.Leader()
	o := Obstacles{NoLeader: !known, NoRoom: p.room.refusalOfGroup() != nil}
	if p.group.opened.Load() {
		o.CatchesUp = errors.Is(p.room.refusalHere(), errCatchesUp)
	}
	if oldest, waits := p.outbox.oldest(); waits {
		o.Oldest = time.Since(oldest)
	}
	return o
}
