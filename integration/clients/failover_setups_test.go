//go:build gate && unix

package clients

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/ports"
	"github.com/millrace-io/millrace/internal/testing/redistest"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// The programs in the clients directory have the same two values.
const (
	failoverMaster   = "mymaster"
	failoverPassword = "sentinel-secret" // of the Sentinels
)

// failoverSetup is three hosts, each with a server and a Sentinel.
type failoverSetup struct {
	failoverHosts
	t                  *testing.T
	servers, sentinels []string // addresses, by host
	durable            bool     // a failover must not lose acknowledged writes
}

// failoverHosts controls the processes of a failoverSetup. Each method acts on both the server and the Sentinel of a host.
type failoverHosts interface {
	signal(host int, sig syscall.Signal)
	// shutDown stops the host as an operator does for maintenance.
	shutDown(host int)
	// restart waits until the processes have exited, and starts them again.
	restart(host int)
	// AwaitStable waits until all three servers replicate.
	AwaitStable()
}

func failoverSentinel(addr string) *redis.SentinelClient {
	return redis.NewSentinelClient(&redis.Options{Addr: addr, Password: failoverPassword, ReadTimeout: waittest.Patience})
}

// master waits until all Sentinels name the same server, and returns its host.
func (s *failoverSetup) master() int {
	var named []int
	waittest.Until(s.t, "the Sentinels name the same master", func() bool {
		named = nil
		for _, addr := range s.sentinels {
			c := failoverSentinel(addr)
			master := c.GetMasterAddrByName(s.t.Context(), failoverMaster).Val()
			c.Close()
			named = append(named, slices.Index(s.servers, strings.Join(master, ":")))
		}
		return named[0] >= 0 && slices.Min(named) == slices.Max(named)
	})
	return named[0]
}

// seeds returns the Sentinel addresses for a client. The master's host is first, which is the worst order when that host fails.
func (s *failoverSetup) seeds() []string {
	master := s.master()
	return slices.Concat(s.sentinels[master:], s.sentinels[:master])
}

type millraceHosts struct{ *node.Cluster }

// startMillraceHosts starts a cluster with four partitions, whose database 1 is unsharded.
func startMillraceHosts(t *testing.T) *failoverSetup {
	c := node.PlanCluster(t, t.TempDir(), "--partitions", "4")
	s := formWithSentinels(t, c)
	node.MustDo(t, c.Nodes[0].Client(), "MILLRACE", "DATABASE", 1, "UNSHARDED")
	return s
}

// formWithSentinels starts a planned cluster, with a Sentinel on each node.
func formWithSentinels(t *testing.T, c *node.Cluster) *failoverSetup {
	s := &failoverSetup{failoverHosts: millraceHosts{c}, t: t, durable: true}
	for _, m := range c.Nodes {
		addr := ports.Reserve(t)
		m.Args = append(m.Args, "--sentinel-addr", addr, "--sentinel-password", failoverPassword)
		s.servers = append(s.servers, m.Addr)
		s.sentinels = append(s.sentinels, addr)
	}
	c.Form()
	return s
}

func (h millraceHosts) signal(host int, sig syscall.Signal) {
	must.OK(h.T, signalProcess(must.Get(os.FindProcess(h.Nodes[host].Pid()))(h.T), sig))
}

// signalProcess sends a signal. After SIGSTOP it blocks until the process has stopped.
func signalProcess(p *os.Process, sig syscall.Signal) error {
	if sig == syscall.SIGSTOP {
		return node.Suspend(p)
	}
	return p.Signal(sig)
}

func (h millraceHosts) shutDown(host int) { h.Nodes[host].MustStop() }

func (h millraceHosts) restart(host int) {
	<-h.Nodes[host].Done()
	h.Start(host)
}

type redisHosts struct {
	t       *testing.T
	setup   *failoverSetup
	program string
	daemons [3][]*redisDaemon // by host
}

// redisDaemon is a Redis server or a Sentinel.
type redisDaemon struct {
	addr    string
	args    []string
	process *os.Process
	exited  <-chan struct{}
}

// startRedisHosts starts a Redis master with two replicas, and three Sentinels.
func startRedisHosts(t *testing.T) *failoverSetup {
	h := &redisHosts{t: t, program: comparedRedis(t)}
	s := &failoverSetup{failoverHosts: h, t: t}
	h.setup = s
	config := "save \"\"\nappendonly yes\nappendfsync always\nrepl-diskless-sync-delay 0\n"
	s.servers = []string{h.add(0, config)}
	for host := 1; host < 3; host++ {
		s.servers = append(s.servers, h.add(host, config+"replicaof 127.0.0.1 "+node.PortOf(s.servers[0])))
		node.WaitForInfo(t, s.servers[host], "master_link_status:up")
	}
	// After a split vote, Sentinels wait for twice the failover-timeout, which is 3 minutes by default.
	config = fmt.Sprintf(`requirepass %[1]s
sentinel monitor %[2]s 127.0.0.1 %[3]s 2
sentinel down-after-milliseconds %[2]s 1000
sentinel failover-timeout %[2]s 5000`, failoverPassword, failoverMaster, node.PortOf(s.servers[0]))
	for host := range h.daemons {
		s.sentinels = append(s.sentinels, h.add(host, config, "--sentinel"))
	}
	for _, addr := range s.sentinels {
		c := failoverSentinel(addr)
		waittest.Until(t, "the Sentinel has discovered the other hosts", func() bool {
			master := c.Master(t.Context(), failoverMaster).Val()
			return master["num-slaves"] == "2" && master["num-other-sentinels"] == "2"
		})
		c.Close()
	}
	return s
}

// comparedRedis returns the Redis 8 in OTHER_REDIS, or skips the test.
func comparedRedis(t *testing.T) string {
	for _, program := range filepath.SplitList(os.Getenv("OTHER_REDIS")) {
		version, err := exec.Command(program, "--version").Output()
		if err == nil && strings.HasPrefix(string(version), "Redis server v=8.") {
			return program
		}
	}
	suite.Missing(t, "OTHER_REDIS names no Redis 8")
	return ""
}

// add starts a process on a host, and returns its address.
func (h *redisHosts) add(host int, config string, args ...string) string {
	dir := h.t.TempDir()
	file := filepath.Join(dir, "redis.conf")
	d := &redisDaemon{addr: ports.Reserve(h.t), args: append([]string{file}, args...)}
	config = fmt.Sprintf("bind 127.0.0.1\nport %s\ndir %q\n%s\n", node.PortOf(d.addr), dir, config)
	if err := os.WriteFile(file, []byte(config), 0o600); err != nil {
		h.t.Fatal(err)
	}
	d.process, d.exited = redistest.Run(h.t, d.addr, h.program, d.args...)
	h.daemons[host] = append(h.daemons[host], d)
	return d.addr
}

func (h *redisHosts) signal(host int, sig syscall.Signal) {
	for _, d := range h.daemons[host] {
		must.OK(h.t, signalProcess(d.process, sig))
	}
}

func (h *redisHosts) shutDown(host int) {
	c := failoverSentinel(h.setup.sentinels[(host+1)%3])
	defer c.Close()
	if err := c.Failover(h.t.Context(), failoverMaster).Err(); err != nil {
		h.t.Fatal(err)
	}
	waittest.Until(h.t, "the Sentinels name another master", func() bool { return h.setup.master() != host })
	h.signal(host, syscall.SIGTERM)
}

func (h *redisHosts) restart(host int) {
	for _, d := range h.daemons[host] {
		<-d.exited
		d.process, d.exited = redistest.Run(h.t, d.addr, h.program, d.args...)
	}
}

func (h *redisHosts) AwaitStable() {
	node.WaitForInfo(h.t, h.setup.servers[h.setup.master()], "connected_slaves:2")
}
