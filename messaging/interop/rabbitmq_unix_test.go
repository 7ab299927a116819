//go:build unix

package interop

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"
	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/ports"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/bridge/systems"
	"github.com/millrace-io/millrace/messaging/brokertest"
	"github.com/millrace-io/millrace/messaging/rabbitmq"
)

// A message goes from JetStream to RabbitMQ, and back.
func TestRabbitMQBridge(t *testing.T) {
	url := rabbitServer(t)
	nc := natsServer(t)(t)
	c := jetstream.StreamConfig{Name: "all", Subjects: []string{"orders", "back"}}
	at := strings.TrimPrefix(nc.ConnectedUrl(), "nats://")
	startBridge(t, systems.Options{}, `
connections: {stream: "jetstream://`+at+`/all?subjects=orders,back,orders.dead", rabbit: "`+url+`"}
routes:
  - {name: there, from: {connection: stream, topics: [orders]}, to: {connection: rabbit, topic: topic}}
  - {name: back, from: {connection: rabbit, topics: [orders]}, to: {connection: stream, topic: '"back"'}}
`)
	b := openStream(t, nc, c)
	defer b.Close()
	roundTrip(t, b, "orders", "back")
}

func freePort(t *testing.T) int {
	t.Helper()
	addr, err := ports.Addr()
	if err != nil {
		t.Fatal(err)
	}
	return int(netip.MustParseAddrPort(addr).Port())
}

func rabbitServer(t *testing.T) (url string) {
	t.Helper()
	return runRabbit(t, "").url
}

// rabbitNode is a running RabbitMQ.
type rabbitNode struct {
	url      string
	programs string // the directory of its programs
	env      []string
}

// control runs rabbitmqctl.
func (n *rabbitNode) control(t *testing.T, args ...string) {
	t.Helper()
	c := exec.Command(filepath.Join(n.programs, "rabbitmqctl"), args...)
	c.Env = append(slices.Clone(n.env), "RABBITMQ_CTL_ERL_ARGS=-kernel inet_dist_use_interface {127,0,0,1}")
	out, err := c.CombinedOutput()
	if err != nil {
		t.Fatalf("rabbitmqctl %s: %v\n%s", args, err, out)
	}
}

// runRabbit starts a RabbitMQ with extra settings and its own directories and ports, and stops it when the test ends. OTHER_RABBITMQ
// may name a binary to use instead of Debian's; its epmd must be on PATH.
func runRabbit(t *testing.T, settings string) *rabbitNode {
	t.Helper()
	suite.Heavy(t, suite.Trials, "starts RabbitMQ")
	program := cmp.Or(os.Getenv("OTHER_RABBITMQ"), "/usr/lib/rabbitmq/bin/rabbitmq-server") // the wrapper on PATH insists on running as its own user
	if _, err := os.Stat(program); err != nil {
		suite.Missing(t, "rabbitmq-server is not installed: %v", err)
	}
	dir, listens := t.TempDir(), freePort(t)
	config := filepath.Join(dir, "rabbitmq.conf")
	if err := os.WriteFile(config, fmt.Appendf(nil, "listeners.tcp.1 = 127.0.0.1:%d\ndistribution.listener.interface = 127.0.0.1\n%s", listens, settings), 0o600); err != nil {
		t.Fatal(err)
	}
	log, err := os.Create(filepath.Join(dir, "log"))
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	port := strconv.Itoa(freePort(t)) // for Erlang's name server, which the node would otherwise leave running
	names := exec.Command("epmd", "-port", port, "-address", "127.0.0.1")
	if err := names.Start(); err != nil {
		t.Fatal(err)
	}
	c := exec.Command(program)
	c.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // the program is a script
	c.Stdout, c.Stderr = log, log
	c.Env = append(os.Environ(), "HOME="+dir, "RABBITMQ_NODENAME=trial@localhost", "RABBITMQ_NODE_IP_ADDRESS=127.0.0.1", "RABBITMQ_CONFIG_FILE="+config,
		"RABBITMQ_MNESIA_BASE="+dir, "RABBITMQ_LOG_BASE="+dir, "RABBITMQ_ENABLED_PLUGINS_FILE="+filepath.Join(dir, "plugins"), "RABBITMQ_PID_FILE="+filepath.Join(dir, "pid"),
		fmt.Sprintf("RABBITMQ_DIST_PORT=%d", freePort(t)), "ERL_EPMD_PORT="+port, "ERL_EPMD_ADDRESS=127.0.0.1")
	if err := c.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = syscall.Kill(-c.Process.Pid, syscall.SIGKILL)
		_ = c.Wait()
		_ = names.Process.Kill()
		_ = names.Wait()
	})
	url := fmt.Sprintf("amqp://guest:guest@127.0.0.1:%d/", listens)
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(200 * time.Millisecond) {
		if nc, err := amqp.Dial(url); err == nil {
			_ = nc.Close()
			return &rabbitNode{url, filepath.Dir(program), c.Env}
		}
		if time.Now().After(deadline) {
			text, _ := os.ReadFile(log.Name())
			t.Fatalf("rabbitmq-server does not start:\n%s", text)
		}
	}
}

func openRabbit(t testing.TB, url string, c amqp.Config) messaging.Broker {
	t.Helper()
	b, err := rabbitmq.Open(url, c)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = b.Close() })
	return b
}

// rabbitChannel returns a channel that acts as another program.
func rabbitChannel(t *testing.T, url string) *amqp.Channel {
	t.Helper()
	nc, err := amqp.Dial(url)
	must.OK(t, err)
	t.Cleanup(func() { _ = nc.Close() })
	channel, err := nc.Channel()
	must.OK(t, err)
	return channel
}

func TestRabbitMQ(t *testing.T) {
	url := rabbitServer(t)
	open := func(t testing.TB) messaging.Broker { return openRabbit(t, url, amqp.Config{}) }
	lacks := brokertest.Lacks{History: true, KeyOrder: true, Remembers: true, HashTags: true, Leases: true, ReleaseCounts: true}
	brokertest.Run(t, open, lacks)

	foreign := rabbitChannel(t, url)
	headers := map[string]string{"id": "7", "key": "k", "größe": "2.5", "new": "true", "tags": `["a","b"]`, "none": ""}
	table := amqp.Table{"id": int32(7), "key": "k", "größe": 2.5, "new": true, "tags": []any{"a", "b"}, "none": nil}
	brokertest.RunForeign(t, open, headers, func(t testing.TB, topic, id string, value []byte) {
		if err := foreign.Publish(topic, "", true, false, amqp.Publishing{MessageId: id, Headers: table, Body: value}); err != nil {
			t.Fatal(err)
		}
	}, lacks)

	t.Run("AMemberHoldsPrefetch", func(t *testing.T) { holdsPrefetch(t, open(t)) })
	t.Run("AMessageIsDeliveredForEver", func(t *testing.T) { deliveredForEver(t, open(t)) })
	t.Run("AHandlerOutlivesItsConnection", func(t *testing.T) { outlives(t, url) })
	t.Run("PublishEndsWithItsContext", func(t *testing.T) { publishEnds(t, url) })
	t.Run("ACancelledMemberJoinsAgain", func(t *testing.T) { cancelledJoins(t, open(t), foreign) })
	t.Run("HeadersBeyondAFrameAreRefused", func(t *testing.T) { headersBeyondAFrame(t, open(t)) })
}

// The server cancels the consumers of a deleted queue. The member reports that, and creates the queue again.
func cancelledJoins(t *testing.T, b messaging.Broker, admin *amqp.Channel) {
	member, err := b.Subscribe(t.Context(), messaging.Subscription{Topics: []string{"deleted"}, Group: "g", Lease: time.Hour})
	must.OK(t, err)
	defer member.Close()
	_, err = admin.QueueDelete("deleted/g", false, false, false)
	must.OK(t, err)
	waittest.Until(t, "Receive reports the cancellation", func() bool {
		_, err := member.Receive(t.Context(), 1)
		return err != nil
	})
	must.OK(t, b.Publish(t.Context(), messaging.Message{ID: "1", Topic: "deleted"}))
	receive(t, member, 1)
}

// Publish rejects a message that would make the server, or every consumer, close the connection.
func headersBeyondAFrame(t *testing.T, b messaging.Broker) {
	for _, m := range []messaging.Message{
		{ID: "1", Topic: "frames", Headers: map[string]string{"long": strings.Repeat("x", 200<<10)}},
		{ID: "2", Topic: strings.Repeat("x", 300)},
	} {
		err := b.Publish(t.Context(), m)
		if !systems.RefusesMessage(err) {
			t.Errorf("message %s: %v", m.ID, err)
		}
	}
}

// The server sends a member no more messages than its Prefetch. Other members get the rest.
func holdsPrefetch(t *testing.T, b messaging.Broker) {
	s := messaging.Subscription{Topics: []string{"prefetch"}, Group: "g", Lease: time.Hour, Prefetch: 2}
	var members [3]messaging.Source
	for i := range members {
		var err error
		if members[i], err = b.Subscribe(t.Context(), s); err != nil {
			t.Fatal(err)
		}
		defer members[i].Close()
	}
	msgs := make([]messaging.Message, 6)
	for i := range msgs {
		msgs[i].Topic = "prefetch"
	}
	if err := (&messaging.Producer{Broker: b}).Publish(t.Context(), msgs...); err != nil {
		t.Fatal(err)
	}
	for _, m := range members {
		receive(t, m, 2)
	}
}

// From version 4 on the server drops a message after 20 deliveries, unless the queue has another limit.
func deliveredForEver(t *testing.T, b messaging.Broker) {
	member, err := b.Subscribe(t.Context(), messaging.Subscription{Topics: []string{"often"}, Group: "g", Lease: time.Hour, Attempts: -1})
	if err != nil {
		t.Fatal(err)
	}
	defer member.Close()
	if err := (&messaging.Producer{Broker: b}).Publish(t.Context(), messaging.Message{Topic: "often"}); err != nil {
		t.Fatal(err)
	}
	for range 25 {
		if err := member.Release(t.Context(), receive(t, member, 1)...); err != nil {
			t.Fatal(err)
		}
	}
	receive(t, member, 1)
}

// A message whose handler is running when the connection breaks is redelivered to that handler, not to a second one.
func outlives(t *testing.T, url string) {
	sockets := make(chan net.Conn, 100)
	b := openRabbit(t, url, amqp.Config{Dial: func(network, addr string) (net.Conn, error) {
		nc, err := net.Dial(network, addr)
		sockets <- nc
		return nc, err
	}})
	var runs atomic.Int64
	begun, second, release := make(chan struct{}, 10), make(chan struct{}, 10), make(chan struct{})
	c := messaging.Consumer{Broker: b, Topics: []string{"long"}, Group: "g", Handler: func(_ context.Context, m messaging.Message) error {
		if len(m.Value) > 0 {
			second <- struct{}{}
			return nil
		}
		runs.Add(1)
		begun <- struct{}{}
		<-release
		return nil
	}}
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- c.Run(ctx) }()
	socket := next(t, sockets)
	p := messaging.Producer{Broker: openRabbit(t, url, amqp.Config{})} // retries until a group exists
	if err := p.Publish(t.Context(), messaging.Message{Topic: "long"}); err != nil {
		t.Fatal(err)
	}
	next(t, begun)
	_ = socket.Close()
	next(t, sockets)
	if err := p.Publish(t.Context(), messaging.Message{Topic: "long", Value: []byte("2")}); err != nil {
		t.Fatal(err)
	}
	next(t, second)
	close(release)
	cancel()
	if err := next(t, ended); err != nil {
		t.Error(err)
	}
	if n := runs.Load(); n != 1 {
		t.Errorf("%d handlers ran for the first message", n)
	}
}

// deaf is a connection to a server that stops reading, as a server with a memory alarm does.
type deaf struct {
	net.Conn
	from    *atomic.Bool
	blocked chan<- struct{}
	closed  chan struct{}
	once    sync.Once
}

func (d *deaf) Write(b []byte) (int, error) {
	if !d.from.Load() {
		return d.Conn.Write(b)
	}
	d.blocked <- struct{}{}
	<-d.closed
	return 0, net.ErrClosed
}

func (d *deaf) Close() error {
	d.once.Do(func() { close(d.closed) })
	return d.Conn.Close()
}

// Publish returns when its context is done, even if the server does not read or another Publish is blocked.
func publishEnds(t *testing.T, url string) {
	var from atomic.Bool
	blocked := make(chan struct{}, 100)
	b := openRabbit(t, url, amqp.Config{Dial: func(network, addr string) (net.Conn, error) {
		nc, err := net.Dial(network, addr)
		return &deaf{Conn: nc, from: &from, blocked: blocked, closed: make(chan struct{})}, err
	}})
	if _, err := b.Subscribe(t.Context(), messaging.Subscription{Topics: []string{"alarm"}, Group: "g"}); err != nil {
		t.Fatal(err)
	}
	m := messaging.Message{Topic: "alarm", ID: "1"}
	if err := b.Publish(t.Context(), m); err != nil {
		t.Fatal(err)
	}
	from.Store(true)
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 2)
	for range cap(ended) {
		go func() { ended <- b.Publish(ctx, m) }()
	}
	next(t, blocked)
	cancel()
	for range cap(ended) {
		if err := next(t, ended); err == nil {
			t.Error("the message was published")
		}
	}
	from.Store(false)
	if err := (&messaging.Producer{Broker: b}).Publish(t.Context(), m); err != nil {
		t.Errorf("after the alarm: %v", err)
	}
}
