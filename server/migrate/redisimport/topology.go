package redisimport

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/internal/state/keyspace"
)

// deployment is the deployment mode of a source.
type deployment string

const (
	standalone deployment = "standalone"
	sentinel   deployment = "sentinel"
	cluster    deployment = "cluster"
)

// topology describes which servers hold the data of a source.
type topology struct {
	deployment deployment
	masters    []*master
	monitoring Monitoring
	// seeds are the servers that can report the current topology: the Sentinels, or the nodes of the cluster.
	seeds []server
}

// Monitoring describes the Sentinels of a source.
type Monitoring struct {
	Active     bool   // Sentinels monitor the source
	MasterName string // empty unless the source's address is that of a Sentinel
}

// master is a server that accepts writes.
type master struct {
	server
	slots    slotRanges // nil if the master owns all keys
	replicas []string   // replica addresses known to a Sentinel or the cluster
	seen     []string   // addresses of replicas that were connected at some time during the import
}

// recordReplicas records the replicas listed in the master's INFO replication.
func (m *master) recordReplicas(replication info) {
	for _, addr := range replication.connectedReplicas() {
		if !slices.Contains(m.seen, addr) {
			m.seen = append(m.seen, addr)
		}
	}
}

func (m *master) owns(name string) bool {
	return m.slots == nil || m.slots.contain(keyspace.Slot([]byte(name)))
}

// slotRanges are inclusive [first, last] slot ranges, in ascending order.
type slotRanges [][2]uint16

func (r slotRanges) contain(slot uint16) bool {
	i, _ := slices.BinarySearchFunc(r, slot, func(one [2]uint16, slot uint16) int { return cmp.Compare(one[1], slot) })
	return i < len(r) && r[i][0] <= slot
}

func (t *topology) equal(other *topology) bool {
	return slices.EqualFunc(t.masters, other.masters, func(a, b *master) bool { return a.addr == b.addr && slices.Equal(a.slots, b.slots) })
}

// discover queries the server at the source's address for the topology.
func (s *Source) discover(ctx context.Context) (*topology, error) {
	seed := s.seed()
	// A Sentinel may have a different password from its master, or none.
	for _, password := range []string{s.SentinelPassword, ""} {
		asSentinel := server{s, s.Network, s.Addr, "", password}
		if (password != "" || seed.login() != nil) && deploymentOf(ctx, asSentinel) == sentinel {
			seed = asSentinel
			break
		}
	}
	t, err := describe(ctx, seed)
	if hasCode(err, errcode.WrongPass, errcode.NoAuth) && s.SentinelPassword == "" {
		err = fmt.Errorf("%w (a Sentinel with its own password needs --from-sentinel-password-file)", err)
	}
	return t, err
}

// deploymentOf returns the deployment mode of a server, or "" if the server does not respond.
func deploymentOf(ctx context.Context, s server) (d deployment) {
	_ = s.with(func(c *client) (err error) {
		d, err = c.deployment(ctx)
		return err
	})
	return d
}

func (c *client) deployment(ctx context.Context) (deployment, error) {
	about, err := infoOf(c.do(ctx, "INFO", "server"))
	if err != nil {
		return "", err
	}
	return deployment(cmp.Or(about["redis_mode"], about["server_mode"], string(standalone))), nil
}

// refresh returns the current topology, from the first seed that responds.
func (t *topology) refresh(ctx context.Context) (current *topology, err error) {
	for _, seed := range t.seeds {
		current, err = describe(ctx, seed)
		if err == nil {
			break
		}
	}
	return current, err
}

func describe(ctx context.Context, s server) (*topology, error) {
	t := &topology{seeds: []server{s}}
	err := s.with(func(c *client) (err error) {
		t.deployment, err = c.deployment(ctx)
		switch {
		case err != nil:
			return err
		case t.deployment == sentinel:
			return t.querySentinel(ctx, c)
		case s.source.Master != "":
			return errors.New("the server is not a Sentinel: specify the address of a Sentinel, or omit --from-master")
		case t.deployment == cluster:
			return t.queryCluster(ctx, c)
		}
		t.masters = []*master{{server: s}}
		t.monitoring.Active = c.isMonitored(ctx)
		return nil
	})
	if err != nil {
		return nil, err
	}
	return t, nil
}

// isMonitored reports whether a Sentinel is known to monitor the server.
func (c *client) isMonitored(ctx context.Context) bool {
	subscribers, _ := c.do(ctx, "CLIENT", "LIST", "TYPE", "pubsub").Text() // the user may lack permission
	return c.source.monitored.Load() || strings.Contains(subscribers, " name=sentinel-")
}

func (t *topology) querySentinel(ctx context.Context, c *client) error {
	c.source.monitored.Store(true)
	masters, err := c.sentinelList(ctx, "MASTERS")
	if err != nil {
		return err
	}
	var names []string
	for _, m := range masters {
		names = append(names, m["name"])
	}
	name := c.source.Master
	if name == "" && len(names) == 1 {
		name = names[0]
	}
	if !slices.Contains(names, name) {
		return fmt.Errorf("this Sentinel monitors the masters %q: select one with --from-master", names)
	}
	// During a failover this command already names the new master, and SENTINEL MASTERS does not.
	addr, err := c.do(ctx, "SENTINEL", "GET-MASTER-ADDR-BY-NAME", name).StringSlice()
	if err != nil || len(addr) != 2 {
		return fmt.Errorf("the Sentinel has no address for the master %q: %w", name, cmp.Or[error](err, redis.Nil))
	}
	m := &master{server: c.source.at(net.JoinHostPort(addr[0], addr[1]))}
	t.masters = []*master{m}
	t.monitoring = Monitoring{Active: true, MasterName: name}
	replicas, err := c.sentinelList(ctx, "SLAVES", name)
	if err != nil {
		return err
	}
	for _, r := range append(replicas, masters[slices.Index(names, name)]) {
		if addr := net.JoinHostPort(r["ip"], r["port"]); addr != m.addr {
			m.replicas = append(m.replicas, addr)
		}
	}
	others, err := c.sentinelList(ctx, "SENTINELS", name)
	for _, other := range others {
		t.seeds = append(t.seeds, server{c.source, "tcp", net.JoinHostPort(other["ip"], other["port"]), c.user, c.password})
	}
	return err
}

// sentinelList runs a SENTINEL subcommand that lists servers.
func (c *client) sentinelList(ctx context.Context, args ...any) ([]map[string]string, error) {
	list := redis.NewMapStringStringSliceCmd(ctx, append(call{"SENTINEL"}, args...)...)
	c.process(ctx, list)
	return list.Result()
}

func (t *topology) queryCluster(ctx context.Context, c *client) error {
	nodes, err := c.clusterNodes(ctx)
	if err != nil {
		return err
	}
	for _, n := range nodes {
		if !n.myself {
			t.seeds = append(t.seeds, c.source.at(n.addr))
		}
		if n.slots == nil {
			continue
		}
		m := &master{server: c.source.at(n.addr), slots: n.slots}
		for _, other := range nodes {
			if other.masterID == n.id {
				m.replicas = append(m.replicas, other.addr)
			}
		}
		t.masters = append(t.masters, m)
	}
	if len(t.masters) == 0 {
		return errors.New("this Redis Cluster has no assigned slots")
	}
	slices.SortFunc(t.masters, func(a, b *master) int { return cmp.Compare(a.slots[0][0], b.slots[0][0]) })
	return nil
}

// clusterNode is a line of CLUSTER NODES.
type clusterNode struct {
	id, masterID, addr string
	myself             bool
	slots              slotRanges
	resharding         bool // a node reports this only about itself
}

func (c *client) clusterNodes(ctx context.Context) (nodes []clusterNode, err error) {
	text, err := c.do(ctx, "CLUSTER", "NODES").Text()
	if err != nil {
		return nil, fmt.Errorf("list the nodes of the cluster: %w", err)
	}
	ownHost, _, _ := net.SplitHostPort(c.addr)
	for line := range strings.Lines(text) {
		n, err := parseClusterNode(line, ownHost, c.source.TLS != nil)
		if err != nil {
			return nil, fmt.Errorf("unexpected line in CLUSTER NODES: %.200q", line)
		}
		nodes = append(nodes, n)
	}
	return nodes, nil
}

// parseClusterNode parses "id ip:port@bus[,hostname] flags master ping pong epoch link slots...". A node that has never met another
// one does not know its IP address.
func parseClusterNode(line, ownHost string, preferHostname bool) (n clusterNode, err error) {
	const firstSlot = 8
	words := strings.Fields(line)
	if len(words) < firstSlot || !strings.Contains(words[1], ":") {
		return n, strconv.ErrSyntax
	}
	n = clusterNode{id: words[0], masterID: words[3], myself: strings.Contains(words[2], "myself")}
	names := strings.Split(words[1], ",")
	addr, _, _ := strings.Cut(names[0], "@")
	colon := strings.LastIndexByte(addr, ':')
	host := addr[:max(colon, 0)]
	switch {
	case preferHostname && len(names) > 1 && names[1] != "":
		host = names[1]
	case host == "":
		host = ownHost
	}
	n.addr = net.JoinHostPort(host, addr[colon+1:])
	for _, word := range words[firstSlot:] {
		if word[0] == '[' {
			n.resharding = true
			continue
		}
		first, last, _ := strings.Cut(word, "-")
		from, err := strconv.ParseUint(first, 10, 14)
		to, failed := strconv.ParseUint(cmp.Or(last, first), 10, 14)
		if err != nil || failed != nil {
			return n, strconv.ErrSyntax
		}
		n.slots = append(n.slots, [2]uint16{uint16(from), uint16(to)})
	}
	slices.SortFunc(n.slots, func(a, b [2]uint16) int { return cmp.Compare(a[0], b[0]) })
	return n, nil
}

// errResharding is returned while a slot of a Redis Cluster is on two masters.
var errResharding = errors.New("the Redis Cluster is migrating a slot: let the resharding finish, or run redis-cli --cluster fix")

// confirm checks with the master itself that it still has the role and the slots recorded in the topology.
func (m *master) confirm(ctx context.Context, c *client) error {
	replication, err := infoOf(c.do(ctx, "INFO", "replication"))
	if err != nil {
		return err
	}
	if replication["role"] == "slave" {
		return fmt.Errorf("the server is a replica: import from its master, %s", replication.masterAddr())
	}
	if m.slots == nil {
		return nil
	}
	nodes, err := c.clusterNodes(ctx)
	for _, n := range nodes {
		if n.myself && (n.resharding || !slices.Equal(n.slots, m.slots)) {
			return errResharding
		}
	}
	return err
}

func (i info) masterAddr() string { return net.JoinHostPort(i["master_host"], i["master_port"]) }

// connectedReplicas returns the addresses of the replicas in the replication section.
func (i info) connectedReplicas() (addrs []string) {
	for n := 0; i["slave"+strconv.Itoa(n)] != ""; n++ {
		fields := map[string]string{}
		for field := range strings.SplitSeq(i["slave"+strconv.Itoa(n)], ",") {
			name, value, _ := strings.Cut(field, "=")
			fields[name] = value
		}
		addrs = append(addrs, net.JoinHostPort(fields["ip"], fields["port"]))
	}
	return addrs
}
