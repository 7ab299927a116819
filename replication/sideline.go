package replication

import "time"

// Fault is what keeps a node from serving the clients of a partition.
type Fault uint8

// The faults.
const (
	NoFault Fault = iota
	// Stalled means that the disk hangs, but no other node would do better. Requests time out as usual.
	Stalled
	// Bypassed means that other nodes serve the partition without this one. After bypassedFor, all
	// requests fail at once, so that clients move on as they would from a dead node.
	Bypassed
)

const bypassedFor = 750 * time.Millisecond

// Sideline sets the voters that cannot commit while the others can, which may include this node (see
// raftshim/sideline.go), and this node's own fault. It keeps the slice.
func (p *Partition) Sideline(nodes []uint64, own Fault) {
	p.group.links.Sideline(nodes)
	switch own {
	case NoFault:
		p.term.failFrom(time.Time{})
	case Stalled:
		p.term.failFrom(time.Now().Add(p.GiveUp))
	case Bypassed:
		p.term.failFrom(time.Now().Add(bypassedFor))
	}
}

// YieldTo sets the voters that should win an election rather than this node, which then campaigns late
// (see raftshim/yield.go). It keeps the slice.
func (p *Partition) YieldTo(nodes []uint64) { p.group.links.YieldTo(nodes) }
