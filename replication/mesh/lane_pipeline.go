package mesh

import (
	"errors"
	"time"

	"github.com/hashicorp/raft"
)

const (
	// pipelineDepth is the maximum number of appends of one group that await a peer's response.
	pipelineDepth = 4
	// pipelineBacklog is the maximum number of responses that Raft has not read yet.
	pipelineBacklog = 16 * pipelineDepth
)

// errBacklog makes Raft close the pipeline. Raft stops reading responses after a failed one, and a send must not block then.
var errBacklog = errors.New("too many unread responses in the pipeline")

// lanePipeline is a raft.AppendPipeline on the lanes to a peer. Raft calls AppendEntries from one goroutine.
type lanePipeline struct {
	mesh  *Mesh
	node  uint64
	group uint32

	lane      *lane         // the lane of the latest request
	inFlight  chan struct{} // holds one element for each request that awaits its response
	responses chan raft.AppendFuture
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

// reserve selects the lane for the next request, and reserves its budget. Requests on different lanes could overtake each other, so
// the pipeline changes lanes only when no request is in flight.
func (p *lanePipeline) reserve(size int64) (reserved int64, err error) {
	if len(p.inFlight) > 0 {
		if p.lane.budget.TryAcquire(size) {
			return size, nil
		}
		p.drain()
	}
	p.lane, reserved, err = p.mesh.reserveLane(p.node, size)
	return reserved, err
}

// drain blocks until no request is in flight.
func (p *lanePipeline) drain() {
	for range pipelineDepth {
		p.inFlight <- struct{}{}
	}
	for range pipelineDepth {
		<-p.inFlight
	}
}

func (p *lanePipeline) finish(f *appendFuture, err error) {
	if err != nil {
		f.err, *f.response = err, raft.AppendEntriesResponse{} // Raft ignores the error, and reads only the response
	}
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
