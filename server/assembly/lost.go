package assembly

import (
	"context"
	"encoding/json"
	"errors"

	"github.com/millrace-io/millrace/server/partitions/tiered"
)

// lostScope returns the nodes and partitions of the cluster. Each node of a standby repairs itself.
func (n *Node) lostScope() tiered.Scope {
	scope := tiered.Scope{Self: n.start.origin.Node}
	if n.membership == nil || n.partitions.Follows() {
		return scope
	}
	state := n.membership.Cluster.Meta.State()
	for _, member := range state.Nodes() {
		if member.ID != scope.Self {
			scope.Others = append(scope.Others, member.ID)
		}
	}
	for _, partition := range state.Layout() {
		scope.Partitions = append(scope.Partitions, partition.Number)
	}
	return scope
}

// LostEntries implements commands.Operator.
func (no node) LostEntries(verify bool) ([]byte, error) {
	ctx, cancel := no.n.life.untilStopped(context.Background())
	defer cancel()
	lost, err := no.n.partitions.Packer.Lost(ctx, no.n.lostScope(), verify)
	if err != nil {
		return nil, errors.New("the node is stopping")
	}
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
	ctx, cancel := n.life.untilStopped(context.Background())
	defer cancel()
	defer n.collector.Forget() // or health would still ask for this command
	return n.partitions.Packer.DropLost(ctx, n.lostScope(), digest)
}
