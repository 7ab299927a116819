package cluster

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"github.com/millrace-io/millrace/server/cluster/meta"
	"github.com/millrace-io/millrace/storage/vfs"
)

const (
	PeersFile   = "peers.json"
	peersFormat = 1
)

// Peers is the cluster information that a node persists for its next start, when it needs the other nodes' addresses before it has the
// meta group's state. A joining node writes peers.json first in its data directory, so that a later start does not bootstrap a new
// cluster.
type Peers struct {
	Cluster    string
	Partitions uint32
	Databases  int // 0 if unknown
	Nodes      []meta.Node

	rules020 *bool // see peersJSON
}

// Addr returns the last known address of a node.
func (p *Peers) Addr(node uint64) (string, bool) {
	for _, n := range p.Nodes {
		if n.ID == node {
			return n.Addr, true
		}
	}
	return "", false
}

// ErrPeers is returned by LoadPeers for a corrupt file.
var ErrPeers = errors.New("is unreadable: delete the file, and start once with --join set to the address of another node")

// peersJSON is the encoding of Peers in peers.json and in RPCs.
type peersJSON struct {
	Format     int        `json:"format"`
	Cluster    string     `json:"cluster_id"`
	Partitions uint32     `json:"partitions"`
	Databases  int        `json:"databases,omitempty"`
	Nodes      []nodeJSON `json:"nodes"`
	Checksum   string     `json:"checksum,omitempty"`
	// Rules020 is the sender's Options.Rules020. It is nil in the file, and from versions before 0.5.0.
	Rules020 *bool `json:"rules_020,omitempty"`
}

type nodeJSON struct {
	ID     string `json:"id"`
	Order  uint32 `json:"order"`
	Phase  string `json:"phase"`
	Addr   string `json:"addr"`
	Client string `json:"client,omitempty"`
	Name   string `json:"name,omitempty"`
	// Knows is the highest log feature level that the node supports. It is sent in join requests, and is not stored in the file.
	Knows uint32 `json:"knows,omitempty"`
}

func (p *Peers) encode() peersJSON {
	j := peersJSON{Format: peersFormat, Cluster: p.Cluster, Partitions: p.Partitions, Databases: p.Databases, Nodes: []nodeJSON{}}
	for _, n := range p.Nodes {
		j.Nodes = append(j.Nodes, nodeJSON{ID: meta.FormatID(n.ID), Order: n.Order, Phase: n.Phase.String(), Addr: n.Addr, Client: n.Client, Name: n.Name})
	}
	j.Checksum = j.sum()
	return j
}

// sum returns the checksum of the other fields that every version knows.
func (j peersJSON) sum() string {
	j.Checksum, j.Rules020 = "", nil
	return checksum(j)
}

func (j peersJSON) decode() (*Peers, error) {
	switch {
	case j.Format != peersFormat:
		return nil, fmt.Errorf("format %d, expected %d", j.Format, peersFormat)
	case j.Checksum != j.sum():
		return nil, errors.New("checksum mismatch")
	case j.Cluster == "" || j.Partitions < 1 || j.Partitions > meta.MaxPartitions || len(j.Nodes) > meta.MaxNodes:
		return nil, fmt.Errorf("cluster %q, %d partitions, %d nodes", j.Cluster, j.Partitions, len(j.Nodes))
	}
	if j.Databases < 0 || j.Databases > maxDatabases {
		return nil, fmt.Errorf("%d databases", j.Databases)
	}
	p := &Peers{Cluster: j.Cluster, Partitions: j.Partitions, Databases: j.Databases, rules020: j.Rules020}
	for _, n := range j.Nodes {
		id, err := meta.ParseID(n.ID)
		if err != nil {
			return nil, err
		}
		p.Nodes = append(p.Nodes, meta.Node{ID: id, Order: n.Order, Phase: phase(n.Phase), Addr: n.Addr, Client: n.Client, Name: n.Name})
	}
	return p, nil
}

func phase(text string) meta.Phase {
	for p := meta.Joining; p <= meta.Leaving; p++ {
		if p.String() == text {
			return p
		}
	}
	return 0
}

// LoadPeers reads peers.json from a data directory. It returns nil if the file does not exist.
func LoadPeers(fsys vfs.FS, dir string) (*Peers, error) {
	b, err := readWhole(fsys, dir, PeersFile)
	if b == nil || err != nil {
		return nil, err
	}
	path := filepath.Join(dir, PeersFile)
	var j peersJSON
	if err := json.Unmarshal(b, &j); err != nil {
		return nil, fmt.Errorf("%s %w: %w", path, ErrPeers, err)
	}
	p, err := j.decode()
	if err != nil {
		return nil, fmt.Errorf("%s %w: %w", path, ErrPeers, err)
	}
	return p, nil
}

// SavePeers atomically replaces peers.json in a data directory. The new file is durable on return.
func SavePeers(fsys vfs.FS, dir string, p *Peers) error {
	return saveWhole(fsys, dir, PeersFile, p.encode())
}

// RemovePeers removes peers.json from a data directory, if it exists.
func RemovePeers(fsys vfs.FS, dir string) error {
	err := fsys.Remove(filepath.Join(dir, PeersFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	return fsys.SyncDir(dir)
}
