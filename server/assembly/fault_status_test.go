package assembly

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/millrace-io/millrace/commands/commandstest"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/servertest"
	"github.com/millrace-io/millrace/storage/vfs"
)

// faultyNode is a node whose disk can hang, and whose connections to other nodes can be blocked.
type faultyNode struct {
	*process
	mem      *vfs.Mem
	hangs    atomic.Bool // all file operations block until the test ends
	slow     atomic.Bool
	badPacks atomic.Bool  // only reads of packs block
	hung     atomic.Int32 // the operations that have blocked
	released chan struct{}

	mu      sync.Mutex // guards the fields below
	conns   []net.Conn
	blocked []string
}

func startFaulty(t *testing.T, change ...func(*config.Config)) *faultyNode {
	n := &faultyNode{mem: newDisk(), released: make(chan struct{})}
	fs := vfs.WithFaults(n.mem, func(op vfs.Op) error {
		if n.slow.Load() && op.Kind == vfs.OpWrite {
			time.Sleep(200 * time.Millisecond)
		}
		if n.hangs.Load() || n.badPacks.Load() && op.Kind == vfs.OpRead && strings.Contains(op.Path, "/packs/") {
			n.hung.Add(1)
			<-n.released
		}
		return nil
	})
	c := servertest.Config(append(change, servertest.OnHTTP("127.0.0.1:0"))...)
	table := commandstest.TableWith("append", func() { <-n.released }) // it runs long without using a CPU
	n.process = run(t, func() (*Node, error) {
		return openOn(t.Context(), Outside{FS: fs, Dial: n.dial, Table: table}, c, discard)
	}).awaitReady(t)
	return n
}

func faultyCluster(t *testing.T, changes ...func(*config.Config)) (a, b, c *faultyNode) {
	quick := func(c *config.Config) {
		c.ElectionTimeout, c.Routing, c.EnableDebugCommand = time.Second, config.RoutingRedirect, config.DebugYes
		for _, change := range changes {
			change(c)
		}
	}
	a = startFaulty(t, clustered(nil), quick)
	b, c = startFaulty(t, clustered(a.process), quick), startFaulty(t, clustered(a.process), quick)
	waittest.Until(t, "all are voters", func() bool { return a.votersEverywhere(3) && b.votersEverywhere(3) && c.votersEverywhere(3) })
	return a, b, c
}

func defaultRouting(c *config.Config) { c.Routing = config.Default().Routing }

// hang stalls the disk, and sends a write.
func (n *faultyNode) hang(t *testing.T) {
	t.Cleanup(func() { close(n.released) })
	n.hangs.Store(true)
	must.OK(t, dial(t, n.process).SendLines("SET k v"))
}

// hangColdReads creates the cold stream s with the group g, and then blocks all reads of packs.
func (n *faultyNode) hangColdReads(t *testing.T) {
	for i := 1; i <= 200; i++ {
		n.askAsLeader(t, fmt.Sprintf("XADD s %d-1 f %s", i, servertest.ValueOf(i)))
	}
	n.askAsLeader(t, "XGROUP CREATE s g 0")
	n.shows(t, "DEBUG PACK", "")
	n.hangPacks(t)
}

// hangPacks writes the node's packs to disk, and then blocks all reads of them.
func (n *faultyNode) hangPacks(t *testing.T) {
	n.shows(t, "SAVE", "OK")
	t.Cleanup(func() { close(n.released) })
	n.badPacks.Store(true)
}

func (n *faultyNode) dial(ctx context.Context, addr string) (net.Conn, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if slices.Contains(n.blocked, addr) {
		return nil, errors.New("blocked")
	}
	c, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
	if err == nil {
		n.conns = append(n.conns, c)
	}
	return c, err
}

func (n *faultyNode) block(to *faultyNode) {
	n.mu.Lock()
	defer n.mu.Unlock()
	addr := to.bootstrap.Listener.Addr().String()
	n.blocked = append(n.blocked, addr)
	for _, c := range n.conns {
		if c.RemoteAddr().String() == addr {
			c.Close()
		}
	}
}

func (n *faultyNode) id() string { return n.disk.DataDir.Node().ID }

// ask returns the reply to a command, or the status and body of an HTTP path.
func (n *faultyNode) ask(t *testing.T, request string) string {
	t.Helper()
	if !strings.HasPrefix(request, "/") {
		c := dial(t, n.process)
		defer c.Close()
		return fmt.Sprint(c.Do(t, request))
	}
	client := http.Client{Timeout: patience, Transport: &http.Transport{DisableKeepAlives: true}}
	resp, err := client.Get("http://" + n.http.addr() + request)
	must.OK(t, err)
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	must.OK(t, err)
	return fmt.Sprintf("%d %s", resp.StatusCode, body)
}

// shows waits until the reply to a request matches a pattern.
func (n *faultyNode) shows(t *testing.T, request, pattern string) {
	t.Helper()
	want, deadline := regexp.MustCompile(pattern), time.Now().Add(patience)
	for got := n.ask(t, request); !want.MatchString(got); got = n.ask(t, request) {
		if now := <-time.After(250 * time.Millisecond); now.After(deadline) {
			t.Fatalf("%s: no %s in %.3000s", request, pattern, got)
		}
	}
}

func (n *faultyNode) showsOwnStall(t *testing.T) {
	t.Helper()
	n.shows(t, "/healthz", "^200 ok")
	n.shows(t, "PING", "PONG")
	n.shows(t, "INFO everything", "disk_stalled_sec:[1-9]")
	n.shows(t, "/metrics", "\nmillrace_disk_stalled_seconds [1-9]")
	n.shows(t, "/metrics", "\nmillrace_disk_fault.*stalled")
	n.shows(t, "MILLRACE OVERVIEW", "has a stalled disk")
	n.shows(t, "/readyz", "^503 .*the disk has not responded")
	n.shows(t, "MILLRACE OVERVIEW", "the disk has not responded")
}

func TestMonitoringRespondsWhileTheDiskHangs(t *testing.T) {
	t.Parallel()
	n := startFaulty(t)
	n.hang(t)
	n.shows(t, "BGSAVE", "started")
	n.showsOwnStall(t)
	n.shows(t, "MILLRACE RESTART", "^OK")
}

func TestMonitoringRespondsDuringALongCommand(t *testing.T) {
	t.Parallel()
	n := startFaulty(t)
	n.shows(t, "SET k v", "OK")
	n.shows(t, "INFO", "db0:keys=1")
	defer close(n.released)
	must.OK(t, dial(t, n.process).SendLines("EVAL redis.call('append',KEYS[1],1) 1 k"))
	n.shows(t, "INFO everything", "(?s)command_running_sec:[1-9].*db0:keys=1")
	must.OK(t, dial(t, n.process).SendLines("GET k"))
	n.shows(t, "PING", "PONG")
	n.shows(t, "/healthz", "^200 ok")
	n.shows(t, "/metrics", "\nmillrace_command_running_seconds [1-9]")
	n.shows(t, "MILLRACE OVERVIEW", "a command or script")
	n.shows(t, "/readyz", "(?s)^200.*a command or script")
}

func TestNodeWithoutAReplicaReportsWaitingWrites(t *testing.T) {
	suite.Heavy(t, suite.Gate, "waits for several seconds")
	t.Parallel()
	leader, writer, worker := faultyCluster(t, defaultRouting)
	leader.shows(t, "MILLRACE PLACE 1 "+leader.id(), "^OK") // it has the key a
	waittest.Until(t, "the other nodes have no replica", func() bool {
		return writer.partitions.Get(1) == nil && worker.partitions.Get(1) == nil
	})
	writer.shows(t, "XGROUP CREATE {a}s g $ MKSTREAM", "OK")
	must.OK(t, dial(t, worker.process).SendLines("XREADGROUP GROUP g c BLOCK 0 STREAMS {a}s >"))
	must.OK(t, dial(t, worker.process).SendLines("BLPOP {a}l 0"))
	worker.shows(t, "INFO clients", "blocked_clients:2")

	release := sync.OnceFunc(func() { close(leader.released) })
	defer release()
	must.OK(t, dial(t, writer.process).SendLines("APPEND a 1"))
	writer.shows(t, "/readyz?writes", "^503 .*writes have been waiting to commit")
	writer.shows(t, "/readyz", "^200")
	release()
	writer.shows(t, "/readyz?writes", "^200 ready")
	worker.shows(t, "/readyz?writes", "^200 ready")
	worker.shows(t, "INFO clients", "blocked_clients:2")
}

func TestNodeWithoutAReplicaReportsFullPeers(t *testing.T) {
	suite.Heavy(t, suite.Gate, "waits for several seconds")
	t.Parallel()
	leader, writer, other := faultyCluster(t, defaultRouting)
	leader.shows(t, "MILLRACE PLACE 1 "+leader.id(), "^OK") // it has the key a
	waittest.Until(t, "the other nodes have no replica", func() bool {
		return writer.partitions.Get(1) == nil && other.partitions.Get(1) == nil
	})
	filler, err := leader.mem.OpenFile("/filler", os.O_CREATE|os.O_WRONLY, 0o600) // the reserve depends on the disk's size
	must.OK(t, err)
	_, err = filler.WriteAt(make([]byte, 16<<20), 0)
	must.OK(t, errors.Join(err, filler.Close()))
	leader.mem.SetLimit(leader.mem.Used() + 256<<10)
	writer.shows(t, "SET a 1", "MISCONF")
	writer.shows(t, "/readyz?writes", "^503 .*too few nodes can store writes")
	writer.shows(t, "/readyz", "^200")
	leader.mem.SetLimit(1 << 40)
	writer.shows(t, "/readyz?writes", "^200 ready")
	writer.shows(t, "SET a 1", "^OK")

	leader.shows(t, "CONFIG SET maxmemory 1mb", "^OK")
	writer.shows(t, "SET a 1", "OOM")
	writer.shows(t, "/readyz?writes", "^503 .*maxmemory is reached on another node")
	leader.shows(t, "CONFIG SET maxmemory 0", "^OK")
	writer.shows(t, "/readyz?writes", "^200 ready")
}

func TestClusterReportsAStalledDisk(t *testing.T) {
	suite.Heavy(t, suite.Gate, "waits for several seconds")
	t.Parallel()
	sick, b, c := faultyCluster(t)
	sick.hang(t)
	must.OK(t, dial(t, b.process).SendLines("SET k v"))
	must.OK(t, dial(t, c.process).SendLines("SET k v"))
	sick.showsOwnStall(t)
	for _, n := range []*faultyNode{sick, b, c} {
		n.shows(t, "MILLRACE OVERVIEW", "Node "+sick.addr+`","text":"has a stalled disk`)
		n.shows(t, "/metrics", `addr="`+sick.addr+`",condition="stalled"} 1`)
		n.shows(t, "CLUSTER NODES", sick.addr+`@\d+ \S*slave,fail`)
		n.shows(t, "CLUSTER INFO", "cluster_state:ok")
		if slots := n.ask(t, "CLUSTER SLOTS"); strings.Contains(slots, sick.id()) {
			t.Errorf("the stalled node is in %s", slots)
		}
	}
	b.shows(t, "/readyz?writes", "^200 ready")
	c.shows(t, "/readyz?writes", "^200 ready")
	b.shows(t, "MILLRACE RESTART", "rejected.*has a stalled disk")
	b.shows(t, "MILLRACE REMOVE "+c.id(), "not removed.*has a stalled disk")
	b.shows(t, "MILLRACE REMOVE "+sick.id(), "^OK")
}

// askAsLeader is like ask for a node that must lead. Balancing, or an election after a pause of the
// process, can depose it. It then rejects the request without reading, and is made the leader again.
func (n *faultyNode) askAsLeader(t *testing.T, request string) (reply string) {
	waittest.Until(t, "the node receives the request as the leader", func() bool {
		reply = n.ask(t, request)
		deposed := n.hung.Load() == 0 && (strings.HasPrefix(reply, "CLUSTERDOWN") || strings.HasPrefix(reply, "MOVED"))
		if deposed {
			t.Logf("%s; transfer: %s", reply, n.ask(t, "MILLRACE TRANSFER "+n.id()))
		}
		return !deposed
	})
	return reply
}

func TestLeaderWhoseColdReadsHangIsReplaced(t *testing.T) {
	suite.Heavy(t, suite.Gate, "waits for several seconds")
	t.Parallel()
	delivered := regexp.MustCompile(`^(\[\[s \[\[\d+-1 |1$)`)
	for _, read := range []string{"XREADGROUP GROUP g c COUNT 1 STREAMS s >", "EVAL return#redis.call('xrange',KEYS[1],1,1) 1 s"} {
		t.Run(strings.Fields(read)[0], func(t *testing.T) {
			t.Parallel()
			a, b, c := faultyCluster(t)
			nodes := []*faultyNode{a, b, c}
			leads := func(n *faultyNode) bool { return !strings.Contains(n.ask(t, "XLEN s"), "MOVED") }
			sick := nodes[slices.IndexFunc(nodes, leads)]
			sick.hangColdReads(t)
			if got := sick.askAsLeader(t, read); !delivered.MatchString(got) {
				t.Errorf("the faulty node replied %.100s", got)
			}
			others := slices.DeleteFunc(nodes, func(n *faultyNode) bool { return n == sick })
			others[0].shows(t, "MILLRACE OVERVIEW", "Node "+sick.addr+`","text":"has a slow disk`)
			waittest.Until(t, "another node delivers a cold entry", func() bool {
				return slices.ContainsFunc(others, func(n *faultyNode) bool { return delivered.MatchString(n.ask(t, read)) })
			})
		})
	}
}

func TestFollowerWhoseColdReadsHangServesItsClients(t *testing.T) {
	suite.Heavy(t, suite.Gate, "waits for several seconds")
	t.Parallel()
	leader, sick, _ := faultyCluster(t, defaultRouting)
	sick.hangColdReads(t)
	leader.shows(t, "XREADGROUP GROUP g c COUNT 1 STREAMS s >", "1-1")
	for _, row := range [][2]string{
		{"XADD s 201-1 f v", "201-1"},
		{"XLEN s", "201"},
		{"XRANGE s - +", servertest.ValueOf(150)},
		{"XREADGROUP GROUP g c COUNT 1 STREAMS s >", servertest.ValueOf(2)},
	} {
		if got := sick.ask(t, row[0]); !strings.Contains(got, row[1]) {
			t.Errorf("%s: %.100s", row[0], got)
		}
	}
	sick.shows(t, "INFO everything", "pack_fetched_bytes:[1-9]")
	sick.shows(t, "INFO everything", "pack_damaged:0")
	sick.shows(t, "/readyz", "^200")
}

func TestPeerWhoseColdReadsHangIsAskedOnce(t *testing.T) {
	suite.Heavy(t, suite.Gate, "waits for the timeout of a call")
	t.Parallel()
	a, b, c := faultyCluster(t, defaultRouting)
	keys := []string{"s", "t", "u", "v"}
	for _, key := range keys {
		servertest.AddEntries(t, dial(t, a.process), key, 1, 200)
		a.shows(t, "DEBUG PACK", "")
	}
	nodes := []*faultyNode{a, b, c}
	slices.SortFunc(nodes, func(a, b *faultyNode) int { return strings.Compare(a.id(), b.id()) })
	peer, reader := nodes[0], nodes[1] // peers are asked in the order of their IDs
	peer.hangPacks(t)
	reader.hangPacks(t)
	reader.shows(t, "XRANGE s - +", "200-1")
	asked := peer.hung.Load()
	for _, key := range keys[1:] {
		reader.shows(t, "XRANGE "+key+" - +", "200-1")
	}
	if total := peer.hung.Load(); asked == 0 || total != asked {
		t.Errorf("%d reads hang on the peer after the first stream, and %d after all", asked, total)
	}
}

func TestCommandsFailIfColdReadsHangOnEveryReplica(t *testing.T) {
	suite.Heavy(t, suite.Gate, "waits for two timeouts")
	t.Parallel()
	a, b, c := faultyCluster(t, func(c *config.Config) { c.Routing = config.Default().Routing })
	a.hangColdReads(t)
	for _, n := range []*faultyNode{b, c} {
		n.shows(t, "XLEN s", "200")
		n.shows(t, "SAVE", "OK")
		t.Cleanup(func() { close(n.released) })
		n.badPacks.Store(true)
	}
	for _, read := range []string{"XRANGE s 1 1", "XREADGROUP GROUP g c COUNT 1 BLOCK 0 STREAMS s >"} {
		if got := b.ask(t, read); !strings.Contains(got, "the disk does not respond") {
			t.Errorf("%s: %.100s", read, got)
		}
	}
	c.badPacks.Store(false)
	a.shows(t, "XREADGROUP GROUP g c COUNT 1 STREAMS s >", "1-1")
}

// The script is already in the log, so the node restarts to discard it, as if the pack were lost.
func TestScriptWhoseColdReadHangsDoesNotBlockTheNode(t *testing.T) {
	suite.Heavy(t, suite.Gate, "waits for a minute")
	t.Parallel()
	n := startFaulty(t, func(c *config.Config) { c.EnableDebugCommand = config.DebugYes })
	n.hangColdReads(t)
	must.OK(t, dial(t, n.process).SendLines("EVAL redis.call('set','k',1)return#redis.call('xrange','s',1,1) 0"))
	if err := n.wait(t); !errors.Is(err, replication.ErrStartAgain) || !errors.Is(err, os.ErrDeadlineExceeded) || errors.Is(err, ErrDiskStalled) {
		t.Error(err)
	}
}

func TestClusterReportsASlowDisk(t *testing.T) {
	suite.Heavy(t, suite.Gate, "waits for several seconds")
	t.Parallel()
	sick, b, c := faultyCluster(t)
	sick.slow.Store(true)
	defer sick.slow.Store(false)
	waittest.Until(t, "the disk is judged", func() bool {
		sick.disk.Log.Probe()
		return len(b.membership.Observer.Faults().Disks) > 0
	})
	for _, n := range []*faultyNode{sick, b, c} {
		n.shows(t, "/readyz?writes", "(?s)^200 ready.*Node "+sick.addr+" has a slow disk")
	}
	sick.shows(t, "CONFIG SET requirepass secret", "OK")
	sick.shows(t, "/readyz", "^200 ready\nThis node has a slow disk")
}

func TestClusterReportsBrokenLinks(t *testing.T) {
	suite.Heavy(t, suite.Gate, "waits for several seconds")
	t.Parallel()
	sick, b, c := faultyCluster(t)
	b.block(sick)
	link := "link from " + b.addr + " to " + sick.addr + " is broken"
	for _, n := range []*faultyNode{sick, b, c} {
		n.shows(t, "/readyz?writes", "(?s)^200 ready.*"+link)
		n.shows(t, "/metrics", `to="`+sick.addr+`",direction="one-way",condition="broken"} 1`)
		n.shows(t, "MILLRACE RESTART "+c.id(), "rejected.*"+link)
		n.shows(t, "MILLRACE REMOVE "+c.id(), "not removed.*"+link)
	}
	c.block(sick)
	sick.shows(t, "/readyz", "^503 .*2 running nodes cannot connect to this node")
	b.shows(t, "/readyz?writes", "^200 ready")
	c.shows(t, "/readyz?writes", "^200 ready")
	waittest.Until(t, "the cut-off node uses no other", func() bool { return len(sick.membership.Cluster.Links.UpNodes()) == 1 })
	waittest.Until(t, "the cut-off node may restart", func() bool { return sick.membership.Admin.RestartObstacle() == "" })
	b.shows(t, "MILLRACE REMOVE "+sick.id(), "^OK")
}
