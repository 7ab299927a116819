package jobs

import (
	"context"
	"errors"
	"sync/atomic"

	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/internal/marks"
	"github.com/millrace-io/millrace/messaging/millrace"
)

// Group is the consumer group of typed jobs, which is also the default of the Node.js and Python packages.
const Group = "workers"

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
	// Fair makes the queue serve the values of Options.Tenant in turn, so that the backlog of one does
	// not delay the others. Jobs without a tenant share one turn. Such a queue has neither keys nor
	// priorities. Set it before first use, in producers and workers, and convert an existing queue as
	// for Prioritized. A sharded topic needs KEY tenant, which it gets if Broker.Shards creates it.
	Fair bool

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

func (q *Queue) checkFields() error {
	switch {
	case q.name == "":
		return errors.New("the queue has no name")
	case q.Fair && q.Prioritized:
		return errors.New("a queue cannot be both Fair and Prioritized")
	}
	return nil
}

// shardKey returns the KEY with which the queue is created, if the broker has Shards.
func (q *Queue) shardKey() string {
	if q.Fair {
		return fieldTenant
	}
	return fieldKey
}

func (q *Queue) withShardKey(ctx context.Context) context.Context {
	return marks.WithShardKey(ctx, q.name, q.shardKey())
}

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
