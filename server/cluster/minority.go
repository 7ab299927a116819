package cluster

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/server/cluster/meta"
)

// reconnectsWithin is how long a node may lack a quorum without a warning, as after a pause of its process.
const reconnectsWithin = 2 * time.Second

// watchMajority periodically logs a warning while this node cannot reach a quorum, and so cannot acknowledge writes.
func (ls *Links) watchMajority(ctx context.Context) {
	syncx.Every(ctx, warnEvery, func() {
		members, silent := ls.silent()
		if isMinority(members, len(silent)) && syncx.Sleep(ctx, reconnectsWithin) {
			members, silent = ls.silent()
		}
		if !isMinority(members, len(silent)) || ctx.Err() != nil {
			return
		}
		if ls.othersHaveQuorum() { // a recovery would split the cluster
			ls.c.o.Logger.Warn("the other nodes have a quorum, but this node cannot connect to it: check firewalls and routes",
				"code", "cluster-link-fault", "unreachable", strings.Join(silent, " "))
			return
		}
		ls.c.o.Logger.Warn("waiting for a quorum: start the unreachable nodes; if they are permanently lost, "+
			"stop this node and run millrace recover, which can lose the latest writes", "code", "cluster-no-quorum",
			"reachable", members-len(silent), "nodes", members, "unreachable", strings.Join(silent, " "),
			"command", "millrace recover --dir "+ls.c.o.Dir+" --to NEW")
	})
}

func (ls *Links) othersHaveQuorum() bool {
	return ls.c.Monitor.Assessment().CommitsWithout(votersOf(ls.c.Meta.meta.CommittedMembers()), ls.c.o.Node)
}

// Minority returns how many voters this node reaches, which may include itself, and how many there are. is reports whether it reaches no
// majority. The nodes that a new cluster still waits for count as unreachable voters.
func (ls *Links) Minority() (reached, members int, is bool) {
	members, silent := ls.silent()
	reached = members - len(silent)
	members = max(members, awaitedFounders(ls.c.Meta.State()))
	return reached, members, isMinority(members, members-reached)
}

func isMinority(members, silent int) bool { return members > 0 && members-silent <= members/2 }

// silent returns how many voters the cluster has, and the addresses of those that don't answer.
func (ls *Links) silent() (members int, silent []string) {
	known := ls.c.Meta.State().Nodes()
	if !ls.c.ready.Load() && ls.c.peers != nil {
		known = ls.c.peers.Nodes // use peers.json, because the meta state replayed so far may be stale
	}
	members, down := CountVoters(ls.c.Meta.State(), known, func(n meta.Node) bool { return ls.get(n.ID).up })
	for _, n := range down {
		silent = append(silent, n.Addr)
	}
	return members, silent
}

// CountVoters returns how many of the nodes vote in the meta group, and which of these are not up. If that group has a quorum but all
// nodes vote in some partition, it returns the same for that partition.
func CountVoters(s *meta.State, nodes []meta.Node, up func(meta.Node) bool) (voters int, down []meta.Node) {
	count := func(learners []uint64) (int, []meta.Node) {
		all := slices.DeleteFunc(slices.Clone(nodes), func(n meta.Node) bool { return n.Phase != meta.Member || slices.Contains(learners, n.ID) })
		return len(all), slices.DeleteFunc(all, up)
	}
	voters, down = count(Learners(s))
	if !isMinority(voters, len(down)) && slices.ContainsFunc(s.Layout(), func(p meta.Partition) bool { return p.Number != 0 && p.Nodes == nil }) {
		return count(nil)
	}
	return voters, down
}
