package raftshim

import (
	"errors"
	"strconv"
	"strings"
	"time"

	"github.com/hashicorp/raft"
)

// TimeoutNow starts an election in which the voters ignore their leader. That is safe only in the
// term in which it was sent, whose leader has given up its lease. hashicorp/raft's message has no
// term, so the shim appends it to the sender's address, which Raft does not read.

const termSeparator = "@"

var (
	errNoAnswer     = errors.New("no response within the election timeout")
	errLateTransfer = errors.New("the leadership transfer belongs to another term")
)

// TimeoutNow implements raft.Transport. It asks a node to start an election. The leader proposes nothing meanwhile, so TimeoutNow uses
// a shorter timeout than the transport.
func (sh *Shim) TimeoutNow(id raft.ServerID, target raft.ServerAddress, args *raft.TimeoutNowRequest, _ *raft.TimeoutNowResponse) error {
	term := sh.raft.CurrentTerm()
	if sh.raft.State() != raft.Leader || sh.raft.CurrentTerm() != term {
		return errLateTransfer
	}
	sh.replica.RevokeLease(term)
	request := *args
	request.Addr = []byte(string(args.Addr) + termSeparator + strconv.FormatUint(term, 10))
	done := make(chan error, 1)
	go func() { done <- sh.Transport.TimeoutNow(id, target, &request, new(raft.TimeoutNowResponse)) }()
	timer := time.NewTimer(sh.opts.ElectionTimeout)
	defer timer.Stop()
	select {
	case err := <-done:
		return err
	case <-timer.C:
		return errNoAnswer
	}
}

// refusesLateTransfer rejects a TimeoutNow of another term. Versions before 0.6.0 send no term, so
// their message must come from the current leader.
func (sh *Shim) refusesLateTransfer(rpc raft.RPC) bool {
	r, ok := rpc.Command.(*raft.TimeoutNowRequest)
	if !ok {
		return false
	}
	term := sh.raft.CurrentTerm()
	_, leader := sh.raft.LeaderWithID()
	current := leader == raft.ServerID(r.ID)
	if _, sent, found := strings.Cut(string(r.Addr), termSeparator); found {
		current = sent == strconv.FormatUint(term, 10)
	}
	if !current {
		rpc.Respond(&raft.TimeoutNowResponse{}, errLateTransfer)
		return true
	}
	sh.transferredIn.Store(term)
	return false
}

// mayIgnoreLeader reports whether a vote request may be part of a leadership transfer. Raft's own
// timer can change the term before it handles a TimeoutNow, and the sender can demote this replica
// while the message is in flight.
func (sh *Shim) mayIgnoreLeader(r *raft.RequestVoteRequest) bool {
	servers, err := sh.replica.Servers()
	return err == nil && r.Term == sh.transferredIn.Load()+1 && hasVote(servers, sh.opts.Node)
}
