package workers

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/ports"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

const sentinelPassword = "secret"

// clusters limits how many run at once: starved nodes would elect leaders all the time.
var clusters = make(chan struct{}, 2)

// failover is a scenario in which a node of three fails, while jobs are added and processed.
// By default a leader is killed, and the clients' URL names another node.
type failover struct {
	restart  bool // the URL names the leader, which is restarted
	sentinel bool // the Sentinels' master fails; the command line gets all addresses instead
	freeze   bool // SIGSTOP instead of SIGKILL
}

func (f *failover) run(t *testing.T, d driver, kind string) {
	clusters <- struct{}{}
	t.Cleanup(func() { <-clusters })
	members := startCluster(t, kind)
	victim := f.victim(t, members)
	others := slices.DeleteFunc(slices.Clone(members), func(m *member) bool { return m == victim })
	q := newQueue(t, d, kind, others[0].Addr)
	q.settings.AckWaitMs, q.settings.Concurrency = 30_000, 4
	switch {
	case f.restart:
		q.settings.URL = "redis://" + victim.Addr
	case f.sentinel && d.isPackage():
		q.settings.URL = ""
		q.settings.Sentinel = &sentinel{"mymaster", []string{victim.sentinel, others[0].sentinel, others[1].sentinel}, sentinelPassword}
	case f.sentinel:
		q.settings.URL = fmt.Sprintf("redis://%s?addr=%s&addr=%s", victim.Addr, others[0].Addr, others[1].Addr)
	}
	q.add("long", "wait")
	w := q.start()
	q.awaitEvent("START long 1")

	const jobs = 200
	var requests []request
	for i := range jobs {
		requests = append(requests, request{Fields: job(fmt.Sprint(i))})
	}
	p := q.startProducer(d)
	p.send(requests[:jobs/2]...)
	q.awaitStarts(10)
	f.fail(t, victim)
	p.send(requests[jobs/2:]...)
	p.results()

	for i := range jobs {
		q.awaitEvent(fmt.Sprint("END ", i))
	}
	q.finish("long")
	q.awaitDone(jobs + 1) // so no job was added twice
	q.wantEvents("long", "START long 1", "END long")
	w.stop()
}

func (f *failover) victim(t *testing.T, members []*member) (victim *member) {
	waittest.NoError(t, func() error {
		addr, err := leader(dial(t, members[0].Addr))
		if err == nil && f.sentinel {
			addr, err = master(dial(t, members[0].sentinel))
		}
		if err != nil {
			return err
		}
		victim = members[slices.IndexFunc(members, func(m *member) bool { return m.Addr == addr })]
		return nil
	})
	return victim
}

func (f *failover) fail(t *testing.T, victim *member) {
	if f.freeze {
		must.OK(t, victim.Freeze())
		return
	}
	victim.Kill()
	if f.restart {
		victim.start(t)
	}
}

// leader returns the address of the first partition's leader, once three nodes are voters and
// leadership is balanced.
func leader(c *client) (addr string, err error) {
	defer c.close()
	rows, err := c.try("MILLRACE", "NODES")
	if err != nil {
		return "", err
	}
	voters := 0
	for _, row := range rows.([]any) {
		fields := pairs(row)
		if fields["voter"] == int64(1) && fields["state"] == "up" && len(fields["leads"].([]any)) <= 1 {
			voters++
		}
		if slices.Contains(fields["leads"].([]any), any(int64(0))) {
			addr = fields["client-addr"].(string)
		}
	}
	if voters < 3 || addr == "" {
		return "", fmt.Errorf("the cluster is not complete: %v", rows)
	}
	return addr, nil
}

func master(c *client) (addr string, err error) {
	defer c.close()
	if _, err := c.try("AUTH", sentinelPassword); err != nil {
		return "", err
	}
	reply, err := c.try("SENTINEL", "get-master-addr-by-name", "mymaster")
	if err != nil {
		return "", err
	}
	parts := words(reply.([]any))
	return net.JoinHostPort(parts[0], parts[1]), nil
}

// member is a node whose directory and addresses persist across a restart.
type member struct {
	*node.Process
	dir, sentinel string
	args          []string
}

func (m *member) start(t *testing.T) {
	p, err := node.Serve(node.Program(t), m.dir, m.args...)
	must.OK(t, err)
	t.Cleanup(p.Kill)
	m.Process = p
}

// startCluster starts three nodes: with one partition for a stream, and with three for a topic.
func startCluster(t *testing.T, kind string) (members []*member) {
	flags := "--http-addr= --cluster-secret=s --sentinel-password=" + sentinelPassword
	flags += " --partitions=" + map[string]string{"stream": "1", "topic": "3"}[kind]
	for i := range 3 {
		m := &member{dir: t.TempDir(), sentinel: ports.Reserve(t)}
		clusterAddr := ports.Reserve(t)
		m.args = append(strings.Fields(flags), "--addr", ports.Reserve(t), "--cluster-addr", clusterAddr, "--sentinel-addr", m.sentinel)
		m.start(t)
		members = append(members, m)
		if i == 0 {
			flags += " --join=" + clusterAddr
		}
	}
	return members
}
