package interop

import (
	"fmt"
	"maps"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	client "github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/redistest"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/millrace"
	"github.com/millrace-io/millrace/messaging/millracetest"
	"github.com/millrace-io/millrace/messaging/nats"
)

// system is a running server that the bridge reads from or writes to.
type system struct {
	name   string
	url    string           // with the bridge's credentials
	broker messaging.Broker // with all permissions
	// foreign publishes a sample with the system's native client, at the given position if the system allows that. It returns what a
	// consumer must receive.
	foreign  func(t *testing.T, topic string, position int, s sample) sample
	refusals []refusal

	deduplicates bool
	volatile     bool // it delivers only to current subscribers
	hashTags     bool // dead letters are in {<topic>}.dead
}

// role sets the size limits of systems that fix them at startup. A source accepts sizes that a target rejects.
type role struct {
	maxSize  int
	maxBatch int // Kafka only; in a target it is below the client's limit
}

var asSource, asTarget = role{8 << 20, 8 << 20}, role{1 << 20, 64 << 10}

// startSystems starts one of each system except RabbitMQ. It skips Redis if that is not installed.
func startSystems(t *testing.T, r role) []*system {
	all := []*system{startMillrace(t), startKafka(t, r), startCoreNATS(t, r), startJetStream(t, r)}
	_, err := exec.LookPath("redis-server")
	if err == nil || suite.ToolsRequired() {
		all = append(all, streamSystem(t, "Redis", redistest.StartURL(t)))
	}
	return all
}

func (s *system) letters(topic string) string {
	if s.hashTags {
		topic = millrace.Tagged(topic)
	}
	return topic + ".dead"
}

// watch creates a group for a topic, and returns a function that joins it. Until then its messages count towards the system's quotas.
func (s *system) watch(t *testing.T, topic string) (join func() messaging.Source) {
	join = func() messaging.Source {
		source, err := s.broker.Subscribe(t.Context(), messaging.Subscription{Topics: []string{topic}, Group: "watch-" + topic, Lease: time.Hour})
		must.OK(t, err)
		t.Cleanup(func() { _ = source.Close() })
		return source
	}
	first := join()
	if s.volatile {
		return func() messaging.Source { return first }
	}
	must.OK(t, first.Close())
	return join
}

// withHeader returns a sample with an additional header.
func (s sample) withHeader(name, value string) sample {
	headers := map[string][]string{name: {value}}
	maps.Copy(headers, s.headers)
	s.headers = headers
	return s
}

func startMillrace(t *testing.T) *system {
	s := streamSystem(t, "Millrace", millracetest.Run(t).URL())
	s.deduplicates = true
	s.refusals = append(s.refusals, refusal{name: "full stream", impose: commands(s, "XQ.SET {topic} REFUSE 1", "XQ.SET {topic} REFUSE 1000000")})
	return s
}

// streamSystem is Millrace or Redis.
func streamSystem(t *testing.T, name, url string) *system {
	b, err := millrace.Open(url)
	must.OK(t, err)
	t.Cleanup(func() { _ = b.Close() })
	must.OK(t, b.Client().Do(t.Context(), "ACL", "SETUSER", "bridge", "on", ">secret", "~*", "+@all").Err())
	s := &system{name: name, url: strings.Replace(url, "//", "//bridge:secret@", 1), broker: b, hashTags: true}
	s.foreign = func(t *testing.T, topic string, position int, m sample) sample {
		args := []any{"XADD", topic, fmt.Sprintf("1797812327984-%d", position)}
		if m.id != "" {
			args = append(args, "id", m.id)
		}
		if m.fields == "" {
			args = append(args, "data", m.value)
		} else {
			m.value = m.fields
		}
		for name, values := range m.headers {
			for _, value := range values {
				args = append(args, name, value)
			}
		}
		must.OK(t, b.Client().Do(t.Context(), args...).Err())
		return m
	}
	s.refusals = streamRefusals(s)
	return s
}

// kafkaOptions are for all clients of startKafka's clusters. Compression is off, so that a refusal can search the records.
var kafkaOptions = []kgo.Opt{kgo.ProducerBatchCompression(), kgo.MetadataMinAge(100 * time.Millisecond)}

func startKafka(t *testing.T, r role) *system {
	cluster, opts := kafkaCluster(t, kfake.AllowAutoTopicCreation(), kfake.BrokerConfigs(map[string]string{"message.max.bytes": strconv.Itoa(r.maxBatch)}))
	b := openKafka(t, opts)
	t.Cleanup(func() { _ = b.Close() })
	producer, err := kgo.NewClient(append(opts, kgo.ProducerBatchMaxBytes(int32(asSource.maxSize)))...)
	must.OK(t, err)
	t.Cleanup(producer.Close)
	foreign := func(t *testing.T, topic string, _ int, m sample) sample {
		r := &kgo.Record{Topic: topic, Value: []byte(m.value)}
		sent := m
		if m.id != "" {
			sent = m.withHeader("id", m.id)
		}
		for name, values := range sent.headers {
			for _, value := range values {
				r.Headers = append(r.Headers, kgo.RecordHeader{Key: name, Value: []byte(value)})
			}
		}
		must.OK(t, producer.ProduceSync(t.Context(), r).FirstErr())
		if messaging.IsGeneratedID(m.id) { // it becomes the ID, as in the messages of version 0.2.0
			return m
		}
		return sent
	}
	return &system{name: "Kafka", url: "kafka://" + cluster.ListenAddrs()[0], broker: b, foreign: foreign, refusals: kafkaRefusals(cluster)}
}

// natsNode is a NATS server with a user for the bridge, and a connection of an administrator.
type natsNode struct {
	*server.Server
	options *server.Options
	admin   *client.Conn
}

func startNATS(t *testing.T, r role) *natsNode {
	n := &natsNode{options: natsOptions(t)}
	n.options.MaxPayload = int32(r.maxSize)
	n.options.Users = []*server.User{{Username: "admin", Password: "secret"}, {Username: "bridge", Password: "secret"}}
	n.Server = runNATS(t, n.options.Clone())
	var err error
	n.admin, err = client.Connect(n.ClientURL(), client.UserInfo("admin", "secret"))
	must.OK(t, err)
	t.Cleanup(n.admin.Close)
	return n
}

func startCoreNATS(t *testing.T, r role) *system {
	n := startNATS(t, r)
	foreign := func(t *testing.T, topic string, _ int, m sample) sample {
		sent := m
		if m.id != "" {
			sent = m.withHeader(client.MsgIdHdr, m.id)
		}
		must.OK(t, n.admin.PublishMsg(&client.Msg{Subject: topic, Data: []byte(m.value), Header: sent.headers}))
		return m
	}
	url := "nats://bridge:secret@" + n.Addr().String()
	return &system{name: "NATS", url: url, broker: nats.Core(n.admin), foreign: foreign, refusals: n.refusals(), volatile: true}
}

func startJetStream(t *testing.T, r role) *system {
	n := startNATS(t, r)
	js, err := jetstream.New(n.admin)
	must.OK(t, err)
	config := jetstream.StreamConfig{Name: "all", Subjects: []string{"in.>", "out.>"}, Storage: jetstream.MemoryStorage}
	_, err = js.CreateStream(t.Context(), config)
	must.OK(t, err)
	foreign := func(t *testing.T, topic string, _ int, m sample) sample { // without its ID, by which the stream would deduplicate
		_, err := js.PublishMsg(t.Context(), &client.Msg{Subject: topic, Data: []byte(m.value), Header: m.headers})
		must.OK(t, err)
		return m
	}
	return &system{
		name: "JetStream", url: "jetstream://bridge:secret@" + n.Addr().String() + "/all", broker: openStream(t, n.admin, config), foreign: foreign,
		refusals: append(n.refusals(), n.streamRefusals(js, config)...), deduplicates: true,
	}
}
