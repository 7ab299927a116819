package interop

import (
	"context"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	client "github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/bridge/systems"
	"github.com/millrace-io/millrace/messaging/millrace"
	"github.com/millrace-io/millrace/messaging/millracetest"
)

// openConnection opens an address as the bridge does.
func openConnection(t *testing.T, url string) *systems.Connection {
	t.Helper()
	address, err := systems.Parse(url)
	must.OK(t, err)
	c, err := address.Open(systems.Options{})
	must.OK(t, err)
	t.Cleanup(func() { _ = c.Close() })
	return c
}

// Routes can all block in a read at once, even if they outnumber the connections in the default pool of go-redis.
func TestBlockingReadsDoNotExhaustThePool(t *testing.T) {
	t.Parallel()
	url := millracetest.Run(t).URL()
	observer, err := millrace.Open(url)
	must.OK(t, err)
	defer observer.Close()
	readers := 10*runtime.GOMAXPROCS(0) + 5
	c := openConnection(t, url)
	sources := make([]messaging.Source, readers)
	for i := range sources {
		sources[i], err = c.Subscribe(t.Context(), messaging.Subscription{Topics: []string{"orders"}})
		must.OK(t, err)
	}
	var wg sync.WaitGroup
	defer wg.Wait()
	for _, source := range sources {
		wg.Go(func() {
			for ctx := t.Context(); ctx.Err() == nil; {
				ds, err := source.Receive(ctx, 1)
				if len(ds) > 0 || err != nil {
					return
				}
			}
		})
	}
	want := "blocked_clients:" + strconv.Itoa(readers) + "\r\n"
	for deadline := time.Now().Add(10 * time.Second); ; time.Sleep(10 * time.Millisecond) {
		info, err := observer.Client().Info(t.Context(), "clients").Result()
		if err == nil && strings.Contains(info, want) {
			break
		}
		if time.Now().After(deadline) {
			t.Errorf("want %q, got %q, %v", want, info, err)
			break
		}
	}
	err = c.Publish(t.Context(), messaging.Message{ID: "1", Topic: "orders"})
	if err != nil {
		t.Error(err)
		_ = c.Close() // unblocks the readers
	}
}

// A wildcard in a target subject causes a dead letter. Within a token it is an ordinary character.
func TestWildcardSubjectsAreRefused(t *testing.T) {
	t.Parallel()
	at := runNATS(t, natsOptions(t)).Addr().String()
	for _, url := range []string{"nats://" + at, "jetstream://" + at + "/all?subjects=orders.>"} {
		c := openConnection(t, url)
		for topic, refused := range map[string]bool{"orders.*": true, "orders.>": true, "orders.*.paid": true, "orders.a*": false} {
			err := c.Publish(t.Context(), messaging.Message{ID: "1", Topic: topic})
			if (err != nil) != refused || systems.RefusesMessage(err) != refused {
				t.Errorf("%s, %s: %v", url, topic, err)
			}
		}
	}
}

// A route from JetStream reports an error if it can never receive a message.
func TestJetStreamSourceMustMatchItsStream(t *testing.T) {
	t.Parallel()
	nc := natsServer(t)(t)
	defer nc.Close()
	js, err := jetstream.New(nc)
	must.OK(t, err)
	config := jetstream.StreamConfig{Name: "all", Subjects: []string{"old"}, Storage: jetstream.MemoryStorage}
	_, err = js.CreateStream(t.Context(), config)
	must.OK(t, err)
	_, err = js.Publish(t.Context(), "old", nil)
	must.OK(t, err)
	config.Subjects = []string{"orders.*.paid", "bills.>"}
	_, err = js.UpdateStream(t.Context(), config)
	must.OK(t, err)
	_, err = js.CreateStream(t.Context(), jetstream.StreamConfig{Name: "copy", Mirror: &jetstream.StreamSource{Name: "all"}, Storage: jetstream.MemoryStorage})
	must.OK(t, err)
	at := strings.Replace(nc.ConnectedUrl(), "nats", "jetstream", 1)
	streams := map[string]*systems.Connection{"all": openConnection(t, at+"/all"), "copy": openConnection(t, at+"/copy")}
	for _, row := range []struct {
		stream, topics string
		matches        bool
	}{
		{"all", "orders.eu.*", true},
		{"all", "*.eu", true},
		{"all", ">", true},
		{"all", "typo bills.eu.open", true},
		{"all", "old", true},
		{"copy", "bills.eu", true},
		{"all", "typo.>", false},
		{"all", "bills orders.eu orders.eu.paid.>", false},
	} {
		source, err := streams[row.stream].Subscribe(t.Context(), messaging.Subscription{Topics: strings.Fields(row.topics), Group: row.topics, Lease: time.Minute})
		if err == nil {
			must.OK(t, source.Close())
		}
		if (err == nil) != row.matches || err != nil && !strings.Contains(err.Error(), "no subject of stream all") {
			t.Errorf("%s in %s: %v", row.topics, row.stream, err)
		}
	}
}

// JetStream does not reply to a denied publish. The error names the denial, and causes no dead letter.
func TestJetStreamReportsDeniedSubjects(t *testing.T) {
	t.Parallel()
	o := natsOptions(t)
	o.Users = []*server.User{{Username: "clerk", Password: "secret", Permissions: &server.Permissions{Publish: &server.SubjectPermission{Deny: []string{"orders.secret"}}}}}
	nc, err := client.Connect(runNATS(t, o).ClientURL(), client.UserInfo("clerk", "secret"), client.ErrorHandler(func(*client.Conn, *client.Subscription, error) {}))
	must.OK(t, err)
	b := openStream(t, nc, jetstream.StreamConfig{Name: "all", Subjects: []string{"orders.>"}, Storage: jetstream.MemoryStorage})
	defer b.Close()
	must.OK(t, b.Publish(t.Context(), messaging.Message{ID: "1", Topic: "orders.eu"}))
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	nc.SetErrorHandler(func(*client.Conn, *client.Subscription, error) { cancel() })
	err = b.Publish(ctx, messaging.Message{ID: "2", Topic: "orders.secret"})
	if err == nil || !strings.Contains(err.Error(), `Permissions Violation for Publish to "orders.secret"`) || systems.RefusesMessage(err) {
		t.Errorf("got %v", err)
	}
}
