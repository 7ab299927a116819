package raftshim

import (
	"errors"
	"time"

	"github.com/hashicorp/raft"
)

var errNoAnswer = errors.New("no response within the election timeout")

// TimeoutNow implements raft.Transport. It asks a node to start an election. The leader proposes nothing meanwhile, so TimeoutNow uses
// a shorter timeout than the transport.
func (sh *Shim) TimeoutNow(id raft.ServerID, target raft.ServerAddress, args *raft.TimeoutNowRequest, _ *raft.TimeoutNowResponse) error {
	done := make(chan error, 1)
	go func() { done <- sh.Transport.TimeoutNow(id, target, args, new(raft.TimeoutNowResponse)) }()
	timer := time.NewTimer(sh.opts.ElectionTimeout)
	defer timer.Stop()
	select {
	case err := <-done:
		return err
	case <-timer.C:
		return errNoAnswer
	}
}
