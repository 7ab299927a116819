package raftshim

import (
	"errors"
	"slices"
	"time"

	"github.com/hashicorp/raft"
)

// hashicorp/raft has no priorities: the first candidate with a complete log wins. A replica on
// probation therefore delays its pre-vote requests. It still becomes a candidate as early as before,
// because only then does Raft grant its vote to another. To Raft this is a slow network, so it is safe
// at any time. A leadership transfer has no pre-vote, and is not delayed.

// yieldTimeouts is for how many election timeouts after its last contact with a leader a replica
// yields. Raft notices a silent leader within that time.
const yieldTimeouts = 3

var errYielded = errors.New("this replica has left the election to another one")

// YieldTo sets the voters that should win an election rather than this replica. It keeps the slice.
func (l *Links) YieldTo(nodes []uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !slices.Equal(l.preferred, nodes) {
		l.preferred = nodes
		l.wakeLocked()
	}
}

func (l *Links) reachesPreferred() bool {
	l.mu.Lock()
	preferred := l.preferred
	l.mu.Unlock()
	return slices.ContainsFunc(preferred, l.Reaches)
}

// yield blocks while a preferred voter may win the election. It reports whether the request is still
// to be sent.
func (sh *Shim) yield(r *raft.RequestPreVoteRequest) bool {
	until := sh.raft.LastContact().Add(yieldTimeouts * sh.opts.ElectionTimeout)
	for {
		changed := sh.opts.Links.nextChange()
		if !time.Now().Before(until) || !sh.opts.Links.reachesPreferred() {
			return true
		}
		select {
		case <-sh.ended:
			return false
		case <-changed:
		case <-time.After(time.Until(until)):
		}
		if !sh.campaigns(r) || sh.mayNotCampaign() {
			return false
		}
	}
}
