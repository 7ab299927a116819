package raftshim

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/millrace-io/millrace/internal/syncx"
)

// Heartbeats are coalesced: the shim delays each one until the next tick of a clock that all groups share, so the transport sends the
// heartbeats of all groups to a node in one write, and gets their responses in one read.
//
// Each group still sends its own heartbeat, with its own term, and the follower's Raft still handles it. A leader whose Raft has stopped
// sending therefore times out as before, even if its node is reachable. Leases also stay sound. A quorum check counts only heartbeats
// of its own group that were numbered after the check began, a heartbeat is numbered before it is sent, and the follower grants no vote
// for an election timeout after receiving it. The lease runs from the start of the check, for half that time. Delaying a heartbeat
// changes none of this; counting another group's response, or an earlier one, would.

// heartbeatsPerTimeout is the number of ticks in an election timeout. Raft itself sends 10 to 20 heartbeats in that time.
const heartbeatsPerTimeout = 4

// heartbeats holds a leader's heartbeat state for each follower.
type heartbeats struct {
	followers sync.Map // *heartbeatState by raft.ServerID
}

type heartbeatState struct {
	tick    atomic.Int64  // the tick in which the last heartbeat was sent
	lastLog atomic.Uint64 // the follower's last index in its response to that heartbeat, or 0 if the heartbeat failed
}

func (h *heartbeats) to(id raft.ServerID) *heartbeatState {
	state, ok := h.followers.Load(id)
	if !ok {
		state, _ = h.followers.LoadOrStore(id, new(heartbeatState))
	}
	return state.(*heartbeatState)
}

// heartbeat sends a heartbeat at the next tick. It sends at once if the current tick had none, or if a quorum check needs the response.
func (sh *Shim) heartbeat(id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	follower, interval := sh.heartbeats.to(id), sh.opts.ElectionTimeout/heartbeatsPerTimeout
	node, _ := NodeOf(id)
	needed, checkBegins := sh.opts.QuorumCheck.needs(node)
	if !needed && follower.tick.Load() == syncx.Ticks(time.Now(), interval) {
		select {
		case <-syncx.NextTick(interval):
		case <-checkBegins:
		case <-sh.ended:
		}
	}
	follower.tick.Store(syncx.Ticks(time.Now(), interval))
	err := sh.appendEntries(id, target, args, resp)
	lastLog := resp.LastLog
	if err != nil {
		lastLog = 0
	}
	if follower.lastLog.Swap(lastLog) > lastLog {
		sh.opts.Links.Wake() // the follower may have restarted or lost entries, which only an append finds out (idle.go)
	}
	return err
}
