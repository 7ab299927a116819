package interop

import (
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	client "github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/brokertest"
	"github.com/millrace-io/millrace/messaging/nats"
)

func natsOptions(t *testing.T) *server.Options {
	return &server.Options{Host: "127.0.0.1", Port: server.RANDOM_PORT, JetStream: true, StoreDir: t.TempDir(), NoLog: true, NoSigs: true}
}

func runNATS(t *testing.T, o *server.Options) *server.Server {
	t.Helper()
	s, err := server.NewServer(o)
	if err != nil {
		t.Fatal(err)
	}
	s.Start()
	t.Cleanup(func() {
		s.Shutdown()
		s.WaitForShutdown()
	})
	if !s.ReadyForConnections(10 * time.Second) {
		t.Fatal("nats-server does not start")
	}
	return s
}

func natsServer(t *testing.T) (connect func(testing.TB) *client.Conn) {
	t.Helper()
	s := runNATS(t, natsOptions(t))
	return func(t testing.TB) *client.Conn {
		nc, err := client.Connect(s.ClientURL(), client.MaxReconnects(-1))
		if err != nil {
			t.Fatal(err)
		}
		return nc
	}
}

func TestNATS(t *testing.T) {
	connect := natsServer(t)
	brokertest.Run(t, func(t testing.TB) messaging.Broker { return nats.Core(connect(t)) },
		brokertest.Lacks{Groups: true, History: true, Attempts: true, KeyOrder: true, Remembers: true})

	b, foreign := nats.Core(connect(t)), connect(t)
	defer b.Close()
	defer foreign.Close()
	source, err := b.Subscribe(t.Context(), messaging.Subscription{Topics: []string{"bills"}})
	if err != nil {
		t.Fatal(err)
	}
	for range 2 {
		if err := foreign.Publish("bills", nil); err != nil {
			t.Fatal(err)
		}
	}
	ds := receive(t, source, 2)
	if ds[0].ID == "" || ds[0].ID == ds[1].ID {
		t.Errorf("the messages of another program have the IDs %q and %q", ds[0].ID, ds[1].ID)
	}
	if ds[0].Time.IsZero() {
		t.Error("the message of another program has no time")
	}
}

func TestJetStream(t *testing.T) {
	connect := natsServer(t)
	open := func(t testing.TB) messaging.Broker {
		return openStream(t, connect(t), jetstream.StreamConfig{Name: "all", Subjects: []string{"orders.>"}, Storage: jetstream.MemoryStorage})
	}
	lacks := brokertest.Lacks{KeyOrder: true, HashTags: true, ReleaseCounts: true}
	brokertest.Run(t, open, lacks)

	foreign, err := jetstream.New(connect(t))
	if err != nil {
		t.Fatal(err)
	}
	brokertest.RunForeign(t, open, map[string]string{"id": "customer 7", "key": "7"}, func(t testing.TB, topic, _ string, value []byte) {
		m := &client.Msg{Subject: topic, Data: value, Header: client.Header{"id": {"customer 7"}, "key": {"7"}}}
		if _, err := foreign.PublishMsg(t.Context(), m); err != nil {
			t.Fatal(err)
		}
	}, lacks)
}

func openStream(t testing.TB, nc *client.Conn, c jetstream.StreamConfig) messaging.Broker {
	t.Helper()
	b, err := nats.JetStream(nc, c)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// An operator's stream settings are preserved. A group's lease is that of the member that joined last.
func TestJetStreamKeepsSettings(t *testing.T) {
	nc := natsServer(t)(t)
	js, err := jetstream.New(nc)
	if err != nil {
		t.Fatal(err)
	}
	set := jetstream.StreamConfig{Name: "all", Subjects: []string{"orders.>"}, MaxAge: time.Hour, MaxMsgs: 1000, Duplicates: 10 * time.Minute}
	stream, err := js.CreateStream(t.Context(), set)
	if err != nil {
		t.Fatal(err)
	}
	b := openStream(t, nc, jetstream.StreamConfig{Name: "all", Subjects: []string{"orders.eu"}})
	defer b.Close()
	if err := (&messaging.Producer{Broker: b}).Publish(t.Context(), messaging.Message{Topic: "orders.eu"}); err != nil {
		t.Fatal(err)
	}
	for _, lease := range []time.Duration{time.Second, time.Minute} {
		if _, err := b.Subscribe(t.Context(), messaging.Subscription{Topics: []string{"orders.eu"}, Group: "g", Lease: lease}); err != nil {
			t.Fatal(err)
		}
		for c := range stream.ListConsumers(t.Context()).Info() {
			if c.Config.AckWait != lease {
				t.Errorf("a group with a lease of %s has %s", lease, c.Config.AckWait)
			}
		}
	}
	about, err := stream.Info(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if is := about.Config; is.MaxAge != set.MaxAge || is.MaxMsgs != set.MaxMsgs || is.Duplicates != set.Duplicates || is.Subjects[0] != "orders.>" {
		t.Errorf("the stream has %+v now", is)
	}
}

// A consumer would take a new message with the receipt of one that it holds for a redelivery, and skip it.
func TestJetStreamResumesOnARecreatedStream(t *testing.T) {
	nc := natsServer(t)(t)
	js := must.Get(jetstream.New(nc))(t)
	config := jetstream.StreamConfig{Name: "all", Subjects: []string{"orders"}, Storage: jetstream.MemoryStorage}
	b := openStream(t, nc, config)
	defer b.Close()
	source := must.Get(b.Subscribe(t.Context(), messaging.Subscription{Topics: []string{"orders"}, Group: "g", Lease: time.Hour}))(t)
	var receipts []any
	for range 2 {
		must.OK(t, (&messaging.Producer{Broker: b}).Publish(t.Context(), messaging.Message{Topic: "orders"}))
		waittest.Until(t, "the message arrives", func() bool {
			ds, _ := source.Receive(t.Context(), 1) // it reports once that the group was deleted
			for _, d := range ds {
				receipts = append(receipts, d.Receipt)
			}
			return ds != nil
		})
		must.OK(t, js.DeleteStream(t.Context(), config.Name))
		must.Get(js.CreateStream(t.Context(), config))(t)
	}
	if receipts[0] == receipts[1] {
		t.Errorf("both messages have the receipt %v", receipts[0])
	}
}

// Core NATS reports a denied subject only with an asynchronous error. Each denied call returns an error, even among many allowed
// calls.
func TestNATSReportsDeniedSubjects(t *testing.T) {
	o := natsOptions(t)
	denied := &server.SubjectPermission{Deny: []string{"secret.>"}}
	o.Users = []*server.User{{Username: "clerk", Password: "secret", Permissions: &server.Permissions{Publish: denied, Subscribe: denied}}}
	nc, err := client.Connect(runNATS(t, o).ClientURL(), client.UserInfo("clerk", "secret"), client.ErrorHandler(func(*client.Conn, *client.Subscription, error) {}))
	must.OK(t, err)
	b := nats.Core(nc)
	defer b.Close()
	var wg sync.WaitGroup
	for _, topic := range slices.Repeat([]string{"orders", "secret.a", "secret.b"}, 20) {
		wg.Go(func() {
			err := (&messaging.Producer{Broker: b}).Publish(t.Context(), messaging.Message{Topic: topic})
			if topic == "orders" && err != nil || topic != "orders" && !errors.Is(err, client.ErrPermissionViolation) {
				t.Errorf("publish to %s: %v", topic, err)
			}
		})
	}
	wg.Wait()
	_, err = b.Subscribe(t.Context(), messaging.Subscription{Topics: []string{"secret.a", "orders"}})
	if !errors.Is(err, client.ErrPermissionViolation) {
		t.Errorf("subscribe: %v", err)
	}
	for _, topic := range []string{"orders.", "a..b", strings.Repeat("x", 5000)} { // the server would drop them, or the connection
		err = b.Publish(t.Context(), messaging.Message{ID: "1", Topic: topic})
		if !errors.Is(err, client.ErrBadSubject) {
			t.Errorf("publish to %.20q: %v", topic, err)
		}
	}
}
