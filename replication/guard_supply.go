package replication

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/hashicorp/raft"
)

// A snapshot may refer to files. A follower gets them before it gets the snapshot. That can take hours, in which Raft's goroutine for
// the follower waits here. Heartbeats have another one.

// supplyLook is how often a leader looks meanwhile whether it still has to.
const supplyLook = 100 * time.Millisecond

// errNewerSnapshot has Raft open the newest snapshot. The log behind the one that it has opened may be gone.
var errNewerSnapshot = errors.New("there is a newer snapshot, which comes next")

// InstallSnapshot implements raft.Transport.
func (g *guard) InstallSnapshot(id raft.ServerID, target raft.ServerAddress, args *raft.InstallSnapshotRequest, resp *raft.InstallSnapshotResponse, data io.Reader) error {
	if node, ok := nodeOf(id); ok && g.supply != nil {
		switch index, err := g.supplyInTerm(node, args.Term); {
		case err != nil:
			return fmt.Errorf("send old entries: %w", err)
		case index > args.LastLogIndex:
			return errNewerSnapshot
		}
	}
	return g.Transport.InstallSnapshot(id, target, args, resp, data)
}

// supplyInTerm calls supply, and ends it when this replica does not lead the node in that term any more.
func (g *guard) supplyInTerm(node, term uint64) (index uint64, err error) {
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		index, err = g.supply(ctx, node)
	}()
	for goOn := true; goOn; {
		select {
		case <-done:
			goOn = false
		case <-g.ended:
			goOn = false
		case <-time.After(supplyLook):
			goOn = g.group.leads(node, term)
		}
	}
	cancel()
	<-done
	return index, err
}
