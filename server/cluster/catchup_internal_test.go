package cluster

import "testing"

// replayed is a replica that has its whole log, and has applied it up to applied.
type replayed struct {
	Group
	last, applied uint64
}

func (r replayed) LastIndex() uint64              { return r.last }
func (r replayed) Applied() uint64                { return r.applied }
func (r replayed) Level() uint32                  { return 1 }
func (r replayed) Leader() (uint64, uint64, bool) { return 0, 0, false }

// A node that is still applying its log after a start could lead, but not answer its
// clients.
func TestNodeThatReplaysItsLogIsNotClose(t *testing.T) {
	const last = 100_000
	for _, row := range []struct {
		applied uint64
		close   bool
	}{{0, false}, {last - maxBehind - 1, false}, {last - maxBehind, true}, {last, true}} {
		c := &Cluster{o: Options{Node: 1, Host: noHost{}}}
		c.Groups, c.reconciler = &Groups{c: c}, &reconciler{c}
		c.Groups.Add(1, replayed{last: last, applied: row.applied})
		if got := c.reconciler.isClose(t.Context(), c.Groups.group(1), 1); got != row.close {
			t.Errorf("%d of %d entries applied: close is %v", row.applied, last, got)
		}
	}
}

type noHost struct{ Host }

func (noHost) ReplicaStats(uint32) *ReplicaStats { return nil }
