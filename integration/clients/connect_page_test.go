//go:build gate && unix

package clients

import (
	"errors"
	"flag"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/goredis"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

const connectPage = "../../docs/start/connect.md"

var strict = flag.Bool("strict", false, "check how long things take; needs a machine with nothing else to do")

// Each program of docs/start/connect.md stores every order once and ships it, while nodes are
// killed, frozen and powered off.
func TestRecommendedClientSetups(t *testing.T) {
	node.Trial(t)
	page := string(must.Get(os.ReadFile(connectPage))(t))
	inNode := func(t *testing.T, code string) []string {
		return []string{"node", saveProgram(t, node.InstallPrograms(t, node.RedisPrograms), "orders.mjs", code)}
	}
	for _, client := range []struct {
		heading string
		prepare func(t *testing.T, code string) (command []string)
	}{
		{"go-redis", func(t *testing.T, code string) []string { return []string{node.BuildCode(t, code)} }},
		{"redis-py", func(t *testing.T, code string) []string { return []string{suite.Python(t), "-c", code} }},
		{"ioredis", inNode},
		{"node-redis", inNode},
		{"redis-cli", func(t *testing.T, code string) []string {
			suite.Tool(t, "redis-cli")
			return []string{"bash", saveProgram(t, t.TempDir(), "orders.sh", code)}
		}},
	} {
		t.Run(client.heading, func(t *testing.T) {
			o := startOrderTrial(t, page)
			o.run(client.prepare(t, o.programOf(page, client.heading)))
		})
	}
}

func saveProgram(t *testing.T, dir, name, code string) string {
	path := filepath.Join(dir, name)
	must.OK(t, os.WriteFile(path, []byte(code), 0o600))
	return path
}

// orderTrial is the cluster of the page, with its stream of orders.
type orderTrial struct {
	*failoverSetup
	cluster *node.Cluster
}

// startOrderTrial starts the cluster, and runs the page's commands.
func startOrderTrial(t *testing.T, page string) *orderTrial {
	c := node.PlanCluster(t, t.TempDir(), "--partitions", "3", "--requirepass", failoverPassword)
	c.Password = failoverPassword
	t.Setenv("PASSWORD", failoverPassword)
	o := &orderTrial{failoverSetup: formWithSentinels(t, c), cluster: c}
	for _, command := range regexp.MustCompile(`(?m)^    > (.+)$`).FindAllStringSubmatch(page, -1) {
		var args []any
		for _, word := range strings.Fields(command[1]) {
			args = append(args, word)
		}
		node.MustDo(t, o.client(), args...)
	}
	return o
}

func (o *orderTrial) client() goredis.Client {
	return o.cluster.Nodes[0].ClientAs("", failoverPassword)
}

// programOf returns the code below a heading, with the addresses of the cluster.
func (o *orderTrial) programOf(page, heading string) string {
	code := regexp.MustCompile("(?s)\n## " + heading + "\n.*?```\\w+\n(.*?)```").FindStringSubmatch(page)[1]
	return regexp.MustCompile(`node[123]\D+2?6379`).ReplaceAllStringFunc(code, func(address string) string {
		host := address[len("node")] - '1'
		addr := o.servers[host]
		if strings.HasSuffix(address, "26379") {
			addr = o.sentinels[host]
		}
		separator := strings.TrimRight(address[len("node1"):], "0123456789")
		return "127.0.0.1" + separator + node.PortOf(addr)
	})
}

// run kills each node in turn, beginning with the leader, until the server has ignored a repeated
// XADD, which shows that a reply was lost. Then it freezes each node, and powers off the master.
func (o *orderTrial) run(command []string) {
	const maxKills = 100
	t := o.t
	var producers, workers []*activity
	producer := sentinelProgram{args: slices.Concat(command, []string{"produce"})}
	first := o.startWithoutFirstHost(producer)
	for i := range 2 {
		producers = append(producers, startWriting(t, fmt.Sprint("producer-", i), 5*time.Millisecond, producer.writer(t)))
	}
	worker := sentinelProgram{args: slices.Concat(command, []string{"work"})}
	for i := range 5 { // a job takes two commands, so fewer would fall behind
		workers = append(workers, worker.supervise(t, fmt.Sprint("worker-", i)))
	}
	all := slices.Concat(producers, workers)
	awaitActivity(t, "before the faults", all)
	leader := o.cluster.LeaderOf("orders")
	kills := 0
	for ; kills < 3 || kills < maxKills && o.repeatedAdds() == 0; kills++ {
		host := (leader + kills) % 3
		o.signal(host, syscall.SIGKILL)
		awaitActivity(t, "while a node is down", all)
		o.restart(host)
		o.AwaitStable()
	}
	for host := range o.servers {
		o.signal(host, syscall.SIGSTOP)
		awaitActivity(t, "while a node is frozen", all)
		o.signal(host, syscall.SIGCONT)
		awaitActivity(t, "after the node has resumed", all)
	}
	master := o.master()
	poweredOff := time.Now()
	o.powerOff(master)
	awaitActivity(t, "while the master is off", all)
	t.Log("while the master is off:", producers[0].summary(poweredOff, 0))
	o.powerOn(master)
	for _, p := range producers {
		p.stop()
	}
	added := append(completedBy(producers), first)
	slices.Sort(added)
	o.checkStored(added)
	o.awaitShipped(added, workers)
	for _, a := range all {
		if failures := a.failed(); len(failures) > 0 {
			t.Errorf("%s has failed: %q", a.name, failures)
		}
	}
	if kills == maxKills {
		t.Errorf("no XADD was repeated in %d kills, so the trial proves nothing", kills)
	}
	t.Logf("%d orders, %d kills, %d repeated XADDs ignored", len(added), kills, o.repeatedAdds())
}

// startWithoutFirstHost checks that a new producer soon gives up on the first address in its list,
// if connecting to it hangs. It returns the order that it has added.
func (o *orderTrial) startWithoutFirstHost(producer sentinelProgram) string {
	const (
		order = "without-first-host"
		limit = 5 * time.Second // the shortest default connect timeout of these clients
	)
	o.powerOff(0)
	o.awaitFailoverFrom(0)
	began := time.Now()
	must.OK(o.t, producer.writer(o.t)(order))
	took := time.Since(began)
	o.t.Logf("while the first host is off, the first add takes %.1fs", took.Seconds())
	if *strict && took >= limit {
		o.t.Errorf("want less than %v", limit)
	}
	o.powerOn(0)
	return order
}

// awaitFailoverFrom waits until the other hosts name another master, and can write the orders.
func (o *orderTrial) awaitFailoverFrom(failed int) {
	for host, addr := range o.sentinels {
		if host == failed {
			continue
		}
		sentinel := failoverSentinel(addr)
		waittest.Until(o.t, "the Sentinel names another master", func() bool {
			master, err := sentinel.GetMasterAddrByName(o.t.Context(), failoverMaster).Result()
			return err == nil && strings.Join(master, ":") != o.servers[failed]
		})
		sentinel.Close()
		client := o.cluster.Nodes[host].ClientAs("", failoverPassword)
		waittest.Until(o.t, "the stream accepts writes", func() bool {
			return client.XDel(o.t.Context(), "orders", "0-1").Err() == nil
		})
	}
}

// powerOff makes a host as silent as a machine without power. Unlike a node that is only frozen,
// whose kernel still accepts connections, it lets connecting hang.
func (o *orderTrial) powerOff(host int) {
	o.signal(host, syscall.SIGSTOP)
	fillBacklog(o.t, o.sentinels[host])
	fillBacklog(o.t, o.servers[host])
}

func (o *orderTrial) powerOn(host int) {
	o.signal(host, syscall.SIGKILL)
	o.restart(host)
	o.AwaitStable()
}

// fillBacklog connects to a frozen listener until the kernel drops further attempts. A connection
// stays in the backlog after its client has closed it.
func fillBacklog(t *testing.T, addr string) {
	const maxBacklog = 1 << 16
	for range maxBacklog {
		conn, err := net.DialTimeout("tcp", addr, time.Second)
		if timeout, ok := errors.AsType[net.Error](err); ok && timeout.Timeout() {
			return
		}
		must.OK(t, err)
		conn.Close()
	}
	t.Fatalf("%s still accepts connections", addr)
}

func (o *orderTrial) repeatedAdds() int64 {
	return node.MustDo(o.t, o.client(), "XINFO", "STREAM", "orders").(map[any]any)["iids-duplicates"].(int64)
}

// completedBy returns the sorted keys of the activities.
func completedBy(activities []*activity) (keys []string) {
	for _, a := range activities {
		keys = append(keys, a.completed()...)
	}
	slices.Sort(keys)
	return keys
}

func (o *orderTrial) checkStored(added []string) {
	var stored []string
	for _, entry := range must.Get(o.client().XRange(o.t.Context(), "orders", "-", "+").Result())(o.t) {
		stored = append(stored, entry.Values["order"].(string))
	}
	slices.Sort(stored)
	if !slices.Equal(stored, added) {
		o.t.Fatalf("%d orders were added, but the stream has %d entries for %d orders", len(added), len(stored), len(slices.Compact(stored)))
	}
}

func (o *orderTrial) awaitShipped(added []string, workers []*activity) {
	client := o.client()
	for delivered := int64(0); delivered < int64(len(added)); {
		before := delivered
		waittest.Until(o.t, "the workers reduce the backlog", func() bool {
			delivered = int64(len(added)) - must.Get(client.XInfoGroups(o.t.Context(), "orders").Result())(o.t)[0].Lag
			return delivered > before
		})
	}
	waittest.Until(o.t, "each order is acknowledged", func() bool {
		return must.Get(client.XPending(o.t.Context(), "orders", "shipping").Result())(o.t).Count == 0
	})
	waittest.Until(o.t, "each order is shipped", func() bool { return slices.Equal(slices.Compact(completedBy(workers)), added) })
}
