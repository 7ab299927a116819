package cluster

import (
	"context"
	"slices"
	"strconv"
	"time"

	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/cluster/meta"
)

// A cluster is bootstrapped with one voter. If it is created from a list of nodes, its operator expects
// replication from the first write, so no node serves clients until a majority of the listed nodes votes.

// foundersSetting holds the number of listed nodes until then. The cluster may shrink afterwards.
const foundersSetting = "founders"

// unplacedSetting holds the same number until the partitions of a new cluster are placed, if there are more
// listed nodes than replicas. Placing them at once spares each node a replica of every partition.
const unplacedSetting = "founders-unplaced"

// UnplacedFounders returns the value of unplacedSetting, or 0.
func UnplacedFounders(s *meta.State) int { return numberSetting(s, unplacedSetting) }

// EndFirstPlacement leaves any further placement to the usual rules.
func (m *Meta) EndFirstPlacement(ctx context.Context) error { return m.Unset(ctx, unplacedSetting) }

// awaitsPlacement reports whether a partition's leader should add no members yet. It waits only briefly,
// because a listed node may fail before it joins.
func (g *group) awaitsPlacement(s *meta.State) bool {
	const base, perNode = 5 * time.Second, 500 * time.Millisecond
	n := UnplacedFounders(s)
	if n == 0 || g.number <= metaGroup+1 {
		return false
	}
	p, _ := s.Partition(g.number - 1)
	return p.Nodes == nil && time.Since(g.ledSince) < base+time.Duration(n)*perNode
}

// AwaitedFounders returns the number of listed nodes while a new cluster waits for them, and otherwise 0.
func (c *Cluster) AwaitedFounders() int { return awaitedFounders(c.Meta.State()) }

// awaitedFounders returns the value of foundersSetting, or 0.
func awaitedFounders(s *meta.State) int { return numberSetting(s, foundersSetting) }

func numberSetting(s *meta.State, name string) int {
	text, _ := s.Setting(name)
	n, _ := strconv.Atoi(text)
	return n
}

// recordFounders runs before any node can join. It also saves peers.json: without that file, this node
// would search for a cluster after a crash, while the nodes that have begun to join wait for it.
func (jn *joiner) recordFounders(ctx context.Context, fresh bool) error {
	c := jn.c
	if c.o.Founders < 2 {
		return nil
	}
	if err := c.Meta.Set(ctx, foundersSetting, strconv.Itoa(c.o.Founders)); err != nil {
		return err
	}
	if fresh && c.o.Partitions > 1 && c.o.Replicas > 0 && c.o.Founders > c.o.Replicas {
		if err := c.Meta.Set(ctx, unplacedSetting, strconv.Itoa(c.o.Founders)); err != nil {
			return err
		}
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
		return n == 0 || c.hasVoters(ctx, n/2+1) && c.Meta.Unset(ctx, foundersSetting) == nil
	})
}

// hasVoters reports whether every group has n committed voters, or as many as it may have. Once partitions
// are placed, no node has all groups, so the leader of the meta group asks the others.
func (c *Cluster) hasVoters(ctx context.Context, n int) bool {
	state := c.Meta.State()
	lacks := func(group uint32, members []replication.Member) bool {
		return len(votersOf(members)) < c.votersNeeded(state, group, n)
	}
	if !state.Arranged() {
		return !slices.ContainsFunc(c.Groups.groups(), func(g *group) bool { return lacks(g.number, g.CommittedMembers()) })
	}
	return c.Meta.IsLeader() && !slices.ContainsFunc(c.Status(ctx).Groups, func(g GroupStatus) bool { return lacks(g.Number, g.Members) })
}

func (c *Cluster) votersNeeded(state *meta.State, group uint32, n int) int {
	if p, _ := state.Partition(group - 1); p.Nodes != nil {
		return min(n, len(p.Nodes))
	}
	if limit := c.o.Host.MaxVoters(); limit > 0 && len(learnersOfGroup(state, group)) > 0 {
		return min(n, limit)
	}
	return n
}
