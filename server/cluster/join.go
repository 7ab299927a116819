package cluster

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/replication/mesh"
	"github.com/millrace-io/millrace/server/cluster/meta"
	"github.com/millrace-io/millrace/server/cluster/rpc"
)

const (
	retryEvery = 500 * time.Millisecond
	// warnEvery is the time between two warnings that no node answers.
	warnEvery = 10 * time.Second
)

// joiner bootstraps or joins a cluster, admits joining nodes, and finds nodes whose addresses have changed.
type joiner struct {
	c *Cluster
}

// decodePeers returns the cluster in the response to a call, or the error of the call.
func decodePeers(j peersJSON, err error) (*Peers, error) {
	if err != nil {
		return nil, err
	}
	p, err := j.decode()
	if err != nil {
		return nil, fmt.Errorf("decode the node's response: %w", err)
	}
	return p, nil
}

// peersOf returns the content of peers.json for a state of the meta group.
func peersOf(s *meta.State) *Peers {
	text, _ := s.Setting(databasesSetting)
	databases, _ := strconv.Atoi(text)
	return &Peers{Cluster: s.Cluster(), Partitions: s.Partitions(), Databases: databases, Nodes: s.Nodes()}
}

func (jn *joiner) answerHello(_ context.Context, from mesh.Identity, _ rpc.None) (peersJSON, error) {
	s := jn.c.Meta.State()
	if !joinable(s) {
		return peersJSON{}, errNotYet
	}
	if from.Cluster == "" { // reject a new node before it creates its data directory
		if err := jn.checkAuthentication(); err != nil {
			return peersJSON{}, err
		}
	}
	return jn.describe(s), nil
}

// errNoSecret rejects a new node that could read all data without the password.
var errNoSecret = errors.New("the cluster has a password, so joining requires cluster-secret or a certificate: " +
	"stop all nodes, and start them with the same cluster-secret")

// checkAuthentication returns an error if clients must authenticate, but nodes need not.
func (jn *joiner) checkAuthentication() error {
	if !jn.c.o.NoAuthentication || jn.c.o.NeedsPassword == nil {
		return nil
	}
	switch needs, known := jn.c.o.NeedsPassword(); {
	case needs:
		return errNoSecret
	case !known:
		return rpc.ErrNotReady
	}
	return nil
}

// joinable reports whether the meta state has everything that a joining node needs: the cluster is bootstrapped, and its number of
// databases is stored.
func joinable(s *meta.State) bool {
	_, ok := s.Setting(databasesSetting)
	return s.Begun() && ok
}

var errNotYet = errors.New("the node has not joined its cluster yet")

// answerJoin adds the caller to the cluster, through this node's replica of the meta group.
func (jn *joiner) answerJoin(ctx context.Context, from mesh.Identity, n nodeJSON) (peersJSON, error) {
	if n.ID != meta.FormatID(from.Node) {
		return peersJSON{}, fmt.Errorf("node ID mismatch: node %s sent a join request for node %s", meta.FormatID(from.Node), n.ID)
	}
	if !joinable(jn.c.Meta.State()) {
		return peersJSON{}, errNotYet
	}
	if !jn.c.Meta.hasNode(from.Node) { // a member asks again after it has lost peers.json
		if err := jn.checkAuthentication(); err != nil {
			return peersJSON{}, err
		}
	}
	if err := checkLevel(jn.c.Meta.State(), n.Knows); err != nil {
		return peersJSON{}, err
	}
	if _, err := jn.c.Meta.propose(ctx, meta.CmdJoin, n.ID, n.Addr, n.Client, n.Name); err != nil {
		return peersJSON{}, err
	}
	return peersOf(jn.c.Meta.State()).encode(), nil
}

// reach joins the cluster that the data directory belongs to, unless peers.json shows that the node has already joined.
func (jn *joiner) reach(ctx context.Context) error {
	addrs := append([]string{}, jn.c.o.Join...)
	joined := false
	for _, n := range jn.c.peers.Nodes {
		joined = joined || n.ID == jn.c.o.Node
		if n.ID != jn.c.o.Node && n.Addr != jn.c.o.Addr {
			addrs = append(addrs, n.Addr)
		}
	}
	if joined {
		return nil // the mesh dials the nodes listed in peers.json
	}
	if len(addrs) == 0 {
		return errors.New("the node has not joined its cluster yet: start it with --join set to the address of a cluster member")
	}
	found, err := askEach(ctx, addrs, jn.c.o.Logger, jn.join)
	if err != nil {
		return jn.refusal(err)
	}
	jn.c.setPeers(found.Nodes)
	jn.c.Links.mu.Lock()
	for _, n := range found.Nodes {
		if l := jn.c.Links.linkLocked(n.ID); n.ID != jn.c.o.Node && l.addr == "" {
			l.addr = n.Addr
		}
	}
	jn.c.Links.mu.Unlock()
	if err := SavePeers(jn.c.o.FS, jn.c.o.Dir, found); err != nil {
		return fmt.Errorf("save the list of cluster nodes: %w", err)
	}
	return nil
}

// ErrHasData is returned when a node is configured to join but has the data directory of a standalone node. It would otherwise
// bootstrap a second cluster without the operator noticing.
var ErrHasData = errors.New("the data directory belongs to a standalone node, which cannot join a cluster: " +
	"start with an empty data directory, or without --join to create a cluster from this data")

// mayJoin returns ErrHasData if the node must not join with its data directory. It runs before any cluster state is written there.
func (jn *joiner) mayJoin() error {
	if jn.c.peers != nil || jn.c.o.Founds || len(jn.c.o.Join) == 0 && !jn.c.o.Joins {
		return nil
	}
	last, err := jn.c.o.Stores.Log.LastIndex()
	if err == nil && last == 0 {
		err = ErrHasData
	}
	return err
}

func (jn *joiner) join(ctx context.Context, addr string) (*Peers, error) {
	self := jn.c.self()
	self.Knows = jn.c.o.Program.MaxLevel
	_, cluster, err := requestJoin.CallAddr(ctx, jn.c.RPC, addr, self)
	return decodePeers(cluster, err)
}

// self returns the record that the meta group should have for this node.
func (c *Cluster) self() nodeJSON {
	c.mu.Lock()
	defer c.mu.Unlock()
	return nodeJSON{ID: meta.FormatID(c.o.Node), Addr: c.o.Addr, Client: c.client, Name: c.o.Name}
}

// askEach tries the addresses in turn until a node responds, or rejects this node permanently.
func askEach(ctx context.Context, addrs []string, logger interface{ Warn(string, ...any) },
	ask func(context.Context, string) (*Peers, error)) (*Peers, error) {
	var said time.Time
	for {
		var last error
		for _, addr := range addrs {
			try, cancel := context.WithTimeout(ctx, proposeWithin)
			found, err := ask(try, addr)
			cancel()
			if err == nil {
				return found, nil
			}
			last = fmt.Errorf("node at %s: %w", addr, err)
			if isPermanent(err) {
				return nil, last
			}
		}
		if now := time.Now(); now.Sub(said) > warnEvery {
			said = now
			logger.Warn("cannot find or create the cluster yet; retrying",
				"code", "cluster-join-failed", "addrs", strings.Join(addrs, " "), "err", last)
		}
		if !syncx.Sleep(ctx, retryEvery) {
			return nil, ctx.Err()
		}
	}
}

// isPermanent reports whether a retry would fail with the same error.
func isPermanent(err error) bool {
	var refused *mesh.RefusedError
	if errors.As(err, &refused) && (refused.TLS || refused.Copied && !refused.ByPeer) {
		// A retry may succeed, because the cause may be on the other node: a wrong certificate, or a copied data directory.
		return false
	}
	if errors.As(err, &refused) && !refused.NotNow {
		// Dialing this node's own address is not fatal, because all nodes may share one join list.
		return !errors.Is(err, rpc.ErrDialedSelf)
	}
	return errors.Is(err, rpc.ErrJoinRejected)
}

// refusal returns ErrRemoved if a peer reports that this node was removed, and otherwise err.
func (jn *joiner) refusal(err error) error {
	if errors.Is(err, rpc.ErrRemoved) {
		return jn.c.removedError()
	}
	return err
}

func (c *Cluster) removedError() error {
	return fmt.Errorf("node %s %v %s: %w", meta.FormatID(c.o.Node), rpc.ErrRemoved, c.o.Cluster, ErrRemoved)
}
