package assembly

import (
	"errors"
	"fmt"
	"net"
	"reflect"
	"strconv"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/commands/commandstest"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/resptest"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/servertest"
)

// startMember runs a node that believes to be in the fake cluster. Its data is its own.
func startMember(t testing.TB, cluster *commandstest.Cluster, change ...func(*config.Config)) *process {
	t.Helper()
	change = append(change, func(c *config.Config) {
		c.ClusterAddr, c.Routing = "127.0.0.1:0", config.RoutingProxy
		if cluster.Redirect {
			c.Routing = config.RoutingRedirect
		}
	})
	n, err := openFS(newDisk(), servertest.Config(change...), discard)
	must.OK(t, err)
	n.cluster, cluster.Machine = cluster, n.partitions.All()[0].Machine
	return run(t, func() (*Node, error) { return n, nil }).awaitReady(t)
}

// redirecting returns a fake cluster that redirects clients to the leaders.
func redirecting(topology *commands.Topology) *commandstest.Cluster {
	c := commandstest.NewCluster(topology)
	c.Redirect = true
	return c
}

const (
	crossSlot = resptest.Error("CROSSSLOT Keys in request don't hash to the same slot")
	movedFoo  = resptest.Error("MOVED 12182 127.0.0.1:7002")
	aborted   = resptest.Error("EXECABORT Transaction discarded because of previous errors.")
)

// dialogue is a list of commands, each with its reply. All commands are sent at once.
type dialogue []any

func (d dialogue) play(t *testing.T, p *process) {
	t.Helper()
	c := dial(t, p)
	var lines []string
	for i := 0; i < len(d); i += 2 {
		lines = append(lines, d[i].(string))
	}
	must.OK(t, c.SendLines(lines...))
	for i, line := range lines {
		got, err := c.Next()
		if err != nil {
			t.Fatalf("%s: %v", line, err)
		}
		if want := d[2*i+1]; !reflect.DeepEqual(got, want) {
			t.Errorf("%s\n got %v\nwant %v", line, got, want)
		}
	}
}

// This node leads the slots of bar (5061), hello (866) and b (3300). The node at port 7002 leads
// that of foo (12182).
func TestRedirect(t *testing.T) {
	rows := []struct {
		name string
		dialogue
	}{
		{"one key", dialogue{"GET foo", movedFoo, "SET bar 1", "OK", "GET bar", "1", "SET foo 1", movedFoo, "GET {foo}bar", movedFoo}},
		{"several keys", dialogue{
			"MSET {bar}1 a {bar}2 b", "OK", "MGET {bar}1 {bar}2", []any{"a", "b"}, "MGET {foo}1 {foo}2", movedFoo,
			"MGET bar foo", crossSlot, "DEL bar hello", crossSlot, "XREAD STREAMS bar hello 0 0", crossSlot, "RENAME bar b", crossSlot,
		}},
		{"a blocking read goes elsewhere at once", dialogue{"XREAD BLOCK 0 STREAMS foo $", movedFoo, "XREADGROUP GROUP g c BLOCK 0 STREAMS foo >", movedFoo}},
		{"without keys nothing is redirected", dialogue{"DBSIZE", int64(0), "KEYS *", []any{}, "PUBLISH foo x", int64(0), "PING", "PONG"}},
		{"the unknown and the wrong come first", dialogue{
			"GOT foo", resptest.Error("ERR unknown command 'GOT', with args beginning with: 'foo' "), "GET foo foo", resptest.Error("ERR wrong number of arguments for 'get' command"),
			"SET foo 1 EX x", movedFoo,
		}},
		{"shard channels, which any replica serves", dialogue{
			"SPUBLISH foo x", int64(0), "SPUBLISH bar x", int64(0), "SSUBSCRIBE bar hello", crossSlot, "SSUBSCRIBE foo", []any{"ssubscribe", "foo", int64(1)},
			"SUNSUBSCRIBE foo", []any{"sunsubscribe", "foo", int64(0)}, "SSUBSCRIBE bar", []any{"ssubscribe", "bar", int64(1)},
		}},
		{"WATCH", dialogue{"WATCH foo", movedFoo, "WATCH bar hello", crossSlot, "WATCH bar", "OK"}},
		{"MULTI here", dialogue{"MULTI", "OK", "SET bar 1", "QUEUED", "GET bar", "QUEUED", "EXEC", []any{"OK", "1"}}},
		{"MULTI elsewhere", dialogue{"MULTI", "OK", "SET foo 1", movedFoo, "EXEC", aborted, "EXEC", resptest.Error("ERR EXEC without MULTI")}},
		{"MULTI of two slots", dialogue{
			"MULTI", "OK", "SET bar 1", "QUEUED", "SET hello 1", "QUEUED", "EXEC", crossSlot, "EXEC", resptest.Error("ERR EXEC without MULTI"), "EXISTS bar", int64(0),
		}},
		{"MULTI of two slots and with an error", dialogue{
			"MULTI", "OK", "SET bar 1", "QUEUED", "FOO", resptest.Error("ERR unknown command 'FOO', with args beginning with: "), "SET hello 1", "QUEUED", "EXEC", crossSlot,
		}},
		{"MULTI without keys", dialogue{"MULTI", "OK", "PING", "QUEUED", "EXEC", []any{"PONG"}}},
		{"one database", dialogue{
			"SELECT 0", "OK", "SELECT 1", resptest.Error("ERR SELECT is not allowed in cluster mode"), "SELECT x", resptest.Error("ERR value is not an integer or out of range"),
			"SWAPDB 0 0", resptest.Error("ERR SWAPDB is not allowed in cluster mode"), "SWAPDB a b", resptest.Error("ERR SWAPDB is not allowed in cluster mode"),
			"MOVE bar 1", resptest.Error("ERR MOVE is not allowed in cluster mode"), "MOVE foo 1", movedFoo,
			"COPY bar {bar}1 DB 1", resptest.Error("ERR Copying to another database is not allowed in cluster mode"), "COPY bar {bar}1 DB 0", int64(0),
			"COPY bar {bar}1 DB 1 x", resptest.Error("ERR syntax error"), "COPY bar {bar}1 DB x", resptest.Error("ERR value is not an integer or out of range"),
		}},
		{"one database in a transaction", dialogue{
			"MULTI", "OK", "SWAPDB 0 1", "QUEUED", "SET bar 1", "QUEUED", "MOVE bar 1", "QUEUED", "SELECT 1", "QUEUED", "GET bar", "QUEUED", "EXEC",
			[]any{resptest.Error("ERR SWAPDB is not allowed in cluster mode"), "OK", resptest.Error("ERR MOVE is not allowed in cluster mode"),
				resptest.Error("ERR SELECT is not allowed in cluster mode"), "1"},
		}},
		{"READONLY", dialogue{
			"READONLY", "OK", "GET foo", nil, "SET foo 1", movedFoo, "XREADGROUP GROUP g c STREAMS foo >", movedFoo, "MGET foo bar", crossSlot,
			"READWRITE", "OK", "GET foo", movedFoo, "READONLY", "OK", "RESET", "RESET", "GET foo", movedFoo,
		}},
		{"READONLY in a transaction", dialogue{
			"READONLY", "OK", "MULTI", "OK", "GET foo", "QUEUED", "EXEC", []any{nil},
			"MULTI", "OK", "GET foo", "QUEUED", "SET foo 1", movedFoo, "EXEC", aborted,
		}},
		{"ASKING", dialogue{"ASKING", "OK", "GET foo", movedFoo, "GET bar", nil}},
	}
	for _, listener := range suite.Listeners[config.Listener]() {
		t.Run(string(listener), func(t *testing.T) {
			p := startMember(t, redirecting(commandstest.ThreeNodes()), func(c *config.Config) { c.Listener = listener })
			for _, row := range rows {
				t.Run(row.name, func(t *testing.T) {
					dial(t, p).Must(t, "FLUSHALL")
					row.play(t, p)
				})
			}
		})
	}
}

// A browser can't follow: the node serves it whatever it asks for. It has one database, as all clients.
func TestBrowserIsNotRedirected(t *testing.T) {
	p := startMember(t, redirecting(commandstest.ThreeNodes()))
	browser := &net.TCPAddr{IP: net.IPv4(127, 0, 0, 7), Port: 50123}
	inside, err := p.front.Dial(t.Context(), browser, &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 8379})
	must.OK(t, err)
	t.Cleanup(func() { inside.Close() })
	c := servertest.NewClient(inside)
	c.Must(t, "SET foo 1")
	if got := c.Do(t, "GET foo"); got != "1" {
		t.Errorf("GET: %v", got)
	}
	if got := c.Do(t, "SELECT 1"); got != resptest.Error("ERR SELECT is not allowed in cluster mode") {
		t.Errorf("SELECT: %v", got)
	}
}

// A command on a slot without a known leader is refused. A client that accepts replicas can still
// read.
func TestRedirectWithoutALeader(t *testing.T) {
	topology := commandstest.ThreeNodes()
	topology.Partitions[1].Leader = 0
	down, unserved := resptest.Error("CLUSTERDOWN The cluster is down"), resptest.Error("CLUSTERDOWN Hash slot not served")
	p := startMember(t, redirecting(topology))
	dialogue{
		"SET bar 1", "OK", "GET foo", down, "MULTI", "OK", "GET foo", down, "EXEC", aborted, "READONLY", "OK", "GET foo", nil, "SET foo 1", down,
	}.play(t, p)
	half := commands.NewTopology(topology.Self, 1, topology.Nodes, topology.Partitions[:1])
	p.cluster.(*commandstest.Cluster).SetTopology(half)
	dialogue{"GET bar", "1", "GET foo", unserved, "READONLY", "OK", "GET foo", unserved}.play(t, p)
}

func TestRedirectToALeaderWithoutAnAddress(t *testing.T) {
	topology := commandstest.ThreeNodes()
	topology.Node(topology.Partitions[1].Leader).Client.Port = 0
	dialogue{"GET foo", resptest.Error(commands.ErrLeaderAddress.Error())}.play(t, startMember(t, redirecting(topology)))
}

// When the leader changes between MULTI and EXEC, nothing is run, on no replica either.
func TestLeaderChangesInATransaction(t *testing.T) {
	cluster := redirecting(commandstest.ThreeNodes())
	p := startMember(t, cluster)
	c := dial(t, p)
	c.Must(t, "READONLY")
	c.Must(t, "MULTI")
	c.Must(t, "SET bar 1")
	cluster.Transfer(0, commandstest.NodeC, func(error) {})
	if got := c.Do(t, "EXEC"); got != resptest.Error("MOVED 5061 127.0.0.1:7003") {
		t.Errorf("EXEC: %v", got)
	}
	cluster.Transfer(0, commandstest.NodeA, func(error) {})
	if got := c.Do(t, "GET bar"); got != nil {
		t.Errorf("GET: %v", got)
	}
}

// With proxy routing clients don't notice the cluster.
func TestProxyRedirectsNothing(t *testing.T) {
	p := startMember(t, commandstest.NewCluster(commandstest.ThreeNodes()))
	dialogue{
		"SET foo 1", "OK", "GET foo", "1", "MGET foo bar", []any{"1", nil}, "SELECT 1", "OK", "GET foo", nil, "SWAPDB 0 1", "OK", "GET foo", "1",
		"MULTI", "OK", "SET foo 1", "QUEUED", "SET bar 1", "QUEUED", "EXEC", []any{"OK", "OK"}, "CLUSTER SLOTS", resptest.Error("ERR This instance has cluster support disabled"),
		"READONLY", "OK", "GET foo", "1",
	}.play(t, p)
	wantMode(t, p, "standalone", 0, "16", "no")
}

func TestRedirectShowsACluster(t *testing.T) {
	p := startMember(t, redirecting(commandstest.ThreeNodes()))
	wantMode(t, p, "cluster", 1, "1", "yes")
}

// wantMode checks the replies by which clients tell a cluster from a single server.
func wantMode(t *testing.T, p *process, mode string, enabled int, databases, clusterEnabled string) {
	t.Helper()
	c := dial(t, p)
	if hello := fmt.Sprint(c.Must(t, "HELLO")); !strings.Contains(hello, "mode "+mode) {
		t.Errorf("HELLO: %s", hello)
	}
	info := c.Must(t, "INFO").(string)
	for _, line := range []string{"redis_mode:" + mode, "cluster_enabled:" + strconv.Itoa(enabled)} {
		if !strings.Contains(info, "\r\n"+line+"\r\n") {
			t.Errorf("INFO has no line %s", line)
		}
	}
	want := []any{"databases", databases, "cluster-enabled", clusterEnabled}
	if got := c.Must(t, "CONFIG GET databases cluster-enabled"); !reflect.DeepEqual(got, want) {
		t.Errorf("CONFIG GET: %v", got)
	}
}

// endpoint returns the address at which clients reach a node.
func (p *process) endpoint(t testing.TB) commands.Endpoint {
	host, port, err := net.SplitHostPort(p.addr)
	n, bad := strconv.Atoi(port)
	must.OK(t, errors.Join(err, bad))
	return commands.Endpoint{Host: host, Port: n}
}
