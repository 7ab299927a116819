package interop

import (
	"bytes"
	"context"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/bridge/systems"
	"github.com/millrace-io/millrace/messaging/millrace"
)

// refusal is a reason for which a target rejects messages.
type refusal struct {
	name   string
	impose imposer // if nil, the system always rejects the victim
	victim *sample // the only rejected message, which must become a dead letter; if nil, all are rejected and none may become one
	limit  int     // the size that the victim exceeds, if that is the reason
	exempt string  // a source that rejects the victim too
}

// imposer makes a system reject messages for a topic, until lift is called.
type imposer func(t *testing.T, topic string) (lift func())

// begin imposes the refusal. It is lifted at the end of the test at the latest.
func (r refusal) begin(t *testing.T, topic string) (lift func()) {
	if r.impose == nil {
		return nil
	}
	lift = sync.OnceFunc(r.impose(t, topic))
	t.Cleanup(lift)
	return lift
}

func tooLarge(name string, limit int, impose imposer) refusal {
	return refusal{name: name, impose: impose, limit: limit, victim: &sample{value: randomBytes(limit + limit/8)}}
}

// No rejection is mistaken for success, and only a rejection caused by the message itself makes it a dead letter.
func TestRefusalsAreClassified(t *testing.T) {
	eachAtOnce(t, startSystems(t, asTarget), func(t *testing.T, target *system) {
		for _, r := range target.refusals {
			t.Run(r.name, func(t *testing.T) { classify(t, target, r) })
		}
	})
}

func classify(t *testing.T, target *system, r refusal) {
	address, err := systems.Parse(target.url)
	must.OK(t, err)
	c, err := address.Open(systems.Options{Kafka: kafkaOptions})
	must.OK(t, err)
	defer c.Close()
	publish := func(s sample, within time.Duration) error {
		ctx, cancel := context.WithTimeout(t.Context(), within)
		defer cancel()
		s.id = randomBytes(16)
		return c.Publish(ctx, s.message("out.classified"))
	}
	accepted := func() error { // with retries, because a rejection may close the connection
		return (&messaging.Producer{Broker: c}).Publish(t.Context(), messaging.Message{Topic: "out.classified"})
	}
	must.OK(t, accepted())
	r.begin(t, "out.classified")
	if r.victim == nil {
		err = publish(sample{}, 200*time.Millisecond) // some rejections have no reply
	} else {
		err = publish(*r.victim, patience)
		must.OK(t, accepted())
	}
	if err == nil || systems.RefusesMessage(err) != (r.victim != nil) {
		t.Errorf("error %v, and a dead letter: %t", err, systems.RefusesMessage(err))
	}
}

// commands returns an imposer that sends commands to Millrace or Redis. Semicolons separate them.
func commands(s *system, impose, lift string) imposer {
	return func(t *testing.T, topic string) func() {
		send := func(text string) {
			for command := range strings.SplitSeq(strings.ReplaceAll(text, "{topic}", topic), ";") {
				var args []any
				for word := range strings.FieldsSeq(command) {
					args = append(args, word)
				}
				must.OK(t, s.broker.(*millrace.Broker).Client().Do(context.Background(), args...).Err())
			}
		}
		send(impose)
		return func() { send(lift) }
	}
}

func streamRefusals(s *system) []refusal {
	return []refusal{
		{name: "command permission", impose: commands(s, "ACL SETUSER bridge -xadd", "ACL SETUSER bridge +xadd")},
		{name: "key permission", impose: commands(s, "ACL SETUSER bridge resetkeys", "ACL SETUSER bridge ~*")},
		{name: "login", impose: commands(s, "ACL SETUSER bridge off; CLIENT KILL USER bridge", "ACL SETUSER bridge on")},
		{name: "memory", impose: commands(s, "CONFIG SET maxmemory 1", "CONFIG SET maxmemory 1gb")},
		{name: "wrong type", impose: commands(s, "SET {topic} text", "DEL {topic}")},
		tooLarge("field size", 1<<20, commands(s, "CONFIG SET proto-max-bulk-len 1mb", "CONFIG SET proto-max-bulk-len 512mb")),
		tooLarge("request size", 1<<20, commands(s, "CONFIG SET client-query-buffer-limit 1mb", "CONFIG SET client-query-buffer-limit 1gb")),
	}
}

// kafkaRefusals fail whole batches, as a broker does. All except the size limits are injected errors.
func kafkaRefusals(cluster *kfake.Cluster) []refusal {
	rejecting := func(code *kerr.Error, rejects func(batch []byte) bool) imposer {
		return func(*testing.T, string) func() { return rejectBatches(cluster, code, rejects) }
	}
	all := func([]byte) bool { return true }
	const invalid = "violates the schema"
	return []refusal{
		{name: "permission", impose: rejecting(kerr.TopicAuthorizationFailed, all)},
		{name: "policy", impose: rejecting(kerr.PolicyViolation, all)},
		{name: "replicas", impose: rejecting(kerr.NotEnoughReplicas, all)},
		tooLarge("batch size", asTarget.maxBatch, nil),
		{name: "size beyond a batch of the client", victim: &sample{value: randomBytes(asTarget.maxSize)}},
		{name: "invalid record", victim: &sample{value: invalid}, impose: rejecting(kerr.InvalidRecord, func(batch []byte) bool { return bytes.Contains(batch, []byte(invalid)) })},
	}
}

// rejectBatches fails some batches with an error. kfake can't store part of a request, so the other batches of such a request get an
// error that the client retries.
func rejectBatches(cluster *kfake.Cluster, code *kerr.Error, rejects func(batch []byte) bool) (lift func()) {
	var lifted atomic.Bool
	cluster.ControlKey(kmsg.Produce.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
		if lifted.Load() {
			cluster.DropControl()
			return nil, nil, false
		}
		cluster.KeepControl()
		response, rejected := r.ResponseKind().(*kmsg.ProduceResponse), false
		for _, topic := range r.(*kmsg.ProduceRequest).Topics {
			results := kmsg.ProduceResponseTopic{Topic: topic.Topic, TopicID: topic.TopicID}
			for _, p := range topic.Partitions {
				result := kmsg.NewProduceResponseTopicPartition()
				result.Partition, result.ErrorCode = p.Partition, kerr.NotEnoughReplicas.Code
				if rejects(p.Records) {
					result.ErrorCode, rejected = code.Code, true
				}
				results.Partitions = append(results.Partitions, result)
			}
			response.Topics = append(response.Topics, results)
		}
		return response, nil, rejected
	})
	return func() { lifted.Store(true) }
}

// changeUser returns an imposer that changes the bridge's user.
func (n *natsNode) changeUser(change func(*server.User)) imposer {
	return func(t *testing.T, _ string) func() {
		changed := n.options.Clone()
		change(changed.Users[1])
		must.OK(t, n.ReloadOptions(changed))
		return func() { must.OK(t, n.ReloadOptions(n.options.Clone())) }
	}
}

func (n *natsNode) refusals() []refusal {
	denied := &server.Permissions{Publish: &server.SubjectPermission{Deny: []string{"out.>"}}}
	return []refusal{
		{name: "permission", impose: n.changeUser(func(u *server.User) { u.Permissions = denied })},
		{name: "login", impose: n.changeUser(func(u *server.User) { u.Password = "changed" })},
		tooLarge("payload size", asTarget.maxSize, nil),
	}
}

func (n *natsNode) streamRefusals(js jetstream.JetStream, usual jetstream.StreamConfig) []refusal {
	changeStream := func(change func(*jetstream.StreamConfig)) imposer {
		return func(t *testing.T, _ string) func() {
			update := func(c jetstream.StreamConfig) {
				_, err := js.UpdateStream(context.Background(), c)
				must.OK(t, err)
			}
			changed := usual
			change(&changed)
			update(changed)
			return func() { update(usual) }
		}
	}
	fillAccount := func(t *testing.T, _ string) func() {
		limit := func(bytes int64) {
			limits := server.JetStreamAccountLimits{MaxMemory: bytes, MaxStore: -1, MaxStreams: -1, MaxConsumers: -1, MaxAckPending: -1}
			must.OK(t, n.GlobalAccount().UpdateJetStreamLimits(map[string]server.JetStreamAccountLimits{"": limits}))
		}
		limit(1)
		return func() { limit(-1) }
	}
	const limit = 64 << 10
	return []refusal{
		{name: "full account", impose: fillAccount},
		{name: "full stream", impose: changeStream(func(c *jetstream.StreamConfig) { c.MaxMsgs, c.Discard = 1, jetstream.DiscardNew })},
		{name: "subject", impose: changeStream(func(c *jetstream.StreamConfig) { c.Subjects = []string{"in.>"} })},
		tooLarge("message size", limit, changeStream(func(c *jetstream.StreamConfig) { c.MaxMsgSize = limit })),
		{name: "header size", exempt: "JetStream", victim: &sample{headers: map[string][]string{"long": {strings.Repeat("x", limit)}}}},
	}
}
