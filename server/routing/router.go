package routing

import (
	"sync/atomic"

	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/resp"
)

// Partition is the part of replication.Partition that a router needs.
type Partition interface {
	Submit([]*replication.Request)
	Queue([]*replication.Request)
	ReadNow([]*replication.Request) (taken int, later bool)
	Cancel(*replication.Request)
	Unblock(r *replication.Request, withError bool, done func(unblocked bool))
	Waits(*replication.Request) bool
}

// Options are the node's partitions, and what else a router has to ask.
type Options struct {
	Partitions []Partition
	Solo       *replication.Solo // runs all partitions of a node on its own; nil in a cluster
	IsFull     func() bool       // whether sessions must be held back
	// While HasPacks is true, Foresee is called with each request before it is routed. It may set Load and Holds. Both may be nil.
	HasPacks *atomic.Bool
	Foresee  func(*replication.Request)
	Cursors  func() keyspace.Cursors // those that SCAN returns
}

func (o *Options) foresee(q *replication.Request) {
	if o.HasPacks != nil && o.HasPacks.Load() {
		o.Foresee(q)
	}
}

// Router is a resp.Router that also corrects the node's count of waiting requests.
type Router interface {
	resp.Router
	// Surplus returns how many waiting requests the partitions count too often: a request that
	// waits in three partitions is counted three times.
	Surplus() int
}

// New returns the router that takes requests to their partitions.
func New(o Options) Router {
	if p, ok := o.Partitions[0].(*replication.Partition); ok && len(o.Partitions) == 1 {
		return &lone{p, o}
	}
	return newSlotRouter(o)
}

// lone is the router of a node with one partition, which holds all slots. It calls the partition itself: another interface in
// between takes 3 % of a GET.
type lone struct {
	*replication.Partition
	o Options
}

// Route implements resp.Router.
func (r *lone) Route(q *replication.Request) error {
	r.o.foresee(q)
	return nil
}

// Full implements resp.Router.
func (r *lone) Full() bool { return r.o.IsFull() }

// Surplus implements Router.
func (r *lone) Surplus() int { return 0 }
