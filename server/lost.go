package server

import (
	"context"
	"encoding/json"
	"errors"
)

// LostEntries implements commands.Operator.
func (no node) LostEntries(verify bool) ([]byte, error) {
	packer := no.n.partitions.Packer
	if verify {
		ctx, cancel := no.n.life.untilStopped(context.Background())
		defer cancel()
		if packer.VerifyAll(ctx) != nil {
			return nil, errors.New("the node is stopping")
		}
	}
	lost := packer.Lost()
	if lost.Entries > 0 {
		report := no.n.collector.Report()
		lost.Copies = report.CopiesOfLost()
	}
	return json.Marshal(lost)
}

// DropLost implements commands.Operator.
func (no node) DropLost(digest string) (entries uint64, err error) {
	n := no.n
	if n.partitions.Follows() {
		return 0, errors.New("READONLY a standby cannot delete entries: it restores them from the archive")
	}
	var others []uint64
	if n.membership != nil {
		for _, member := range n.membership.Cluster.Meta.State().Nodes() {
			if member.ID != n.start.origin.Node {
				others = append(others, member.ID)
			}
		}
	}
	ctx, cancel := n.life.untilStopped(context.Background())
	defer cancel()
	defer n.collector.Forget() // or health would still ask for this command
	dropped, err := n.partitions.Packer.DropLost(ctx, digest, others)
	if dropped.Entries > 0 {
		n.logger.Warn("lost entries were deleted on request", "code", "pack-entries-dropped", "entries", dropped.Entries, "ranges", len(dropped.Ranges))
	}
	return dropped.Entries, err
}
