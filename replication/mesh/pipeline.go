package mesh

import (
	"sync"

	"github.com/hashicorp/raft"
)

// pipeline wraps the pipeline of Raft's transport, which can block forever (https://github.com/hashicorp/raft/issues/612). Raft stops
// reading responses after a failed one, but may send once more. The transport delivers a response before it accepts the next request,
// so that send never returns, and neither the replication to the peer nor the group can shut down. In this wrapper, relay always
// drains the responses.
type pipeline struct {
	raft.AppendPipeline
	// responses is read by Raft. It is never closed.
	responses chan raft.AppendFuture
	closed    chan struct{} // closed by Close
	once      sync.Once
}

// dedicatedPipeline opens a pipeline with a connection of its own, for a peer that has no lanes.
func (t *transport) dedicatedPipeline(id raft.ServerID, target raft.ServerAddress) (raft.AppendPipeline, error) {
	inner, err := t.NetworkTransport.AppendEntriesPipeline(id, target)
	if err != nil {
		return nil, err
	}
	p := &pipeline{AppendPipeline: inner, responses: make(chan raft.AppendFuture), closed: make(chan struct{})}
	go p.relay()
	return p, nil
}

// AppendEntries implements raft.AppendPipeline.
func (p *pipeline) AppendEntries(args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) (raft.AppendFuture, error) {
	boundEntries(args)
	if hasLarge(args) {
		return nil, errLarge
	}
	return p.AppendPipeline.AppendEntries(args, resp)
}

// Consumer implements raft.AppendPipeline.
func (p *pipeline) Consumer() <-chan raft.AppendFuture { return p.responses }

// Close implements raft.AppendPipeline.
func (p *pipeline) Close() error {
	p.once.Do(func() { close(p.closed) })
	return p.AppendPipeline.Close()
}

// relay forwards responses in order. The backlog stays short: Raft is either reading it or about to close the pipeline.
func (p *pipeline) relay() {
	var waiting []raft.AppendFuture
	for {
		var to chan<- raft.AppendFuture
		var next raft.AppendFuture
		if len(waiting) > 0 {
			to, next = p.responses, waiting[0]
		}
		select {
		case answer := <-p.AppendPipeline.Consumer():
			waiting = append(waiting, answer)
		case to <- next:
			waiting = waiting[1:]
		case <-p.closed:
			return
		}
	}
}
