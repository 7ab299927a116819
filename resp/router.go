package resp

import "github.com/millrace-io/millrace/replication"

// Router takes requests to their partition. Implemented by server. All methods
// may be called from several goroutines and never block.
type Router interface {
	// Route finds the partition of a request, and must be called before all others. If it
	// returns an error, that is the reply, and the request must not be submitted.
	Route(r *replication.Request) error
	// ReadNow runs reads at once, in their order and on the caller's goroutine, as long as the
	// partition's read lock is free and they can be answered. It returns how many it has taken,
	// and whether another goroutine will run some of these. The caller must Submit the others.
	ReadNow(reqs []*replication.Request) (taken int, later bool)
	// Submit takes requests, which run in this order, after everything that their sessions
	// have submitted before. The caller may use the slice again on return.
	Submit(reqs []*replication.Request)
	// Queue is Submit for a caller that calls Help afterwards.
	Queue(reqs []*replication.Request)
	// Help is for a caller that has nothing else to do at the moment. It may run the waiting
	// requests on the caller's goroutine, and returns when each is filled or waits for a key.
	// false: other goroutines run them, and call Server.Flush afterwards.
	Help() bool
	// Busy reports whether earlier requests are on their way to the log, so that new ones
	// would wait for them. When that ends, Server.Flush is called.
	Busy() bool
	// Cancel says that the client of r, a request that may block, has disconnected. If r
	// waits, the wait ends and r is filled with an empty reply. If r has not run yet, it must
	// not begin to wait: it is filled with what it finds, or with an empty reply. If r is
	// already filled, nothing happens.
	Cancel(r *replication.Request)
	// Unblock implements CLIENT UNBLOCK: it ends the wait of r with its null reply or with
	// -UNBLOCKED. done is called once, from any goroutine, and gets whether r waited.
	Unblock(r *replication.Request, withError bool, done func(unblocked bool))
	// Waits reports whether a request waits for a key now, so that Unblock would end
	// its wait.
	Waits(*replication.Request) bool
	// Full reports whether a partition's queue is above its limit: sessions are then held
	// back until Server.Resumed is called.
	Full() bool
}
