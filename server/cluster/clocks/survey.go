package clocks

import (
	"context"
	"slices"
	"time"

	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/cluster/rpc"
)

// agreeWithin is the difference up to which two clocks count as equal.
const agreeWithin = time.Second

// readClock returns a node's system time in Unix ms.
var readClock = rpc.Method[rpc.None, int64]{Name: "clocks.Read", Timeout: time.Second}

// survey holds how far the system clock of each responding node is ahead of this node's, in ascending order. It includes this node.
type survey []time.Duration

// skew returns the range from the latest time that a majority has reached to the earliest that a majority has not passed.
func (s survey) skew() replication.Skew {
	return replication.Skew{Min: s[(len(s)-1)/2], Max: s[len(s)/2]}
}

// agreed returns the offset on which a majority of the members agree.
func (s survey) agreed(members int) (offset time.Duration, ok bool) {
	offset = s[len(s)/2] // every majority includes the median
	n := 0
	for _, other := range s {
		if (other - offset).Abs() <= agreeWithin {
			n++
		}
	}
	return offset, n > members/2
}

// measure reads the nodes' clocks, and updates the result of Skew.
func (m *Monitor) measure(ctx context.Context) survey {
	if m.o.Cluster == nil {
		return survey{0}
	}
	var members []uint64
	for _, n := range m.o.Cluster.State().Nodes() {
		members = append(members, n.ID)
	}
	s := m.read(ctx, m.o.Cluster.UpNodes())
	if _, ok := s.agreed(len(members)); !ok && len(s) < len(members) {
		s = m.read(ctx, members) // at startup, a node may respond before it counts as up
	}
	m.skew.Store(new(s.skew()))
	return s
}

func (m *Monitor) read(ctx context.Context, nodes []uint64) survey {
	s := survey{0}
	for _, offset := range syncx.Map(nodes, func(node uint64) *time.Duration { return m.offsetOf(ctx, node) }) {
		if offset != nil {
			s = append(s, *offset)
		}
	}
	slices.Sort(s)
	return s
}

// offsetOf returns how far another node's clock is ahead, or nil if that is unknown.
func (m *Monitor) offsetOf(ctx context.Context, node uint64) *time.Duration {
	if node == m.o.Self {
		return nil
	}
	began := time.Now()
	ms, err := readClock.Call(ctx, m.o.RPC, node, rpc.None{})
	if err != nil {
		return nil
	}
	now := m.o.Wall()
	transit := time.Since(began) / 2
	offset := time.UnixMilli(ms).Add(transit).Sub(now)
	if offset.Abs() <= agreeWithin+transit {
		offset = 0
	}
	return &offset
}
