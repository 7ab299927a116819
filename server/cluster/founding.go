package cluster

import (
	"context"
	"slices"
	"strconv"

	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/server/cluster/meta"
)

// A cluster is bootstrapped with one voter. If it is created from a list of nodes, its operator expects
// replication from the first write, so no node serves clients until a majority of the listed nodes votes.

// foundersSetting holds the number of listed nodes until then. The cluster may shrink afterwards.
const foundersSetting = "founders"

// awaitedFounders returns the value of foundersSetting, or 0.
func awaitedFounders(s *meta.State) int {
	text, _ := s.Setting(foundersSetting)
	n, _ := strconv.Atoi(text)
	return n
}

// recordFounders runs before any node can join. It also saves peers.json: without that file, this node
// would search for a cluster after a crash, while the nodes that have begun to join wait for it.
func (jn *joiner) recordFounders(ctx context.Context) error {
	c := jn.c
	if c.o.Founders < 2 || joinable(c.Meta.State()) {
		return nil
	}
	if err := c.Meta.Set(ctx, foundersSetting, strconv.Itoa(c.o.Founders)); err != nil {
		return err
	}
	return SavePeers(c.o.FS, c.o.Dir, c.peersToSave(c.Meta.State()))
}

// peersToSave returns the content of peers.json. It lists this node as joining while the cluster waits
// for its founders, because a restarted member serves commands such as ACL SETUSER before it is ready.
func (c *Cluster) peersToSave(s *meta.State) *Peers {
	p := peersOf(s)
	at := slices.IndexFunc(p.Nodes, func(n meta.Node) bool { return n.ID == c.o.Node })
	if at >= 0 && awaitedFounders(s) > 0 {
		p.Nodes = slices.Clone(p.Nodes)
		p.Nodes[at].Phase = meta.Joining
	}
	return p
}

// AwaitFounders blocks until a new cluster has enough voters to serve clients. Call it after Ready.
func (c *Cluster) AwaitFounders(ctx context.Context) error {
	if n := awaitedFounders(c.Meta.State()); n > 0 {
		c.o.Logger.Info("waiting until a majority of the nodes listed in join are voters", "nodes", n)
	}
	return syncx.Until(ctx, busyPace, func() bool {
		n := awaitedFounders(c.Meta.State())
		return n == 0 || c.hasVoters(n/2+1) && c.Meta.Unset(ctx, foundersSetting) == nil
	})
}

// hasVoters reports whether every group has n committed voters, or as many as it may have.
func (c *Cluster) hasVoters(n int) bool {
	state := c.Meta.State()
	return !slices.ContainsFunc(c.Groups.groups(), func(g *group) bool {
		needed := n
		if p, _ := state.Partition(g.number - 1); p.Nodes != nil {
			needed = min(n, len(p.Nodes))
		} else if limit := c.o.Host.MaxVoters(); limit > 0 && len(g.learners(state)) > 0 {
			needed = min(n, limit)
		}
		return len(votersOf(g.CommittedMembers())) < needed
	})
}
