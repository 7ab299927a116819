package mesh

import (
	"cmp"
	"errors"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/millrace-io/millrace/internal/broken"
)

const (
	// pipelineDepth is the maximum number of appends of one group that await a peer's response.
	pipelineDepth = maxQueuedRequests - 1
	// shallowDepth applies unless the network causes most of the latency. More appends would only queue at
	// the peer, which syncs each one separately.
	shallowDepth = 4
	// pipelineBacklog is the maximum number of responses that Raft has not read yet.
	pipelineBacklog = 4 * pipelineDepth
)

// errBacklog makes Raft close the pipeline. Raft stops reading responses after a failed one, and a send must not block then.
var errBacklog = errors.New("too many unread responses in the pipeline")

// lanePipeline is a raft.AppendPipeline on the lanes to a peer. AppendEntries and AppendEarly must not run concurrently.
type lanePipeline struct {
	mesh  *Mesh
	node  uint64
	group uint32

	lane      *lane         // the lane of the latest request
	inFlight  chan struct{} // holds one element for each request that awaits its response
	responses chan raft.AppendFuture
	latency   atomic.Int64 // of the latest response, in ns
}

func newLanePipeline(m *Mesh, node uint64, group uint32) *lanePipeline {
	return &lanePipeline{
		mesh: m, node: node, group: group,
		inFlight: make(chan struct{}, pipelineDepth), responses: make(chan raft.AppendFuture, pipelineBacklog),
	}
}

// AppendEntries implements raft.AppendPipeline.
func (p *lanePipeline) AppendEntries(args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) (raft.AppendFuture, error) {
	boundEntries(args)
	if hasLarge(args) {
		return nil, errLarge
	}
	p.drainTo(p.depth() - 1)
	reserved, err := p.reserve(entriesSize(args))
	if err != nil {
		return nil, err
	}
	p.inFlight <- struct{}{}
	if len(p.responses) > pipelineBacklog-pipelineDepth {
		<-p.inFlight
		p.lane.budget.Release(reserved)
		return nil, errBacklog
	}
	f := &appendFuture{start: time.Now(), request: args, response: resp, done: make(chan struct{})}
	p.lane.start(p.group, args, exchange{resp, reserved, func(err error) { p.finish(f, err) }})
	return f, nil
}

// AppendEarly implements raftshim.EarlyAppender.
func (p *lanePipeline) AppendEarly(args *raft.AppendEntriesRequest) (stored func(error)) {
	size := entriesSize(args)
	if p.lane == nil || size > expressBudget || len(p.inFlight) >= p.depth() || len(p.responses) > pipelineBacklog-pipelineDepth {
		return nil
	}
	if express, ok := p.mesh.lanes.Load(laneKey{p.node, forExpress}); ok && len(p.inFlight) == 0 {
		p.lane = express.(*lane)
	}
	if !p.lane.budget.TryAcquire(size) {
		return nil
	}
	p.inFlight <- struct{}{}
	f := &appendFuture{start: time.Now(), request: args, response: new(raft.AppendEntriesResponse), done: make(chan struct{})}
	var first atomic.Pointer[error] // the result of the exchange or of the store, whichever has ended first
	ended := func(err error) {
		if other := first.Swap(&err); other != nil {
			p.finish(f, cmp.Or(err, *other))
		}
	}
	p.lane.start(p.group, args, exchange{f.response, size, ended})
	if broken.Is(broken.EarlyResponseCounts) {
		ended(nil)
		return func(error) {}
	}
	return ended
}

// reserve selects the lane for the next request, and reserves its budget. Requests on different lanes could overtake each other, so
// the pipeline changes lanes only when no request is in flight.
func (p *lanePipeline) reserve(size int64) (reserved int64, err error) {
	if len(p.inFlight) > 0 {
		if p.lane.budget.TryAcquire(size) {
			return size, nil
		}
		p.drainTo(0)
	}
	p.lane, reserved, err = p.mesh.reserveLane(p.node, size)
	return reserved, err
}

// RoundTrip implements raftshim.EarlyAppender.
func (p *lanePipeline) RoundTrip() time.Duration {
	if express, ok := p.mesh.lanes.Load(laneKey{p.node, forExpress}); ok {
		return time.Duration(express.(*lane).roundTrip.Load())
	}
	return 0
}

// depth returns how many requests may be in flight now.
func (p *lanePipeline) depth() int {
	if p.lane != nil && p.latency.Load() < 2*p.lane.roundTrip.Load() {
		return pipelineDepth
	}
	return shallowDepth
}

// drainTo blocks until at most n requests are in flight.
func (p *lanePipeline) drainTo(n int) {
	if len(p.inFlight) <= n {
		return
	}
	for range pipelineDepth - n {
		p.inFlight <- struct{}{}
	}
	for range pipelineDepth - n {
		<-p.inFlight
	}
}

func (p *lanePipeline) finish(f *appendFuture, err error) {
	if err != nil {
		f.err, *f.response = err, raft.AppendEntriesResponse{} // Raft ignores the error, and reads only the response
	}
	p.latency.Store(int64(time.Since(f.start)))
	close(f.done)
	p.responses <- f // never blocks: AppendEntries has left space for all requests in flight
	<-p.inFlight
}

// Consumer implements raft.AppendPipeline.
func (p *lanePipeline) Consumer() <-chan raft.AppendFuture { return p.responses }

// Close implements raft.AppendPipeline. Requests in flight end by themselves.
func (p *lanePipeline) Close() error { return nil }

// appendFuture implements raft.AppendFuture.
type appendFuture struct {
	start    time.Time
	request  *raft.AppendEntriesRequest
	response *raft.AppendEntriesResponse
	err      error
	done     chan struct{} // closed when response and err are set
}

func (f *appendFuture) Start() time.Time                      { return f.start }
func (f *appendFuture) Request() *raft.AppendEntriesRequest   { return f.request }
func (f *appendFuture) Response() *raft.AppendEntriesResponse { return f.response }

func (f *appendFuture) Error() error {
	<-f.done
	return f.err
}
