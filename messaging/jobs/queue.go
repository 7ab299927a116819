package jobs

import (
	"context"
	"errors"
	"sync/atomic"

	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/millrace"
)

// Group is the consumer group of typed jobs, which is also the default of the Node.js and Python packages.
const Group = "workers"

var errNoName = errors.New("the queue has no name")

// Queue is a stream or a sharded topic with typed jobs. Its methods are safe for concurrent use, and
// retry through outages. It needs Millrace.
type Queue struct {
	// Prioritized makes the queue run the jobs with the highest Options.Priority first. Otherwise it keeps
	// the order of each Options.Key; it cannot do both. Set it before first use, in producers and workers.
	//
	// To convert an existing queue, stop its workers and unset ORDERBY or PRIORITYBY:
	//
	//	millrace group set jobs workers --unset order-by
	Prioritized bool

	broker     *millrace.Broker
	name       string
	status     messaging.Queue
	ownsBroker bool
	middleware *[]messaging.Middleware // a pointer, because Queue must stay comparable

	view       atomic.Pointer[view]
	refreshing atomic.Bool // a caller is reading a new view
}

// Open returns the queue with a name, on the server at a URL for millrace.Open. It connects lazily.
func Open(url, name string) (*Queue, error) {
	b, err := millrace.Open(url)
	if err != nil {
		return nil, err
	}
	q := NewQueue(b, name)
	q.ownsBroker = true
	return q, nil
}

// NewQueue returns the queue with a name, on a broker that it may share with others. The broker's
// Shards and Remember apply.
func NewQueue(b *millrace.Broker, name string) *Queue {
	return &Queue{broker: b, name: name, status: messaging.Queue{Broker: b, Topic: name, Group: Group}}
}

// SetMiddleware wraps each Add, with its retries. Call it before first use. Middleware receives the job
// as a message with the header "type". Headers that it adds, such as a trace context, become fields of
// the job, unless that is recurring. Other changes are ignored. For a Workflow, middleware receives the last
// step, and all steps get the headers.
func (q *Queue) SetMiddleware(outermostFirst ...messaging.Middleware) { q.middleware = &outermostFirst }

// Broker returns the queue's broker, for example to configure its retention.
func (q *Queue) Broker() *millrace.Broker { return q.broker }

// Close closes the connections if the queue is from Open.
func (q *Queue) Close() error {
	if !q.ownsBroker {
		return nil
	}
	return q.broker.Close()
}

// Job returns the status of a job, with its progress and its last error.
func (q *Queue) Job(ctx context.Context, id string) (messaging.Job, error) {
	return q.status.Job(ctx, id)
}

// Abort cancels a delayed, waiting or running job, or ends a recurring one, and reports whether it
// did. See messaging.Queue.Abort for its effect on a running handler.
func (q *Queue) Abort(ctx context.Context, id string) (aborted bool, err error) {
	return q.status.Abort(ctx, id)
}

// Counts returns the number of jobs in each state.
func (q *Queue) Counts(ctx context.Context) (messaging.Counts, error) { return q.status.Counts(ctx) }
