package replication

import (
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"github.com/millrace-io/millrace/replication/entry"
)

const (
	// transferPoll is the retry interval for a proposal that Raft rejects because a leadership transfer is in progress.
	transferPoll = 10 * time.Millisecond
	// transferAgain is how long a leader waits before retrying a transfer to a node that did not take over. hashicorp/raft (issue 696)
	// passes each request to the node's replication goroutine, which may receive it much later. If a second request arrived meanwhile
	// and the term then ended, Raft would stay in the transfer state forever.
	transferAgain = 30 * time.Second
	// transferStuck is how long a leadership transfer may last before the node stops. It is many times the normal duration.
	transferStuck = 30 * time.Second
)

// ErrTransferFailed is returned if a leadership transfer to the same node has failed within the last transferAgain. After a failed
// transfer, it is also returned for every node until an entry has been committed.
var ErrTransferFailed = errors.New("a recent leadership transfer failed; try again shortly")

// ErrNoVoter is returned for a leadership transfer to a non-voter, which may lack committed entries because its acknowledgments do not
// count.
var ErrNoVoter = errors.New("the node is not a voter of this partition")

// errStuck stops the node: its Raft rejects all proposals, while the other nodes still consider it the leader.
var errStuck = errors.New("leadership transfer is stuck: restart the node")

// TransferTo transfers leadership to a node's replica. It returns nil once this replica is no longer the leader, or an error once it
// accepts proposals again. Node 0 means any suitable replica, for use when this node is about to stop; such attempts may be retried
// immediately.
func (p *Partition) TransferTo(node uint64) error {
	if node != 0 && !p.group.isVoter(node) {
		return fmt.Errorf("partition %s: transfer leadership: %w", p.ID, ErrNoVoter)
	}
	t := &p.transfer
	t.attempt <- struct{}{}
	defer func() { <-t.attempt }()
	if at, ok := t.failed[node]; t.unproven.Load() || ok && node != 0 && time.Since(at) < transferAgain {
		return fmt.Errorf("partition %s: transfer leadership: %w", p.ID, ErrTransferFailed)
	}
	p.group.links.Wake() // Raft may need the replication goroutines for the transfer (raftshim/idle.go)
	p.leadership.hold(true)
	defer p.leadership.hold(false)
	err := p.leadership.transferTo(node)
	if err == nil {
		delete(t.failed, node)
		return nil
	}
	if errors.Is(err, raft.ErrNotLeader) {
		return fmt.Errorf("partition %s: transfer leadership: %w", p.ID, ErrNotLeader)
	}
	if t.failed == nil {
		t.failed = make(map[uint64]time.Time)
	}
	t.failed[node] = time.Now()
	if lost := p.leadership.awaitProposals(); lost != nil {
		return nil
	}
	return fmt.Errorf("partition %s: transfer leadership: %w", p.ID, err)
}

func (ld *leadership) transferTo(node uint64) error {
	if node == 0 {
		return ld.p.group.await(ld.p.group.raft.LeadershipTransfer())
	}
	id := ServerID(node)
	return ld.p.group.await(ld.p.group.raft.LeadershipTransferToServer(id, raft.ServerAddress(id)))
}

// awaitProposals waits until Raft accepts proposals again after a failed transfer; Raft reports the failure before that. An error
// means that this replica is not the leader. awaitProposals does not wait for a commit: that is impossible while most nodes are out of
// space, and the caller may be the goroutine that must report the lack of space to the other nodes.
func (ld *leadership) awaitProposals() error {
	before := ld.p.group.raft.LastIndex()
	applied := make(chan error, 1)
	ld.p.transfer.unproven.Store(true)
	go func() {
		_, err := ld.proposeNothing()
		ld.p.transfer.unproven.Store(false)
		applied <- err
	}()
	tick := time.NewTicker(transferPoll)
	defer tick.Stop()
	for {
		select {
		case err := <-applied:
			return err
		case <-tick.C:
			logged := ld.p.group.raft.LastIndex() > before
			if ld.p.group.raft.State() != raft.Leader {
				return ErrNotLeader // Raft answers no proposal while it cannot store the new term
			}
			if logged {
				return nil
			}
		}
	}
}

// hold pauses the proposer if held is true, and resumes it otherwise.
func (ld *leadership) hold(held bool) {
	ld.p.transfer.hold(held)
	if !held {
		ld.p.proposer.wake()
		ld.p.Flush() // resumes the client sessions for which Busy returned true
	}
}

// proposeNothing logs an empty entry, waits until it is applied, and returns its index. An error means that this replica is not the
// leader. If a leadership transfer is still in progress, possibly from an earlier term, proposeNothing waits for it to end.
func (ld *leadership) proposeNothing() (index uint64, err error) {
	for began := time.Now(); ; {
		proposal := ld.p.group.raft.ApplyLog(raft.Log{Data: entry.AppendHeader(nil, ld.p.state.level.next(), 0)}, 0)
		err := ld.p.group.await(proposal)
		if err == nil {
			return proposal.Index(), nil
		}
		if !errors.Is(err, raft.ErrLeadershipTransferInProgress) {
			return 0, err
		}
		if time.Since(began) > transferStuck {
			err := fmt.Errorf("partition %s: %w", ld.p.ID, errStuck)
			ld.p.Fatal(err)
			return 0, err
		}
		select {
		case <-ld.p.stop:
			return 0, ErrStopped
		case <-time.After(transferPoll):
		}
	}
}
