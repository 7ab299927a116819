package interop

import (
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	client "github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/messaging"
)

func subscribeTo(t *testing.T, b messaging.Broker, group, topics string) (messaging.Source, error) {
	return b.Subscribe(t.Context(), messaging.Subscription{Topics: strings.Fields(topics), Group: group, Lease: time.Minute})
}

func TestJetStreamGroupKeepsItsPositionWhenTopicsChange(t *testing.T) {
	for name, description := range map[string]string{"current": "g", "of 0.2.0": ""} {
		t.Run(name, func(t *testing.T) {
			nc, ctx := natsServer(t)(t), t.Context()
			config := jetstream.StreamConfig{Name: "all", Subjects: []string{"o.>"}}
			stream := must.Get(must.Get(jetstream.New(nc))(t).CreateStream(ctx, config))(t)
			b := openStream(t, nc, config)
			defer b.Close()
			publish := func(id string) { must.OK(t, b.Publish(ctx, messaging.Message{Topic: "o.a", ID: id})) }
			expect := func(group, topics, want string) {
				t.Helper()
				source := must.Get(subscribeTo(t, b, group, topics))(t)
				defer source.Close()
				d := receive(t, source, 1)[0]
				if d.ID != want {
					t.Errorf("group %s of %s receives %q, want %q", group, topics, d.ID, want)
				}
				must.OK(t, source.Ack(ctx, d))
			}
			durable := jetstream.ConsumerConfig{
				Durable: "g-o_a-o_b", Description: description, FilterSubjects: []string{"o.a", "o.b"}, AckWait: time.Minute,
			}
			must.Get(stream.CreateConsumer(ctx, durable))(t)
			publish("first")
			expect("g", "o.a o.b", "first")
			expect("other", "o.a", "first")
			publish("reordered")
			expect("g", "o.b o.a", "reordered")

			for _, topics := range []string{"o.a", "o.a o.b o.c", "o.*", "o.>"} {
				_, err := subscribeTo(t, b, "g", topics)
				if err == nil || messaging.Classify(err) != messaging.Hopeless || !strings.Contains(err.Error(), durable.Durable) {
					t.Errorf("a change to %s returns %v, want a permanent error that names the consumer", topics, err)
				}
			}
			must.OK(t, b.Publish(ctx, messaging.Message{Topic: "o.c.x", ID: "unread"}))
			for _, topics := range []string{"o.c.>", "o.c.x.dead", "o.empty", "o.empty o.d"} {
				must.OK(t, must.Get(subscribeTo(t, b, "g", topics))(t).Close())
			}

			durable.Description, durable.FilterSubjects = "g", []string{"o.a", "o.b", "o.e"}
			must.Get(stream.UpdateConsumer(ctx, durable))(t)
			publish("extended")
			expect("g", "o.e o.a o.b", "extended")
		})
	}
}

func TestJetStreamUserWhoCannotListCreatesAGroup(t *testing.T) {
	suite.Heavy(t, suite.Gate, "waits for a request that gets no reply")
	t.Parallel()
	o := natsOptions(t)
	denied := &server.SubjectPermission{Deny: []string{"$JS.API.CONSUMER.LIST.>"}}
	o.Users = []*server.User{{Username: "clerk", Password: "secret", Permissions: &server.Permissions{Publish: denied}}}
	quiet := client.ErrorHandler(func(*client.Conn, *client.Subscription, error) {})
	nc := must.Get(client.Connect(runNATS(t, o).ClientURL(), client.UserInfo("clerk", "secret"), quiet))(t)
	b := openStream(t, nc, jetstream.StreamConfig{Name: "all", Subjects: []string{"o.>"}})
	defer b.Close()
	must.OK(t, must.Get(subscribeTo(t, b, "g", "o.a"))(t).Close())
}
