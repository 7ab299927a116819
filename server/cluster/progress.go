package cluster

import (
	"context"
	"time"

	"github.com/millrace-io/millrace/internal/state/hashslot"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/replication/mesh"
	"github.com/millrace-io/millrace/server/cluster/rpc"
)

// Progress is the replication progress of one replica.
type Progress struct {
	Group uint32 `json:"group"`
	// Last is the last index in the replica's log, and Applied is its applied index.
	Last    uint64 `json:"last"`
	Applied uint64 `json:"applied"`
	// Leader is the group's leader according to the responding node, or 0 if unknown.
	Leader uint64 `json:"leader,omitempty"`
	Term   uint64 `json:"term,omitempty"`
	// Level is the log feature level that the replica has reached.
	Level uint32 `json:"level,omitempty"`

	// Members is the last committed configuration. Only a leader sends it.
	Members []replication.Member `json:"members,omitempty"`
	Stats   *ReplicaStats        `json:"figures,omitempty"` // nil for the meta group

	// Load, Program and RisesIn are set only for the meta group. RisesIn is the time until the cluster's log feature level is raised;
	// only the leader of the meta group sends it.
	Load    *Load         `json:"load,omitempty"`
	Program *Program      `json:"program,omitempty"`
	RisesIn time.Duration `json:"rises_in,omitempty"`
}

// ReplicaStats holds the statistics that a node reports for its replica of a partition.
type ReplicaStats struct {
	Share  hashslot.Assignment `json:"share"`
	Memory int64               `json:"memory"`           // size of the in-memory state, in bytes
	Packs  int64               `json:"packs"`            // bytes of cold entries
	Worked time.Duration       `json:"worked"`           // time spent on log entries since the replica started
	InUse  bool                `json:"in_use,omitempty"` // the replica still serves clients of this or another node
	// Added and Acknowledged count stream entries since the replica started.
	Added        uint64 `json:"added,omitempty"`
	Acknowledged uint64 `json:"acknowledged,omitempty"`
	// Waits describes what blocks the slot migration that this replica drives as leader. Stalled is set once the migration has been
	// blocked for some seconds.
	Waits   string `json:"waits,omitempty"`
	Stalled bool   `json:"stalled,omitempty"`
}

// Load is a node's resource usage. Sizes are in bytes, and 0 if unknown.
type Load struct {
	Zone      string `json:"zone,omitempty"`
	Memory    int64  `json:"memory"`
	MaxMemory int64  `json:"max_memory"` // the maxmemory setting, or else the machine's memory
	Disk      int64  `json:"disk"`
	DiskSize  int64  `json:"disk_size"`
	Reserve   int64  `json:"reserve,omitempty"` // disk space reserved for the log
	Full      bool   `json:"full,omitempty"`    // memory use exceeds maxmemory
	Missing   int64  `json:"missing,omitempty"` // cold entries that the node has yet to fetch
	// Unsplit holds the reasons why automatic splits have failed, by partition. The leader of the meta group sends it.
	Unsplit map[uint32]string `json:"unsplit,omitempty"`
	Backup  Backup            `json:"backup,omitzero"`
}

// Backup is the newest backup that a node has made or found.
type Backup struct {
	At    time.Time `json:"at"` // by the node's system clock
	File  string    `json:"file"`
	Bytes int64     `json:"bytes"`
	// Skew is how far that clock is ahead of the cluster's time.
	Skew *time.Duration `json:"skew,omitempty"`
}

// LocalTime returns At by the clock of a node with the given skew.
func (b Backup) LocalTime(skew time.Duration) time.Time {
	if b.Skew == nil {
		return b.At
	}
	return b.At.Add((skew - *b.Skew).Round(time.Second))
}

func (c *Cluster) ownProgress() []Progress {
	all := c.Groups.groups()
	list := make([]Progress, len(all))
	for i, g := range all {
		list[i] = c.progressIn(g)
	}
	return list
}

func (c *Cluster) answerReplicaProgress(_ context.Context, _ mesh.Identity, group uint32) (Progress, error) {
	if g := c.Groups.group(group); g != nil {
		return c.progressIn(g), nil
	}
	return Progress{}, nil
}

func (c *Cluster) progressIn(g *group) Progress {
	p := Progress{Group: g.number, Last: g.LastIndex(), Applied: g.Applied(), Level: g.Level()}
	if node, term, known := g.Leader(); known {
		p.Leader, p.Term = node, term
	}
	if p.Leader == c.o.Node {
		p.Members = g.CommittedMembers()
	}
	if g.number != metaGroup {
		p.Stats = c.o.Host.ReplicaStats(g.number - 1)
		return p
	}
	p.Program, p.Load = new(c.Versions.ownProgram()), new(c.o.Host.Load())
	if p.Leader == c.o.Node {
		p.RisesIn = time.Duration(c.Versions.risesIn.Load())
	}
	return p
}

// progress asks a node for the progress of its replicas.
func (c *Cluster) progress(ctx context.Context, node uint64) ([]Progress, error) {
	if node == c.o.Node {
		return c.ownProgress(), nil
	}
	list, err := getProgress.Call(ctx, c.RPC, node, rpc.None{})
	if err == nil {
		c.Versions.recordProgram(node, list)
	}
	return list, err
}
