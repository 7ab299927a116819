package brokertest

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/millrace-io/millrace/messaging"
)

// Lacks lists the guarantees that a broker implementation does not give. Each field's comment describes the behaviour if the field is
// true.
type Lacks struct {
	Groups   bool // messages are broadcast to all consumers, and never acknowledged
	History  bool // a new group receives no messages that were published before it was created
	Attempts bool // deliveries are not counted
	KeyOrder bool // two members may process messages of one key concurrently
	HashTags bool // dead letters are in <topic>.dead, not in {<topic>}.dead
	Leases   bool // a member counts as dead when its connection closes, not when it is silent
	// ReleaseCounts means that releasing an unprocessed message uses up one of its attempts.
	ReleaseCounts bool
	Remembers     bool // publishing again after a lost reply may add a duplicate
	Bytes         bool // IDs, keys and headers must be UTF-8: Publish rejects others
}

// waitTimeout is how long a test waits for something that should happen at once.
const waitTimeout = 30 * time.Second

// lease is short, because tests wait for it to expire.
const lease = time.Second

// Run tests a provider. Within one test, all calls of open must return brokers for the same system.
func Run(t *testing.T, open func(testing.TB) messaging.Broker, lacks Lacks) {
	for _, row := range []struct {
		name string
		test func(*suite)
		runs bool
	}{
		{"EachMessageArrives", (*suite).eachMessageArrives, true},
		{"OddMessagesArriveAsTheyWere", (*suite).oddMessages, true},
		{"ANewGroupGetsOldMessages", (*suite).newGroup, !lacks.Groups && !lacks.History},
		{"GroupsWithLikeNames", (*suite).similarNames, !lacks.Groups},
		{"AGroupFromNowMissesNothing", (*suite).fromNow, !lacks.Groups},
		{"OrderWithFailures", (*suite).order, !lacks.Groups},
		{"AttemptsAndDeadLetters", (*suite).deadLetters, !lacks.Groups},
		{"DeadLettersHaveTheTimeOfTheFailure", (*suite).deadLetterTime, !lacks.Groups},
		{"DeadMembersWork", (*suite).deadMember, !lacks.Groups},
		{"ReleasedAtOnce", (*suite).released, !lacks.Groups},
		{"PublishedTwice", (*suite).publishedTwice, !lacks.Remembers},
		{"MessagesShareAnID", (*suite).sharedID, true},
		{"Everybody", (*suite).everybody, true},
	} {
		t.Run(row.name, func(t *testing.T) {
			if !row.runs {
				t.Skip("the broker does not guarantee this behavior")
			}
			t.Parallel()
			row.test(newSuite(t, open, lacks))
		})
	}
}

type suite struct {
	*testing.T
	lacks Lacks
	topic string
	open  func() messaging.Broker
}

func newSuite(t *testing.T, open func(testing.TB) messaging.Broker, lacks Lacks) *suite {
	return &suite{T: t, lacks: lacks, topic: "orders." + strconv.FormatUint(rand.Uint64(), 36), open: func() messaging.Broker {
		b := open(t)
		t.Cleanup(func() { _ = b.Close() })
		return b
	}}
}

// subscribe joins a group of the suite's topic until the test ends.
func (s *suite) subscribe(b messaging.Broker, of messaging.Subscription) messaging.Source {
	s.Helper()
	of.Topics, of.Lease, of.Attempts = []string{s.topic}, lease, 5
	var source messaging.Source
	s.until("the group has a new member", func() bool {
		var err error
		source, err = b.Subscribe(s.Context(), of)
		if messaging.Classify(err) == messaging.Hopeless {
			s.Fatal(err)
		}
		return err == nil
	})
	s.Cleanup(func() { _ = source.Close() })
	return source
}

// publish publishes messages with the values 0, 1, 2 ... of each key in turn.
func (s *suite) publish(b messaging.Broker, keys, each int) {
	s.Helper()
	if s.lacks.History && !s.lacks.Groups { // the group must exist first
		if err := s.subscribe(b, messaging.Subscription{Group: "g"}).Close(); err != nil {
			s.Fatal(err)
		}
	}
	var msgs []messaging.Message
	for i := range each {
		for k := range keys {
			msgs = append(msgs, messaging.Message{Topic: s.topic, Key: "k" + strconv.Itoa(k), Value: strconv.AppendInt(nil, int64(i), 10), Headers: map[string]string{"h": "1"}})
		}
	}
	if err := (&messaging.Producer{Broker: b}).Publish(s.Context(), msgs...); err != nil {
		s.Fatal(err)
	}
}

// consume runs a consumer until stop is called. stop returns the error of Run.
func (s *suite) consume(b messaging.Broker, h messaging.Handler, change ...func(*messaging.Consumer)) (stop func() error) {
	c := &messaging.Consumer{
		Broker: b, Topics: []string{s.topic}, Group: "g", Handler: h, Lease: lease,
		Retry: messaging.Retry{Attempts: 5, Min: 10 * time.Millisecond, Max: 50 * time.Millisecond},
	}
	for _, f := range change {
		f(c)
	}
	ctx, cancel := context.WithCancel(s.Context())
	ended := make(chan error, 1)
	go func() { ended <- c.Run(ctx) }()
	once := sync.OnceValue(func() error {
		cancel()
		select {
		case err := <-ended:
			return err
		case <-time.After(waitTimeout):
			return errors.New("timed out waiting for the consumer to stop")
		}
	})
	s.Cleanup(func() {
		if err := once(); err != nil {
			s.Error(err)
		}
	})
	return once
}

// await waits until c is closed.
func (s *suite) await(c <-chan struct{}, otherwise string) {
	s.Helper()
	select {
	case <-c:
	case <-time.After(waitTimeout):
		s.Fatal(otherwise)
	}
}

// until waits for a condition.
func (s *suite) until(what string, is func() bool) {
	s.Helper()
	for deadline := time.Now().Add(waitTimeout); !is(); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(deadline) {
			s.Fatalf("timed out waiting until %s", what)
		}
	}
}

// log records what handlers have processed.
type log struct {
	mu   sync.Mutex
	seen map[string]int // by key and value
	last map[string]int // next expected value of each key
	bad  []string
}

func newLog() *log { return &log{seen: map[string]int{}, last: map[string]int{}} }

// done records a processed message. If ordered is set, it records an error if the message's first processing is out of order within
// its key.
func (l *log) done(m messaging.Message, ordered bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	i, _ := strconv.Atoi(string(m.Value))
	name := m.Key + "/" + string(m.Value)
	l.seen[name]++
	if l.seen[name] == 1 && ordered && i != l.last[m.Key] {
		l.bad = append(l.bad, fmt.Sprintf("got %s, want %d first", name, l.last[m.Key]))
	}
	l.last[m.Key] = max(l.last[m.Key], i+1)
}

func (l *log) count() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.seen)
}

func (s *suite) wantInOrder(l *log) {
	s.Helper()
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, bad := range l.bad {
		s.Error(bad)
	}
}
