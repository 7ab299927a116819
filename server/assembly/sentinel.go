package assembly

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/resp"
	"github.com/millrace-io/millrace/server/cluster"
	"github.com/millrace-io/millrace/server/cluster/fitness"
	"github.com/millrace-io/millrace/server/cluster/meta"
	"github.com/millrace-io/millrace/server/cluster/sentinel"
	"github.com/millrace-io/millrace/server/observe/overview"
)

// sentinelPort is the node's Sentinel. It implements sentinel.Node. Its unexported methods do nothing on a nil pointer.
type sentinelPort struct {
	n        *Node
	listener net.Listener
	server   *sentinel.Server
	monitor  *sentinel.Monitor
	isMaster bool // owned by Announce
}

// openSentinel binds sentinel-addr, if it is set. The client addresses must already be bound.
func openSentinel(n *Node) error {
	c := n.live.Config()
	if c.SentinelAddr == "" {
		return nil
	}
	ln, err := listenForSentinel(n.outside.Listen, c.SentinelAddr)
	if err != nil {
		return err
	}
	o := sentinel.Options{
		Name: c.SentinelName, RedisVersion: node{n}.RedisVersion(), DownAfter: max(time.Second, 2*c.ElectionTimeout), Logger: n.logger,
		Self: sentinel.Instance{
			ID: n.start.origin.Node, Addr: c.ClientAddress(n.addrs.first()), TLSAddr: c.ClientTLSAddress(n.addrs.tls),
			SentinelAddr: c.SentinelAddress(ln.Addr().String()),
		},
	}
	access := sentinel.Access{Password: c.SentinelPassword, RequireTLS: c.Addr == "", MaxClients: sentinelDescriptors(c, maxDescriptors())}
	if c.TLSAddr != "" {
		access.TLS = n.certs.Next
	}
	n.sentinel = &sentinelPort{n: n, listener: ln, server: sentinel.NewServer(o, access)}
	n.sentinel.monitor = sentinel.NewMonitor(o, n.sentinel, n.rpc)
	n.logger.Info("accepting Sentinel connections", "addr", ln.Addr().String(), "name", c.SentinelName)
	return nil
}

func listenForSentinel(listen func(string) (net.Listener, error), addr string) (net.Listener, error) {
	ln, err := resp.ListenTCP(listen, addr)
	if errors.Is(err, syscall.EADDRINUSE) {
		err = fmt.Errorf("%w: stop the process that is using the address, or choose another with --sentinel-addr", syscall.EADDRINUSE)
	}
	if err != nil {
		return nil, fmt.Errorf("listen on %s: %w", addr, err)
	}
	return ln, nil
}

// runServer starts to answer clients. It is called before log replay, so that they try another Sentinel instead of waiting.
func (s *sentinelPort) runServer(ctx context.Context, wg *sync.WaitGroup) {
	if s != nil {
		wg.Go(func() { s.server.Run(ctx, s.listener) })
	}
}

func (s *sentinelPort) runMonitor(ctx context.Context, wg *sync.WaitGroup) {
	if s != nil {
		wg.Go(func() { s.monitor.Run(ctx) })
	}
}

func (s *sentinelPort) update() {
	if s != nil {
		s.monitor.Update()
	}
}

// resign sends the Sentinel clients to another node, while this node still serves them.
func (s *sentinelPort) resign(ctx context.Context) {
	if s == nil {
		return
	}
	ctx, done := s.n.life.untilBroken(context.WithoutCancel(ctx))
	defer done()
	s.monitor.Resign(ctx)
}

func (s *sentinelPort) close() {
	if s != nil {
		_ = s.listener.Close() // already closed if the server has run
	}
}

func (s *sentinelPort) Health() (_ sentinel.Health, leads int) {
	if s.n.membership != nil {
		t := s.n.membership.Observer.Topology()
		leads = len(t.Leads(t.Self))
	}
	if s.n.role.Get().Role != meta.Leads || s.n.partitions.Follows() {
		return sentinel.Standby, leads
	}
	// The rule is that of /readyz. Rejections for maxmemory and slow commits follow the clients, so they would cause endless switches.
	switch w := s.n.collector.Health.Writes(); {
	case w.Serves():
		return sentinel.Writable, leads
	case w.State == overview.WritesStart:
		return sentinel.Starting, leads
	case w.State == overview.WritesStop:
		return sentinel.Stopping, leads
	}
	return sentinel.Degraded, leads
}

func (s *sentinelPort) Fitness() (_ fitness.Assessment, sidelined bool) {
	if s.n.membership == nil {
		return fitness.Assessment{}, false
	}
	state := s.n.membership.Observer.State()
	learners := cluster.Learners(state)
	var voters []uint64
	for _, node := range state.Nodes() {
		if node.Phase == meta.Member && !slices.Contains(learners, node.ID) {
			voters = append(voters, node.ID)
		}
	}
	a := s.n.membership.Cluster.Monitor.Assessment()
	return a, a.Sidelined(s.n.start.origin.Node, voters)
}

func (s *sentinelPort) Peers() (ids []uint64) {
	if s.n.membership == nil {
		return nil
	}
	for _, node := range s.n.membership.Observer.State().Nodes() {
		if node.ID != s.n.start.origin.Node {
			ids = append(ids, node.ID)
		}
	}
	return ids
}

func (s *sentinelPort) HasQuorum(reached func(uint64) bool) bool {
	if s.n.membership == nil {
		return true
	}
	state := s.n.membership.Observer.State()
	voters, down := cluster.CountVoters(state, state.Nodes(), func(node meta.Node) bool { return node.ID == s.n.start.origin.Node || reached(node.ID) })
	return 2*len(down) < voters
}

// DisconnectClients spares administrative connections, such as the one that is demoting the cluster.
func (s *sentinelPort) DisconnectClients() int {
	return s.n.front.KillTCP(func(c *commands.ClientInfo) bool { return !strings.HasPrefix(c.Command, "millrace") })
}

func (s *sentinelPort) DismissBlocked() { s.n.front.DismissBlocked() }

func (s *sentinelPort) Announce(v *sentinel.View) {
	s.server.Announce(v)
	isMaster := v.Master.ID == s.n.start.origin.Node
	if isMaster && !s.isMaster {
		s.n.recorder.Note("became the master for Sentinel clients", false)
	}
	s.isMaster = isMaster
}
