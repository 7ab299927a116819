package resp

import "github.com/millrace-io/millrace/replication"

// Router delivers requests to their partitions. Package server implements it. All methods are safe for concurrent use and never block.
type Router interface {
	// Route finds the partition of a request. It must be called before the request is passed to any other method. If it returns an
	// error, the error is the reply, and the request must not be submitted.
	Route(r *replication.Request) error
	// ReadNow runs reads immediately and in order on the caller's goroutine, for as long as the partition's read lock is available and
	// they can be answered. It returns how many it accepted, and whether another goroutine will run some of them. The caller must
	// Submit the rest.
	ReadNow(reqs []*replication.Request) (taken int, later bool)
	// Submit queues requests to run in order, after all earlier requests of their sessions. The caller may reuse the slice after
	// Submit returns.
	Submit(reqs []*replication.Request)
	// Queue is like Submit, for a caller that calls Help afterwards.
	Queue(reqs []*replication.Request)
	// Help lets an otherwise idle caller run the queued requests on its own goroutine. It returns when each request is answered or
	// blocked on a key. It returns false if other goroutines run the requests instead; they call Server.Flush afterwards.
	Help() bool
	// Busy reports whether earlier requests are being written to the log, so that new requests would have to wait. Server.Flush is
	// called when the write completes.
	Busy() bool
	// Cancel reports that the client of r, a blocking request, has disconnected. If r is blocked, it is unblocked and gets an empty
	// reply. If r has not run yet, it must not block: it is answered with whatever is available, or with an empty reply. If r is
	// already answered, Cancel does nothing.
	Cancel(r *replication.Request)
	// Unblock implements CLIENT UNBLOCK: it completes r with its null reply or with -UNBLOCKED. done is called once, from any
	// goroutine, and reports whether r was blocked.
	Unblock(r *replication.Request, withError bool, done func(unblocked bool))
	// Waits reports whether a request is currently blocked on a key, so that Unblock would unblock it.
	Waits(*replication.Request) bool
	// Stepwise reports whether the read of a group on a key may take several log entries. In doubt, it returns true.
	Stepwise(db int, key []byte) bool
	// Full reports whether a partition's queue is above its limit. Sessions are then throttled until Server.Resumed is called.
	Full() bool
}
