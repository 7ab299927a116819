package sentinel_test

import (
	"bufio"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"github.com/millrace-io/millrace/internal/testing/certtest"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/replication/mesh/meshtest"
	"github.com/millrace-io/millrace/server/cluster/sentinel"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

var (
	nodeA = sentinel.Instance{ID: 1, Addr: "a:1", TLSAddr: "a:2", SentinelAddr: "a:3"}
	nodeB = sentinel.Instance{ID: 2, Addr: "b:1", TLSAddr: "b:2", SentinelAddr: "b:3"}
)

const askMaster = "SENTINEL get-master-addr-by-name mymaster"

func viewOf(master sentinel.Instance, replicas ...sentinel.Instance) *sentinel.View {
	return &sentinel.View{Master: master, Replicas: replicas, Sentinels: []sentinel.Instance{nodeB}}
}

// port is a Server on a simulated network. It accepts two clients.
type port struct {
	*sentinel.Server
	t       *testing.T
	network *meshtest.Network
}

func serve(t *testing.T, access sentinel.Access) port {
	access.MaxClients = 2
	p := port{sentinel.NewServer(sentinel.Options{Name: "mymaster", Self: nodeA, RedisVersion: "8.0.0"}, access), t, meshtest.New()}
	ln, err := p.network.Listen("a:3")
	must.OK(t, err)
	p.Announce(viewOf(nodeA, nodeB))
	var running sync.WaitGroup
	running.Go(func() { p.Run(t.Context(), ln) })
	t.Cleanup(running.Wait)
	return p
}

func (p port) dial() client {
	nc, err := p.network.Dial("client:1")(p.t.Context(), "a:3")
	must.OK(p.t, err)
	return newClient(p.t, nc)
}

type client struct {
	net.Conn
	t *testing.T
	r *bufio.Reader
}

func newClient(t *testing.T, nc net.Conn) client {
	t.Cleanup(func() { _ = nc.Close() })
	_ = nc.SetDeadline(time.Now().Add(time.Minute))
	return client{nc, t, bufio.NewReader(nc)}
}

// read returns the next reply on one line, with its RESP type markers, or the text of the read error.
func (c client) read() string {
	line, err := c.r.ReadString('\n')
	if err != nil {
		return err.Error()
	}
	line = strings.TrimSpace(line)
	n, _ := strconv.Atoi(line[1:])
	switch kind := line[:1]; {
	case n < 0:
	case strings.Contains("$=", kind):
		b := make([]byte, n+2)
		_, err := io.ReadFull(c.r, b)
		must.OK(c.t, err)
		return kind + strings.Join(strings.Fields(string(b)), " ")
	case strings.Contains("*%>", kind):
		if kind == "%" {
			n *= 2
		}
		elements := make([]string, n)
		for i := range elements {
			elements[i] = c.read()
		}
		return fmt.Sprint(kind, elements)
	}
	return line
}

func (c client) do(request string) string {
	if request != "" {
		_, _ = io.WriteString(c, request+"\r\n") // the read reports a broken connection
	}
	return c.read()
}

// expect sends a request, unless it is empty, and checks the beginning of the next reply.
func (c client) expect(request, want string) {
	c.t.Helper()
	if got := c.do(request); !strings.HasPrefix(got, want) {
		c.t.Errorf("%.60s: got %s, want %s", request, got, want)
	}
}

func TestRequestsAreRejected(t *testing.T) {
	for request, want := range map[string]string{
		"GET k":                                     "-ERR unknown command 'GET': this is the Sentinel port",
		"PUBLISH +switch-master x":                  "-ERR unknown command",
		"SENTINEL FAILOVER mymaster":                "-ERR this Sentinel is read-only",
		"SUBSCRIBE" + strings.Repeat(" a", 129):     "-ERR a Sentinel connection is limited",
		"PSUBSCRIBE " + strings.Repeat("a", 257):    "-ERR a Sentinel connection is limited",
		"PING " + strings.Repeat("a", 17<<10):       "-ERR Protocol error: too big request",
		"*9999" + strings.Repeat("\r\n$0\r\n", 999): "-ERR Protocol error: too big request",
		"*1\r\n$99999":                              "-ERR Protocol error: invalid bulk length",
		"*1\r\n+PING":                               "-ERR Protocol error: expected '$'",
	} {
		serve(t, sentinel.Access{}).dial().expect(request, want)
	}
}

func TestPipelineIsAnsweredUntilTheConnectionCloses(t *testing.T) {
	for last, want := range map[string]string{
		"QUIT":      "+OK",
		"*1\r\n$-2": "-ERR Protocol error: invalid bulk length",
	} {
		c := serve(t, sentinel.Access{}).dial()
		c.expect("*0\r\nPING \"\\x41\"\r\n*1\r\n$4\r\nPINGxx"+last+"\r\nPING", "$A")
		c.expect("", "+PONG")
		c.expect("", want)
		c.expect("", "EOF")
	}
}

func TestPasswordIsRequiredAndThrottled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := serve(t, sentinel.Access{Password: "secret"})
		c, idle := p.dial(), p.dial()
		p.dial().expect("", "-ERR max number of clients")
		for _, request := range []string{askMaster, "HELLO 3", "INFO", "SUBSCRIBE a"} {
			c.expect(request, "-NOAUTH")
		}
		began := time.Now()
		for range 4 {
			c.expect("AUTH guess", "-WRONGPASS")
			c.expect("AUTH ann secret", "-WRONGPASS")
			c.expect("HELLO 3 AUTH default guess", "-WRONGPASS")
		}
		c.expect("HELLO 3 AUTH default secret", "%[")
		if took := time.Since(began); took != 2*time.Second {
			t.Errorf("12 failed logins took %v of simulated time, want 2s", took)
		}
		idle.expect("", "EOF")
		synctest.Wait()
		c.expect(askMaster, "*[$a $1]")
		p.dial().expect("AUTH secret", "+OK")
	})
}

func TestTLSClientsGetTLSAddresses(t *testing.T) {
	ca := certtest.New(t)
	ca.Sign("node", nil)
	own, trusting := ca.Config("node"), ca.Config("node")
	trusting.ServerName = "127.0.0.1"
	for required, plain := range map[bool]string{false: "*[$a $1]", true: "-ERR this Sentinel requires TLS"} {
		p := serve(t, sentinel.Access{TLS: func() *tls.Config { return own }, RequireTLS: required})
		newClient(t, tls.Client(p.dial(), trusting)).expect(askMaster, "*[$a $2]")
		p.dial().expect(askMaster, plain)
	}
}

func TestAnnouncedHosts(t *testing.T) {
	p := serve(t, sentinel.Access{})
	c := p.dial()
	for addr, want := range map[string]string{":7": "*[$a $7]", "[fd00::1]:7": "*[$fd00::1 $7]"} {
		p.Announce(viewOf(sentinel.Instance{Addr: addr}))
		c.expect(askMaster, want)
	}
}

func TestChangesArePublished(t *testing.T) {
	p := serve(t, sentinel.Access{})
	channel, pattern := p.dial(), p.dial()
	channel.do("SUBSCRIBE +switch-master")
	pattern.do("HELLO 3")
	pattern.do("PSUBSCRIBE +s[ld]*")
	p.Announce(viewOf(nodeA, nodeB))
	p.Announce(viewOf(nodeB))
	channel.expect("", "*[$message $+switch-master $mymaster a 1 b 1]")
	pattern.expect("", ">[$pmessage $+s[ld]* $+slave $slave a:1 a 1 @ mymaster b 1]")
	p.Announce(viewOf(nodeB, nodeA))
	pattern.expect("", ">[$pmessage $+s[ld]* $+slave $slave a:1")
	p.Announce(viewOf(nodeB))
	pattern.expect("", ">[$pmessage $+s[ld]* $+sdown $slave a:1")

	pattern.do("PUNSUBSCRIBE")
	p.Announce(&sentinel.View{NoMaster: "of a test"})
	channel.expect("", "EOF")
	pattern.expect("SENTINEL ckquorum mymaster", "-NOQUORUM")
}

func TestSentinelWithoutMasterClosesConnections(t *testing.T) {
	for _, request := range []string{
		askMaster, "SENTINEL masters", "SENTINEL master mymaster", "SENTINEL slaves mymaster", "SENTINEL replicas mymaster",
		"SENTINEL sentinels mymaster", "HELLO 3", "SUBSCRIBE +switch-master",
	} {
		p := serve(t, sentinel.Access{})
		p.Announce(&sentinel.View{NoMaster: "of a test"})
		c := p.dial()
		c.expect("INFO sentinel", "$# Sentinel sentinel_masters:0")
		c.expect("PING", "+PONG")
		c.expect(request, "EOF")
	}
}

func TestReplicasAreDisconnectedOnlyForPredis(t *testing.T) {
	c := serve(t, sentinel.Access{}).dial()
	for subcommand, want := range map[string]string{"slaves": "$positional-flags $slave,disconnected $flags $slave ", "replicas": "$flags $slave "} {
		if got := c.do("SENTINEL " + subcommand + " mymaster"); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", subcommand, got, want)
		}
	}
}

func TestSlowSubscriberIsDisconnected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := serve(t, sentinel.Access{})
		p.dial().do("PSUBSCRIBE *")
		for i := range 200 {
			p.Announce(viewOf(sentinel.Instance{Addr: fmt.Sprint(strings.Repeat("h", 16<<10), ":", i)}))
			synctest.Wait()
		}
		p.dial().expect("INFO clients", "$# Clients connected_clients:1 ")
	})
}
