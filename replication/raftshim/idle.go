package raftshim

import (
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/millrace-io/millrace/internal/syncx"
)

// A hashicorp/raft leader sends each follower an empty append every 50 to 100 ms, in addition to heartbeats, to tell it the commit
// index. Once a follower has the whole log and knows that it is committed, these appends carry no information. The shim then blocks
// Raft's replication goroutine, which also stops its timer, until there is a reason to send.

// idleTimeouts is the interval between the empty appends to an idle follower, in election timeouts. They are a fallback for events that
// nothing else reports, such as a replica that was closed and reopened between two heartbeats.
const idleTimeouts = 4

// idleAppends tracks the end of the log for the replication goroutines that are blocked.
type idleAppends struct {
	stored  atomic.Uint64 // the last index that Raft has begun to store
	blocked atomic.Int32
}

// logGrows unblocks the replication goroutines when Raft begins to store the entries up to last.
func (sh *Shim) logGrows(last uint64) {
	sh.idle.stored.Store(last)
	if sh.idle.blocked.Load() > 0 {
		sh.opts.Links.Wake()
	}
}

// AppendEntriesPipeline implements raft.Transport.
func (sh *Shim) AppendEntriesPipeline(id raft.ServerID, target raft.ServerAddress) (raft.AppendPipeline, error) {
	pipeline, err := sh.Transport.AppendEntriesPipeline(id, target)
	if err != nil {
		return nil, err
	}
	return &idlePipeline{AppendPipeline: sh.withEarlyAppends(pipeline), shim: sh, follower: sh.heartbeats.to(id)}, nil
}

// idlePipeline is the pipeline to one follower, without the redundant empty appends.
type idlePipeline struct {
	raft.AppendPipeline
	shim     *Shim
	follower *heartbeatState
	notified uint64 // the last entry, if the previous append was empty and reported that entry as committed; otherwise 0
}

// AppendEntries implements raft.AppendPipeline. It returns no future for an append that it omits; Raft does not use the future.
func (p *idlePipeline) AppendEntries(args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) (raft.AppendFuture, error) {
	last := args.PrevLogEntry
	switch {
	case len(args.Entries) > 0 || args.LeaderCommitIndex != last:
		p.notified = 0
	case p.notified != last || p.follower.lastLog.Load() != last:
		p.notified = last
	case p.shim.awaitLogGrowth(last):
		return nil, nil
	}
	if p.shim.sidelined() {
		return nil, errSidelined
	}
	p.shim.extendAppend(args)
	return p.AppendPipeline.AppendEntries(args, resp)
}

// awaitLogGrowth blocks while the log ends at last, and reports whether it has grown. It returns early when Links.Wake is called, which
// happens when a link, the members or the leader change, or when a follower needs attention.
func (sh *Shim) awaitLogGrowth(last uint64) bool {
	sh.idle.blocked.Add(1)
	defer sh.idle.blocked.Add(-1)
	changed := sh.opts.Links.nextChange()
	if sh.idle.stored.Load() == last {
		select {
		case <-changed:
		case <-sh.ended:
		case <-syncx.NextTick(idleTimeouts * sh.opts.ElectionTimeout):
		}
	}
	return sh.idle.stored.Load() != last
}
