package interop

import (
	"crypto/rand"
	"fmt"
	"maps"
	"net/http/httptest"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/bridge"
	"github.com/millrace-io/millrace/messaging/bridge/systems"
)

// For each pair of systems, every message of the source reaches the target byte for byte. All sources share one topic of the target.
// TestConservationWithRefusals adds RabbitMQ, and every kind of rejection.
func TestConservation(t *testing.T) {
	sources := startSystems(t, asSource)
	eachAtOnce(t, startSystems(t, asTarget), func(t *testing.T, target *system) { conserve(t, sources, target, refusal{}) })
}

// eachAtOnce runs a subtest for each system. They mostly wait, so they run concurrently on any number of CPUs.
func eachAtOnce(t *testing.T, all []*system, test func(*testing.T, *system)) {
	var wg sync.WaitGroup
	for _, s := range all {
		wg.Go(func() { t.Run(s.name, func(t *testing.T) { test(t, s) }) })
	}
	wg.Wait()
}

// sample is a message, reduced to the parts that every system supports.
type sample struct {
	id, key, value string
	headers        map[string][]string
	fields         string // if set, the stream entry has no data field, and this is the JSON of its fields
}

func (s sample) message(topic string) messaging.Message {
	m := messaging.Message{ID: s.id, Topic: topic, Key: s.key, Value: []byte(s.value)}
	m.SetHeaders(s.headers)
	return m
}

// content is the key, the value and the headers of a message in a comparable form.
type content struct{ key, value, headers string }

func (s sample) content() content { return content{s.key, s.value, fmt.Sprintf("%q", s.headers)} }

func (c content) String() string {
	return fmt.Sprintf("key %q, value %.40q (%d bytes), headers %s", c.key, c.value, len(c.value), c.headers)
}

func contentOf(m *messaging.Message) content {
	s := sample{key: m.Key, value: string(m.Value), headers: map[string][]string{}}
	for name := range m.Headers {
		s.headers[name] = m.HeaderValues(name)
	}
	return s.content()
}

func randomBytes(n int) string {
	b := make([]byte, n)
	rand.Read(b)
	return string(b)
}

// foreignSamples are published with each system's native client. All sources get the same IDs, positions and contents, except for the
// last sample.
func foreignSamples(source string) []sample {
	const generated = "PXQ5BCMJ2DJ7WZ3LK6T4YHVAEN"
	return []sample{
		{id: "7", value: "created"}, {id: "7", value: "paid"}, {id: "7", value: "paid"}, {id: "7", value: "shipped"},
		{id: generated, value: "opened by " + source}, {id: generated, value: "closed by " + source}, {id: generated, value: "opened by " + source},
		{},
		{value: "\x00\xff\r\n", headers: map[string][]string{"blob": {"\xff\x00\xfe"}}},
		{value: "tags", headers: map[string][]string{"tag": {"b", "a", "b"}}},
		{headers: map[string][]string{"blob": {"\xff"}}, fields: `{"blob":"\udcff"}`},
		{headers: map[string][]string{"tag": {"a", "b"}}, fields: `{"tag":"a","tag":"b"}`},
		{value: "from " + source},
	}
}

// ownSamples are published with the library. With a size limit, they include messages that exceed it only together.
func ownSamples(limit int) []sample {
	all := []sample{
		{id: "order-1", key: "ann", value: "tea"},
		{id: "order-2", key: "\xff\r\n ", value: randomBytes(256), headers: map[string][]string{"two words": {" a\r\n", "\xff"}, "id": {"1"}, "data": {"2"}}},
		{key: "ann", headers: map[string][]string{"ce-type": {"1"}, "ce_type": {"2"}, "Nats-Msg-Id": {"3"}, "CC": {"4"}, "key": {"5", "6"}}},
	}
	for i := 0; limit > 0 && i < 12; i++ {
		all = append(all, sample{key: "k", value: "before"}, sample{value: randomBytes(limit / 4)})
	}
	return all
}

// runs numbers the calls of conserve. Each has its own topics.
var runs atomic.Int64

// conserve bridges the samples from all sources to one topic of the target, while the target imposes the refusal r.
func conserve(t *testing.T, sources []*system, target *system, r refusal) {
	run := runs.Add(1)
	in, out := fmt.Sprintf("in.run%d", run), fmt.Sprintf("out.run%d", run)
	connections := fmt.Sprintf("connections:\n  target: %q\n", target.url)
	routes := "routes:\n"
	for i, s := range sources {
		connections += fmt.Sprintf("  source%d: %q\n", i, s.url)
		routes += fmt.Sprintf("  - {name: run%d-%d, from: {connection: source%d, topics: [%s]}, to: {connection: target, topic: '%q'}}\n", run, i, i, in, out)
	}
	arrivals := target.watch(t, out)
	b := startBridge(t, systems.Options{Kafka: kafkaOptions}, connections+routes)
	lift := r.begin(t, out)

	want := map[content]int{}
	letters := map[*system]func() messaging.Source{}
	for _, s := range sources {
		for i, sample := range foreignSamples(s.name) {
			want[s.foreign(t, in, i+1, sample).content()]++
		}
		if r.victim != nil && s.name != r.exempt {
			letters[s] = s.watch(t, s.letters(in))
			s.foreign(t, in, 100, *r.victim)
		}
		var msgs []messaging.Message
		for _, sample := range ownSamples(r.limit) {
			want[sample.content()]++
			msgs = append(msgs, sample.message(in))
		}
		must.OK(t, (&messaging.Producer{Broker: s.broker}).Publish(t.Context(), msgs...))
	}
	if r.victim == nil && r.impose != nil {
		awaitRetries(t, b)
		lift()
	}

	awaitContents(t, arrivals(), want, target.deduplicates)
	for s, source := range letters {
		d := receive(t, source(), 1)[0]
		if string(d.Value) != r.victim.value || d.Headers["dead-error"] == "" {
			t.Errorf("the dead letter in %s is %s", s.name, contentOf(&d.Message))
		}
	}
	for _, dead := range metric(b, "dead_total") {
		if dead > min(len(letters), 1) {
			t.Errorf("a route has made %d dead letters", dead)
		}
	}
}

// page returns the status and the text of one of the bridge's HTTP pages.
func page(b *bridge.Bridge, path string) (status int, text string) {
	w := httptest.NewRecorder()
	b.Handler().ServeHTTP(w, httptest.NewRequest("GET", path, nil))
	return w.Code, w.Body.String()
}

// metric returns the value of a counter for each route.
func metric(b *bridge.Bridge, name string) (values []int) {
	_, text := page(b, "/metrics")
	for _, match := range regexp.MustCompile(name+`\{.*\} (\d+)`).FindAllStringSubmatch(text, -1) {
		n, _ := strconv.Atoi(match[1])
		values = append(values, n)
	}
	return values
}

// patience allows for several 10 s attempts, each followed by the longest backoff.
const patience = 90 * time.Second

// awaitRetries waits until each route has hit a rejection, and checks that the bridge reports it.
func awaitRetries(t *testing.T, b *bridge.Bridge) {
	t.Helper()
	for deadline := time.Now().Add(patience); slices.Contains(metric(b, "retried_total"), 0); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(deadline) || slices.Max(metric(b, "dead_total")) > 0 {
			t.Fatalf("the routes have retried %v, published %v, and given up %v", metric(b, "retried_total"), metric(b, "published_total"), metric(b, "dead_total"))
		}
	}
	if _, text := page(b, "/readyz"); !strings.Contains(text, "cannot publish to target") {
		t.Errorf("/readyz reports %s", text)
	}
}

// awaitContents receives messages until each content has arrived as often as wanted. A message that arrives again under the same
// identity counts once, and is an error if the target deduplicates.
func awaitContents(t *testing.T, source messaging.Source, want map[content]int, deduplicates bool) {
	t.Helper()
	missing := maps.Clone(want)
	seen := map[[2]string]content{}
	for deadline := time.Now().Add(patience); len(missing) > 0 && !t.Failed() && time.Now().Before(deadline); {
		ds, err := source.Receive(t.Context(), 100)
		must.OK(t, err)
		for _, d := range ds {
			got, identity := contentOf(&d.Message), [2]string{d.ID, d.Origin}
			before, again := seen[identity]
			seen[identity] = got
			switch {
			case want[got] == 0:
				t.Errorf("nobody has published %s", got)
			case again && before != got:
				t.Errorf("two messages have the identity %q:\n%s\n%s", identity, before, got)
			case deduplicates && (again || missing[got] == 0):
				t.Errorf("the target has a copy of %s", got)
			case again:
			case missing[got] > 1:
				missing[got]--
			default:
				delete(missing, got)
			}
		}
		must.OK(t, source.Ack(t.Context(), ds...))
	}
	if t.Failed() {
		return
	}
	for c, n := range missing {
		t.Errorf("%d of %d are missing: %s", n, want[c], c)
	}
}
