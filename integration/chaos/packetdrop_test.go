package chaos

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/integration/chaos/faultnet"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/suite"
)

// isolatedEnv is set for the copy of the test binary that runs in namespaces of its own.
const isolatedEnv = "CHAOS_ISOLATED"

// hostsScript connects a network namespace for each node to a bridge, and runs its arguments. It
// runs in new namespaces itself, so it changes nothing on the machine, and nothing outlives it.
const hostsScript = `
mount -t tmpfs none /run
ip link set lo up
ip link add hub up type bridge
ip addr add 192.0.2.254/24 dev hub
for i in 0 1 2; do
  ip netns add chaos$i
  ip link add port$i type veth peer name eth0 netns chaos$i
  ip link set port$i master hub up
  ip -n chaos$i addr add 192.0.2.$((i + 1))/24 dev eth0
  ip -n chaos$i link set eth0 up
  ip -n chaos$i link set lo up
done
exec "$@"`

// hostClusterPort is the cluster port of each node in its namespace.
const hostClusterPort = "7002"

func hostName(node int) string { return fmt.Sprint("chaos", node) }
func hostIP(node int) string   { return fmt.Sprint("192.0.2.", node+1) }

// Like TestAvailabilityDuringFaults, with nftables instead of proxies: dials time out, TCP backs off,
// and neither end learns that the other has closed a connection.
func TestAvailabilityWithPacketDrops(t *testing.T) {
	suite.Heavy(t, suite.Trials, "needs root and nftables")
	if os.Getenv(isolatedEnv) == "" {
		rerunIsolated(t)
		return
	}
	for _, f := range []partialFault{
		{name: "cut link", inject: dropLink, allHealthy: true},
		{name: "no inbound dials", inject: dropAtLeader("tcp dport " + hostClusterPort)},
		{name: "no outbound dials", inject: dropFromLeader("tcp dport " + hostClusterPort)},
		{name: "no inbound packets", inject: dropAtLeader("ip saddr " + hostIP(0) + "-" + hostIP(2))},
		{name: "no outbound packets", inject: dropFromLeader("")},
	} {
		t.Run(f.name, func(t *testing.T) {
			f.within = servedWithin
			c := &cluster{t: t, net: faultnet.New(), faulty: true, hosts: true, timeout: resumeIn, partitions: max(*parts, 3)}
			c.begin(keptOnFailure(t), 3, nil)
			checkAvailability(c, f)
		})
	}
}

// rerunIsolated runs the test again in new network, mount and PID namespaces.
func rerunIsolated(t *testing.T) {
	for _, program := range []string{"unshare", "ip", "nft"} {
		suite.Tool(t, program)
	}
	isolate := []string{"--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc"}
	if out, err := exec.Command("unshare", append(isolate, "true")...).CombinedOutput(); err != nil {
		suite.Missing(t, "cannot create namespaces: %s", out)
	}
	cmd := exec.Command("unshare", append(isolate, "sh", "-ec", hostsScript, "sh", os.Args[0],
		"-test.v", "-test.timeout=15m", "-test.run=^"+t.Name()+"$",
		fmt.Sprint("-seed=", *seed), fmt.Sprint("-strict=", *strict), fmt.Sprint("-partitions=", *parts))...)
	cmd.Env = append(os.Environ(), isolatedEnv+"=1")
	out, err := cmd.CombinedOutput()
	t.Log(strings.ReplaceAll("\n"+string(out), "\n", "\n| ")) // so that no tool reads it as this run's result
	must.OK(t, err)
}

// useHost configures a node for its own network namespace, without a proxy.
func (m *member) useHost() {
	ip := hostIP(m.number)
	m.host = hostName(m.number)
	m.addr, m.httpAddr, m.advertised = ip+":7000", ip+":7001", ip+":"+hostClusterPort
	m.args = append(m.args, "--addr", m.addr, "--http-addr", m.httpAddr, "--cluster-addr", m.advertised,
		"--cluster-secret", "chaos", "--protected-mode", "no", "--enable-debug-command", "yes")
}

// onHost returns a command that runs cmd in the node's network namespace.
func (m *member) onHost(cmd *exec.Cmd) *exec.Cmd {
	wrapped := exec.Command("ip", append([]string{"netns", "exec", m.host}, cmd.Args...)...)
	wrapped.Env = cmd.Env
	return wrapped
}

func (m *member) nft(commands string) error {
	if out, err := m.onHost(exec.Command("nft", commands)).CombinedOutput(); err != nil {
		return fmt.Errorf("nft %s: %w: %s", commands, err, out)
	}
	return nil
}

// drop drops the matching packets on arrival, so that their sender gets no error.
func (m *member) drop(match string) error {
	return m.nft("add table ip chaos; add chain ip chaos arrival { type filter hook input priority 0; }; " +
		"add rule ip chaos arrival iifname eth0 " + match + " drop")
}

// stopDropping deletes the rules of drop, if there are any.
func (m *member) stopDropping() error { return m.nft("add table ip chaos; delete table ip chaos") }

func dropLink(c *cluster, a, b int) error {
	return errors.Join(c.members[a].drop("ip saddr "+hostIP(b)), c.members[b].drop("ip saddr "+hostIP(a)))
}

func dropAtLeader(match string) func(*cluster, int, int) error {
	return func(c *cluster, leader, _ int) error { return c.members[leader].drop(match) }
}

func dropFromLeader(match string) func(*cluster, int, int) error {
	return func(c *cluster, leader, _ int) (err error) {
		for _, m := range c.members {
			err = errors.Join(err, m.drop("ip saddr "+hostIP(leader)+" "+match))
		}
		return err
	}
}
