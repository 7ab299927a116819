package millrace

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/internal/state/filter"
	"github.com/millrace-io/millrace/messaging"
)

// Subscribe implements messaging.Broker.
func (b *Broker) Subscribe(ctx context.Context, s messaging.Subscription) (messaging.Source, error) {
	has, err := b.capabilities(ctx)
	if isRejectedCertificate(err) {
		return nil, messaging.Permanent(err)
	}
	if err != nil {
		return nil, err
	}
	wanted, err := checkRules(&s, has)
	if err != nil {
		return nil, messaging.Permanent(err)
	}
	role := roleOf(&s)
	if role.strict && !has.millrace {
		return nil, needsJobs(fmt.Sprintf("this worker of %q", s.Topics), errNotMillrace)
	}
	reader := newReader(b.client)
	if s.Group == "" || !has.millrace {
		reader.filter = wanted
	}
	if s.Group == "" {
		return b.listen(ctx, has, s, reader)
	}
	if s.Logger == nil {
		s.Logger = slog.New(slog.DiscardHandler)
	}
	m := &member{Broker: b, reader: reader, filter: wanted, s: s, role: role, has: has, name: memberName()}
	m.layouts, m.feedChecks = map[string]layout{}, map[string]feedCheck{}
	m.types.set(s.Types)
	m.reader.layoutOf = m.layoutOf
	m.reader.annotate = m.annotate
	m.rules.Store(&groupRules{messaging.GroupSettings{Lease: s.Lease}, s.Lease, map[string]topicRules{}})
	for _, topic := range s.Topics {
		if _, err := m.join(ctx, topic); err != nil {
			return nil, err
		}
	}
	following, stop := context.WithCancel(context.WithoutCancel(ctx))
	m.stopFollowing = stop
	if has.millrace && len(s.Topics) > 0 {
		go m.follow(following)
	}
	if s.Joined != nil {
		s.Joined(m)
	}
	return m, nil
}

// memberName returns a unique consumer name, by which an operator can find the process.
func memberName() string {
	host, _ := os.Hostname() // empty after an error
	return fmt.Sprintf("%s-%d-%s", cmp.Or(host, "unknown"), os.Getpid(), strings.ToLower(rand.Text()[:8]))
}

// member is a consumer in a group.
type member struct {
	*Broker
	reader  reader
	s       messaging.Subscription
	filter  *filter.Filter
	types   typeSelection
	has     *capabilities
	name    string
	role    role
	layouts map[string]layout // as of the last join
	swept   time.Time         // when sweep last claimed the messages of dead members
	turn    int               // counts reads, to choose the next topic if each is read separately

	interrupted bool // with Serial, the last Receive has failed

	feedChecks map[string]feedCheck // by topic; like layouts, it belongs to Receive

	released          atomic.Bool // messages were released since the last sweep
	jobDenied         time.Time   // when Receive last found that it cannot use XQ.JOB
	recording         bool        // the member can report the errors and outcomes of jobs
	recordingChecked  time.Time
	postponing        bool // retries may wait in the server
	postponingChecked time.Time
	resultWarned      time.Time

	rules         knownRules
	stopFollowing context.CancelFunc
}

// join creates the group on a topic if it does not exist, and makes it a work queue if the server supports that.
func (m *member) join(ctx context.Context, topic string) (created bool, err error) {
	l, err := m.ensureTopic(ctx, m.has, topic)
	if err != nil {
		return false, err
	}
	if err := checkRate(&m.s.Rules, topic, l); err != nil {
		return false, messaging.Permanent(err)
	}
	m.layouts[topic] = l
	from := "0"
	if m.s.FromNow {
		from = "$"
	}
	err = m.client.XGroupCreateMkStream(ctx, topic, m.s.Group, from).Err()
	created = err == nil
	if errcode.Is(err, errcode.OOM) && m.client.XPending(ctx, topic, m.s.Group).Err() == nil {
		err = nil // the group exists, and its workers free memory
	}
	if err != nil && !errcode.Is(err, errcode.BusyGroup) {
		return false, m.Failure(err)
	}
	return created, m.configureGroup(ctx, topic, l)
}

// rejoin recreates the group after it was deleted.
func (m *member) rejoin(ctx context.Context) error {
	effect := "every message that is still in the topic runs again"
	if m.s.FromNow {
		effect = "its unfinished messages are skipped"
	}
	for _, topic := range m.s.Topics {
		created, err := m.join(ctx, topic)
		if created {
			m.s.Logger.Error("recreated the group, which was deleted; "+effect, "topic", topic, "group", m.s.Group)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// deadLetterTopic returns the dead-letter topic for a topic. By default it is in the same hash slot as the topic, so that the server
// can move a message there atomically.
func (m *member) deadLetterTopic(topic string) string {
	if m.s.DeadLetter == "" {
		topic = Tagged(topic)
	}
	return m.s.Letters(topic)
}

// Tagged returns the topic with a hash tag. Keys whose names begin with it are in the hash slot of the topic.
func Tagged(topic string) string {
	if strings.Contains(topic, "{") {
		return topic
	}
	return "{" + topic + "}"
}

// sameSlot reports whether two keys are certain to be in one hash slot.
func sameSlot(a, b string) bool { return tag(a) == tag(b) }

// tag returns the part of a key that determines its hash slot.
func tag(key string) string {
	if _, rest, is := strings.Cut(key, "{"); is {
		if of, _, is := strings.Cut(rest, "}"); is && of != "" {
			return of
		}
	}
	return key
}

// Close implements messaging.Source. It deletes the consumer unless it has pending messages.
func (m *member) Close() error {
	m.stopFollowing()
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	for _, topic := range m.s.Topics {
		for _, name := range slices.Compact([]string{m.name, m.releaser(topic)}) {
			p, err := m.client.XPendingExt(ctx, &redis.XPendingExtArgs{Stream: topic, Group: m.s.Group, Start: "-", End: "+", Count: 1, Consumer: name}).Result()
			if err == nil && len(p) == 0 {
				m.client.XGroupDelConsumer(ctx, topic, m.s.Group, name) // errors are ignored: an unused consumer is harmless
			}
		}
	}
	return nil
}

// listener receives all new messages, without a group.
type listener struct {
	*Broker
	reader  reader
	topics  []string
	last    []string // the last ID read from each topic
	has     *capabilities
	layouts map[string]layout // of the topics that have had a message
}

func (b *Broker) listen(ctx context.Context, has *capabilities, s messaging.Subscription, reader reader) (messaging.Source, error) {
	l := &listener{Broker: b, reader: reader, topics: s.Topics, has: has, layouts: map[string]layout{}}
	l.reader.layoutOf = l.layoutOf
	for _, topic := range s.Topics {
		newest, err := b.client.XRevRangeN(ctx, topic, "+", "-", 1).Result()
		if err != nil {
			return nil, b.Failure(err)
		}
		last := "0-0"
		if len(newest) > 0 {
			last = newest[0].ID
		}
		l.last = append(l.last, last)
	}
	return l, nil
}

// layoutOf reads the layout of a topic at its first message, because the topic need not exist before.
func (l *listener) layoutOf(ctx context.Context, topic string, _ int) (layout, error) {
	known, cached := l.layouts[topic]
	if cached || !l.has.millrace {
		return known, nil
	}
	known, _, err := l.readLayout(ctx, topic)
	if err == nil {
		l.layouts[topic] = known
	}
	return known, err
}

// Receive implements messaging.Source.
func (l *listener) Receive(ctx context.Context, limit int) (out []*messaging.Delivery, err error) {
	out, err = l.reader.read(ctx, []any{"xread", "count", max(limit/len(l.topics), 1)}, time.Second, l.topics, l.last)
	for _, d := range out {
		for at, topic := range l.topics {
			if topic == d.Topic {
				l.last[at] = d.Receipt.(receipt).id
			}
		}
	}
	return out, l.Failure(err)
}

// Ack implements messaging.Source.
func (l *listener) Ack(context.Context, ...*messaging.Delivery) error { return nil }

// Renew implements messaging.Source.
func (l *listener) Renew(context.Context, ...*messaging.Delivery) ([]*messaging.Delivery, error) {
	return nil, nil
}

// Bury implements messaging.Source. It does nothing: without a group there are no dead letters.
func (l *listener) Bury(context.Context, *messaging.Delivery, error) error { return nil }

// Release implements messaging.Source.
func (l *listener) Release(context.Context, ...*messaging.Delivery) error { return nil }

// Close implements messaging.Source.
func (l *listener) Close() error { return nil }
