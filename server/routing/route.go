package routing

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/internal/broken"
	"github.com/millrace-io/millrace/internal/state/hashslot"
	"github.com/millrace-io/millrace/replication"
)

// Route maps a slot range to the partition that serves it.
type Route struct {
	ID replication.PartitionID
	hashslot.Assignment
	To Partition
}

// route is a Route in a routing table. When the partition's slots change, or it is reached differently, the route is paused, drained
// and replaced (reroute.go). For a single-partition request, Request.RouteState is its route.
type route struct {
	ID replication.PartitionID
	hashslot.Assignment
	// target is shared by successive routes to one partition, and is cleared when the table no longer uses the partition. An idle
	// connection may keep a request, and so a replaced route, for any time. That must not keep a dropped replica in memory.
	target *atomic.Pointer[Partition]

	paused   atomic.Bool // requests are held back
	replaced atomic.Bool // requests must be rerouted
	reading  atomic.Int32
	used     atomic.Bool // the partition has received a request through this route, or through one that it replaces
	drained  atomic.Bool // the partition has answered or returned all submitted requests
	draining bool        // owned by Run's goroutine

	mu       sync.Mutex // guards the fields below, and writes to paused and replaced
	since    time.Time  // when the pause began
	returned []*replication.Request
	held     []*replication.Request
}

func newRoute(r Route) *route {
	target := new(atomic.Pointer[Partition])
	target.Store(&r.To)
	p := &route{ID: r.ID, Assignment: r.Assignment, target: target}
	if p.unowned() {
		p.pause()
		p.drained.Store(true)
	}
	return p
}

// unownedRoute returns the placeholder for slots that no partition is known to own. It holds their requests until it is replaced.
func unownedRoute(slots hashslot.Range) Route {
	return Route{replication.Meta, hashslot.Assignment{Range: slots}, nowhere{}}
}

func (r *route) unowned() bool { return r.ID == replication.Meta }

// to returns the route's partition.
func (r *route) to() Partition { return *r.target.Load() }

// use returns the route's partition to a caller that passes requests to it.
func (r *route) use() Partition {
	if !r.used.Load() {
		r.used.Store(true)
	}
	return r.to()
}

// dispatch passes requests to the partition, or holds them while paused. It returns false if the route was replaced.
func (r *route) dispatch(reqs []*replication.Request, how func(Partition, []*replication.Request)) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case r.replaced.Load():
		return false
	case r.paused.Load():
		r.held = append(r.held, reqs...)
	default:
		how(r.use(), reqs)
	}
	return true
}

func (r *route) pause() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.pauseLocked()
}

func (r *route) pauseLocked() {
	if !r.paused.Swap(true) {
		r.since = time.Now()
	}
}

// holdReturned holds a request that the partition has returned. It returns false if the route was replaced.
func (r *route) holdReturned(q *replication.Request) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.replaced.Load() {
		return false
	}
	r.pauseLocked()
	r.returned = append(r.returned, q)
	return true
}

// replace marks the route as replaced, and returns its requests in arrival order.
func (r *route) replace() []*replication.Request {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.replaced.Store(true)
	return r.takeLocked()
}

// overdue removes and returns all requests if the pause began before the given time.
func (r *route) overdue(before time.Time) []*replication.Request {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.paused.Load() || r.since.After(before) {
		return nil
	}
	return r.takeLocked()
}

func (r *route) takeLocked() []*replication.Request {
	all := append(r.returned, r.held...)
	if broken.Is(broken.HeldRequestsOvertake) {
		all = append(r.held, r.returned...)
	}
	r.returned, r.held = nil, nil
	return all
}

// open ends the initial pause of a new route, unless it is unowned. first holds the requests of the routes that it replaces.
func (r *route) open(first []*replication.Request) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.held = append(first, r.held...)
	if r.unowned() {
		return
	}
	if len(r.held) > 0 {
		r.use().Submit(r.held)
	}
	r.held = nil
	r.paused.Store(false)
}

// readNow is Partition.ReadNow, unless the route is paused.
func (r *route) readNow(reqs []*replication.Request) (taken int, later bool) {
	r.reading.Add(1)
	defer r.reading.Add(-1)
	if r.paused.Load() {
		return 0, false
	}
	return r.use().ReadNow(reqs)
}

// assign records the route and its slot version in the request. It does not submit the request.
func (r *route) assign(q *replication.Request) { q.RouteState, q.SlotsVersion = r, r.Version }
