package raftshim

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/hashicorp/raft"
)

// A snapshot may refer to files, which a follower receives before the snapshot. The transfer can take hours, during which Raft's
// replication goroutine for the follower blocks here. Heartbeats use a separate goroutine.

// supplyPoll is how often a leader that is sending the files of a snapshot checks whether the follower still needs them from it.
const supplyPoll = 100 * time.Millisecond

// errNewerSnapshot makes Raft retry with the newest snapshot. The log after the snapshot that it has opened may have been compacted.
var errNewerSnapshot = errors.New("a newer snapshot exists and will be sent instead")

var errDiverged = errors.New("the state of this replica has diverged, so it sends no snapshot")

// InstallSnapshot implements raft.Transport.
func (sh *Shim) InstallSnapshot(id raft.ServerID, target raft.ServerAddress, args *raft.InstallSnapshotRequest, resp *raft.InstallSnapshotResponse, data io.Reader) error {
	if sh.sidelined() {
		return errSidelined
	}
	if node, ok := NodeOf(id); ok && sh.opts.Supply != nil {
		switch index, err := sh.supplyInTerm(node, args.Term); {
		case err != nil:
			return fmt.Errorf("send cold entries: %w", err)
		case index > args.LastLogIndex:
			return errNewerSnapshot
		}
	}
	if sh.replica.Diverged() {
		return errDiverged
	}
	return sh.Transport.InstallSnapshot(id, target, args, resp, data)
}

// supplyInTerm sends a node the files that the newest snapshot refers to. It cancels the transfer when this replica is no longer the
// node's leader in that term.
func (sh *Shim) supplyInTerm(node, term uint64) (index uint64, err error) {
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		index, err = sh.opts.Supply(ctx, node)
	}()
	for running := true; running; {
		select {
		case <-done:
			running = false
		case <-sh.ended:
			running = false
		case <-time.After(supplyPoll):
			running = sh.replica.Leads(node, term)
		}
	}
	cancel()
	<-done
	return index, err
}
