package interop

import (
	"errors"
	"net"
	"os/exec"
	"strings"
	"testing"
	"time"

	client "github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/ports"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/messaging"
)

// NATS 2.9, as in Debian 12, ignores a consumer's list of filter subjects.
func TestOldNATSDeliversOnlyTheTopicsOfAGroup(t *testing.T) {
	suite.Heavy(t, suite.Trials, "needs Debian's nats-server")
	addr := ports.Reserve(t)
	host, port, _ := net.SplitHostPort(addr)
	server := exec.Command(suite.Tool(t, "nats-server"), "-js", "-sd", t.TempDir(), "-a", host, "-p", port)
	must.OK(t, server.Start())
	t.Cleanup(func() {
		must.OK(t, server.Process.Kill())
		_ = server.Wait() // it reports the signal
	})
	var nc *client.Conn
	waittest.NoError(t, func() (err error) {
		nc, err = client.Connect("nats://" + addr)
		return err
	})
	b := openStream(t, nc, jetstream.StreamConfig{Name: "all", Subjects: []string{"orders", "bills"}})
	defer b.Close()
	publish := func(topics ...string) {
		for _, topic := range topics {
			must.OK(t, (&messaging.Producer{Broker: b}).Publish(t.Context(), messaging.Message{Topic: topic}))
		}
	}
	publish("orders", "bills", "orders")

	// Version 0.8.0 has left two consumers without a filter for the group "old", and has used the second.
	js := must.Get(jetstream.New(nc))(t)
	var used jetstream.Consumer
	for _, name := range []string{"old-orders", "old-orders-b52c69f657696b00"} {
		config := jetstream.ConsumerConfig{Durable: name, Description: "old", AckPolicy: jetstream.AckExplicitPolicy, AckWait: time.Minute, MaxAckPending: -1}
		used = must.Get(js.CreateConsumer(t.Context(), "all", config))(t)
	}
	must.OK(t, must.Get(used.Next())(t).DoubleAck(t.Context()))

	for group, want := range map[string]int{"new": 2, "old": 1} {
		source := must.Get(b.Subscribe(t.Context(), messaging.Subscription{Topics: []string{"orders"}, Group: group, Lease: time.Minute}))(t)
		for _, d := range receive(t, source, want) {
			if d.Topic != "orders" {
				t.Errorf("the group %s has received a message of %s", group, d.Topic)
			}
		}
	}
	_, err := b.Subscribe(t.Context(), messaging.Subscription{Topics: []string{"orders", "bills"}, Group: "both", Lease: time.Minute})
	if version := nc.ConnectedServerVersion(); strings.HasPrefix(version, "2.9.") != errors.Is(err, errors.ErrUnsupported) {
		t.Errorf("two topics on NATS %s: %v", version, err)
	}
}
