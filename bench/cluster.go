//go:build linux

package main

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/millrace-io/millrace/bench/load"
	"github.com/millrace-io/millrace/internal/testing/ports"
)

// cluster starts a cluster and returns one of its nodes. It reuses a running cluster, because forming one takes seconds.
func (b *bench) cluster(k kind, mode fsync, nodes int) (*server, error) {
	if s := b.clusters[k]; s != nil {
		return s, nil
	}
	if k == rabbitmq {
		return b.rabbitCluster(nodes)
	}
	members, err := b.members(k, mode, nodes)
	if err == nil {
		b.clusters[k] = members[0]
		err = runAll(members)
	}
	if err != nil {
		return nil, fmt.Errorf("cluster of %s: %w", k, err)
	}
	j := &job{server: members[0], bench: b}
	switch k {
	case millrace, released:
		return members[0], j.awaitStable()
	case redis, valkey:
		return members[0], awaitReplicas(members)
	}
	return members[0], j.awaitElected()
}

// awaitReplicas waits until the other Redis servers replicate the first.
func awaitReplicas(members []*server) error {
	_, err := members[0].do("WAIT", strconv.Itoa(len(members)-1), "0")
	return err
}

// runAll starts the nodes in order. Each node joins the ones started before it.
func runAll(members []*server) error {
	for _, s := range members {
		if err := s.run(); err != nil {
			return err
		}
	}
	return nil
}

// members returns the nodes of a cluster, not started yet.
func (b *bench) members(k kind, mode fsync, nodes int) ([]*server, error) {
	members, links := make([]*server, nodes), make([]string, nodes)
	for i := range members {
		dir, err := os.MkdirTemp(b.dir, string(k)+"-")
		if err != nil {
			return nil, err
		}
		addr, err := ports.Addr()
		if err != nil {
			return nil, err
		}
		if links[i], err = ports.Addr(); err != nil {
			return nil, err
		}
		members[i] = &server{kind: k, addr: addr, dir: dir, args: b.arguments(k, mode, addr, dir), members: members}
	}
	for i, s := range members {
		if s.isNATS() {
			if err := writeConf(s.dir, s.addr, k, routes(nodeName(i), links, i)...); err != nil {
				return nil, err
			}
			continue
		}
		if k == redis || k == valkey {
			if host, port, _ := strings.Cut(members[0].addr, ":"); i > 0 {
				s.args = append(s.args, "--replicaof", host, port)
			}
			continue
		}
		s.args = append(profileEach(s.args, i), "--cluster-addr", links[i], "--cluster-secret", "bench")
		if i > 0 {
			s.args = append(s.args, "--join", links[0])
		}
	}
	return members, nil
}

// nodeName returns the name of the i-th node in NATS.
func nodeName(i int) string { return fmt.Sprintf("n%d", i) }

// routes returns the lines in a nats-server's configuration that make it a member of a cluster.
func routes(name string, links []string, i int) []string {
	urls := make([]string, len(links))
	for k, l := range links {
		urls[k] = "nats://" + l
	}
	return []string{
		"server_name: " + name,
		"cluster {", "  name: bench", "  listen: " + links[i], "  routes: [" + strings.Join(urls, ", ") + "]", "}",
	}
}

// profileEach gives node i its own profile files, by adding a suffix to their names.
func profileEach(args []string, i int) []string {
	args = slices.Clone(args)
	for k, a := range args {
		if k > 0 && (args[k-1] == "--cpuprofile" || args[k-1] == "--trace") {
			args[k] = fmt.Sprintf("%s.%d", a, i)
		}
	}
	return args
}

// stopClusters stops all clusters.
func (b *bench) stopClusters() {
	for _, s := range b.clusters {
		for _, m := range s.members {
			if m.cmd != nil && m.cmd.Process != nil {
				m.stop()
			}
		}
	}
	clear(b.clusters)
}

// at returns a copy of the job that sends its commands to s.
func (j *job) at(s *server) *job {
	other := *j
	other.server = s
	return &other
}

// onEach calls fn once per node, with a job that sends its commands to that node.
func (j *job) onEach(fn func(*job) error) error {
	if j.members == nil {
		return fn(j)
	}
	for _, s := range j.members {
		if err := fn(j.at(s)); err != nil {
			return fmt.Errorf("node %s: %w", s.addr, err)
		}
	}
	return nil
}

// expectOnEach calls expectInt on each node: a read through any node must see all acknowledged writes.
func (j *job) expectOnEach(want int, args ...string) error {
	return j.onEach(func(at *job) error { return at.expectInt(want, args...) })
}

// clientAddrs returns the addresses that clients connect to, round-robin.
func (j *job) clientAddrs() []string {
	if !j.spread {
		return []string{j.addr}
	}
	addrs := make([]string, len(j.members))
	for i, s := range j.members {
		addrs[i] = s.addr
	}
	return addrs
}

// stableTimeout is the maximum time for the nodes to form a cluster.
const stableTimeout = 2 * time.Minute

// awaitStable waits until all Millrace nodes are caught-up voters and the node with the lowest ID is the leader. That node is the
// preferred leader of the only partition, so leadership will not move again.
func (j *job) awaitStable() error {
	var state string
	for deadline := time.Now().Add(stableTimeout); time.Now().Before(deadline); time.Sleep(20 * time.Millisecond) {
		leader, err := j.leader()
		if err != nil {
			state = err.Error()
			continue
		}
		nodes, err := j.at(leader).nodes()
		if err != nil {
			state = err.Error()
			continue
		}
		state = whyUnstable(nodes, len(j.members))
		if state == "" {
			return nil
		}
	}
	return fmt.Errorf("the cluster is not settled after %v: %s", stableTimeout, state)
}

// whyUnstable returns the reason why the cluster is not yet stable, or "" if it is. nodes is the leader's reply to MILLRACE NODES.
func whyUnstable(nodes []map[string]string, want int) string {
	if len(nodes) != want {
		return fmt.Sprintf("%d nodes", len(nodes))
	}
	lowest := slices.MinFunc(nodes, func(a, b map[string]string) int { return strings.Compare(a["id"], b["id"]) })
	for _, n := range nodes {
		if n["state"] != "up" || n["voter"] != "1" || n["lag"] != "0" {
			return fmt.Sprintf("node %v", n)
		}
	}
	if lowest["leads"] == "" {
		return fmt.Sprintf("%s does not lead", lowest["id"])
	}
	return ""
}

// nodes returns the reply of MILLRACE NODES: the fields of each node.
func (j *job) nodes() ([]map[string]string, error) {
	r, err := j.do("MILLRACE", "NODES")
	if err != nil {
		return nil, err
	}
	nodes := make([]map[string]string, len(r.Elems))
	for i, e := range r.Elems {
		nodes[i] = make(map[string]string, len(e.Elems)/2)
		for k := 0; k+1 < len(e.Elems); k += 2 {
			nodes[i][e.Elems[k].Text] = text(e.Elems[k+1])
		}
	}
	return nodes, nil
}

// text formats an integer, string or array reply as text.
func text(r load.Reply) string {
	switch r.Kind {
	case ':':
		return strconv.FormatInt(r.Int, 10)
	case '*':
		texts := make([]string, len(r.Elems))
		for i, e := range r.Elems {
			texts[i] = text(e)
		}
		return strings.Join(texts, " ")
	}
	return r.Text
}

// leader returns the node that leads the only partition.
func (j *job) leader() (*server, error) {
	var failed error
	for _, s := range j.members {
		nodes, err := j.at(s).nodes()
		if err != nil {
			failed = err
			continue
		}
		for _, n := range nodes {
			if n["leads"] == "" {
				continue
			}
			if i := slices.IndexFunc(j.members, func(m *server) bool { return m.addr == n["client-addr"] }); i >= 0 {
				return j.members[i], nil
			}
		}
	}
	return nil, fmt.Errorf("no node leads: %w", failed)
}

// awaitElected waits until the NATS cluster has formed, which it detects by creating a stream.
func (j *job) awaitElected() error {
	probe := *j
	probe.key = "probe"
	var err error
	for deadline := time.Now().Add(stableTimeout); time.Now().Before(deadline); time.Sleep(100 * time.Millisecond) {
		var nc *nats.Conn
		var js nats.JetStreamContext
		if nc, js, err = probe.stream(); err != nil {
			continue
		}
		err = js.DeleteStream(probe.subject())
		nc.Close()
		return err
	}
	return err
}

// natsClientAddrs returns the addresses that clients of this round's stream connect to, round-robin. Unless j.spread is set, it
// returns only the stream's leader.
func (j *job) natsClientAddrs(js nats.JetStreamContext) ([]string, error) {
	if j.spread || j.members == nil {
		return j.clientAddrs(), nil
	}
	info, err := js.StreamInfo(j.subject())
	if err != nil {
		return nil, err
	}
	for i, s := range j.members {
		if info.Cluster != nil && info.Cluster.Leader == nodeName(i) {
			return []string{s.addr}, nil
		}
	}
	return nil, fmt.Errorf("stream %s has no leader", j.subject())
}
