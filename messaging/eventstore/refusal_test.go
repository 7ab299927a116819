package eventstore_test

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/redistest"
	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/eventstore"
	"github.com/millrace-io/millrace/messaging/millrace"
	"github.com/millrace-io/millrace/messaging/millracetest"
)

// manualRules are the ACL rules that the manual of 0.7.0 gives for the library, with those that
// any event store of that version needed.
const manualRules = "+@stream +@transaction +@connection -@dangerous +eval +evalsha ~orders ~{orders}.*"

// openAs returns a broker for a user with these ACL rules.
func openAs(t *testing.T, url, rules string) *millrace.Broker {
	t.Helper()
	err := open(t, url).Client().ACLSetUser(t.Context(), "shop", strings.Fields("reset on >sesame "+rules)...).Err()
	must.OK(t, err)
	return open(t, strings.Replace(url, "//", "//shop:sesame@", 1))
}

// do runs a command whose arguments are separated by spaces.
func do(t *testing.T, b *millrace.Broker, command string) {
	t.Helper()
	var args []any
	for word := range strings.FieldsSeq(command) {
		args = append(args, word)
	}
	if err := b.Client().Do(t.Context(), args...).Err(); err != nil {
		t.Fatalf("%s: %v", command, err)
	}
}

// notes returns an event for each value.
func notes(values ...string) (events []messaging.Event) {
	for _, value := range values {
		events = append(events, messaging.Event{Type: "noted", Data: []byte(value)})
	}
	return events
}

// valuesOf returns the values of an aggregate's events.
func valuesOf(t *testing.T, s *eventstore.Store, id string) []string {
	t.Helper()
	h, _, err := eventstore.Aggregate[history]{Store: s, Apply: remember}.Load(t.Context(), id)
	must.OK(t, err)
	return h.Values
}

type retriesKey struct{}

// retryLimit is a hook that ends the context of withOneRetry.
type retryLimit struct{}

func (retryLimit) DialHook(next redis.DialHook) redis.DialHook { return next }

func (retryLimit) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return next
}

func (retryLimit) ProcessHook(next redis.ProcessHook) redis.ProcessHook {
	return func(ctx context.Context, c redis.Cmder) error {
		err := next(ctx, c)
		refused, limited := ctx.Value(retriesKey{}).(func())
		if limited && errcode.Is(err, errcode.Full, errcode.OOM) {
			refused()
		}
		return err
	}
}

// withOneRetry returns a context that ends when the server has refused a command of b twice.
func withOneRetry(t *testing.T, b *millrace.Broker) context.Context {
	b.Client().AddHook(retryLimit{})
	ctx, cancel := context.WithCancel(t.Context())
	t.Cleanup(cancel)
	refusals := 0
	return context.WithValue(ctx, retriesKey{}, func() {
		refusals++
		if refusals == 2 {
			cancel()
		}
	})
}

func isFull(err error) bool        { return errcode.Is(err, errcode.Full) }
func isOOM(err error) bool         { return errcode.Is(err, errcode.OOM) }
func isPermanent(err error) bool   { return err != nil && messaging.Classify(err) == messaging.Hopeless }
func isUnsupported(err error) bool { return isPermanent(err) && errors.Is(err, errors.ErrUnsupported) }

// refusal is a state of the server in which events cannot follow the first one of an aggregate.
type refusal struct {
	cause, remedy string // commands
	events        []messaging.Event
	is            func(err error) bool
}

// check tests invariants 1 and 4: nothing is stored, and the versions remain usable. If the user
// may read the settings, the topic is not even written to.
func (r refusal) check(t *testing.T, url, rules string) {
	owner := &eventstore.Store{Broker: open(t, url), Topic: "orders"}
	do(t, owner.Broker, "FLUSHALL")
	s := &eventstore.Store{Broker: openAs(t, url, rules), Topic: "orders"}
	first := notes("first")[0]
	first.Extensions = map[string]string{"padding": strings.Repeat("x", 600)}
	must.Get(s.Append(t.Context(), "7", 0, first))(t)
	if r.cause != "" {
		do(t, owner.Broker, r.cause)
	}
	events := slices.Clone(r.events)
	if _, err := s.Append(withOneRetry(t, s.Broker), "7", 1, events...); !r.is(err) {
		t.Errorf("Append returned %v", err)
	}
	want := []string{"first"}
	stored := func() {
		t.Helper()
		if got := valuesOf(t, s, "7"); !slices.Equal(got, want) {
			t.Errorf("the aggregate has %.20q, want %.20q", got, want)
		}
		if got := topic(t, owner); !slices.Equal(got, want) {
			t.Errorf("the topic has %.20q, want %.20q", got, want)
		}
	}
	stored()
	if r.remedy == "" {
		return
	}
	info := must.Get(owner.Broker.Client().XInfoStream(t.Context(), "orders").Result())(t)
	if rules == manualRules && info.EntriesAdded != 1 {
		t.Errorf("%d entries were added to the topic, want 1", info.EntriesAdded)
	}
	do(t, owner.Broker, r.remedy)
	must.Get(s.Append(t.Context(), "7", 1, events...))(t)
	for _, e := range events {
		want = append(want, string(e.Data))
	}
	stored()
}

func TestSettingsRefuseAllEventsOrNone(t *testing.T) {
	t.Parallel()
	url := millracetest.Run(t).URL()
	const unlimited, notUnique = "XQ.SET orders", "XQ.ALTER orders UNSET UNIQUEBY"
	large := strings.Repeat("x", 1000)
	for name, r := range map[string]refusal{
		"REFUSE":                 {"XQ.SET orders REFUSE 1", unlimited, notes("a"), isFull},
		"REFUSE in a batch":      {"XQ.SET orders MAXLEN 9 ACKED REFUSE 3", unlimited, notes("a", "b", "c"), isFull},
		"REFUSEBYTES":            {"XQ.SET orders REFUSEBYTES 10", unlimited, notes("a"), isFull},
		"REFUSEBYTES in a batch": {"XQ.SET orders REFUSEBYTES 1600", unlimited, notes(large, "b"), isFull},
		"UNIQUEBY":               {"XQ.SET orders UNIQUEBY key", notUnique, notes("a", "b"), isUnsupported},
	} {
		t.Run(name, func(t *testing.T) { r.check(t, url, manualRules) })
		t.Run(name+" without XQ.INFO", func(t *testing.T) { r.check(t, url, manualRules+" -xq.info") })
	}
	for name, r := range map[string]refusal{
		"a batch above REFUSE":      {"XQ.SET orders REFUSE 2", unlimited, notes("a", "b", "c"), isPermanent},
		"a batch above REFUSEBYTES": {"XQ.SET orders REFUSEBYTES 900", unlimited, notes(large, "b"), isPermanent},
		"UNIQUEBY of no field":      {"XQ.SET orders UNIQUEBY REFUSE", notUnique, notes("a"), isUnsupported},
		"REFUSE of the aggregate":   {"XQ.SET {orders}.events.7 REFUSE 2", "XQ.SET {orders}.events.7", notes("a", "b"), isFull},
	} {
		t.Run(name, func(t *testing.T) { r.check(t, url, manualRules) })
	}
}

// withExtensions returns an event with n extensions.
func withExtensions(n int) messaging.Event {
	e := messaging.Event{Type: "noted", Extensions: map[string]string{}}
	for i := range n {
		e.Extensions["x"+strconv.Itoa(i)] = "1"
	}
	return e
}

func TestServerLimitsRefuseAllEventsOrNone(t *testing.T) {
	t.Parallel()
	const lastID = "XSETID orders 18446744073709551615-1844674407370955161"
	huge := slices.Repeat([]messaging.Event{{Type: "noted", Data: make([]byte, 1<<20)}}, 256)
	run := func(t *testing.T, url string) {
		for name, r := range map[string]refusal{
			"no ID left":              {lastID + "5", "", notes("a"), isPermanent},
			"one ID left":             {lastID + "4", "", notes("a", "b"), isPermanent},
			"a version that was used": {"XSETID {orders}.events.7 2-0", "", notes("a", "b"), isPermanent},
			"maxmemory":               {"CONFIG SET maxmemory 1", "CONFIG SET maxmemory 0", notes("a", "b"), isOOM},
			"too many fields":         {"", "", append(notes("a"), withExtensions(4000)), isPermanent},
			"too many bytes":          {"", "", huge, isPermanent},
			"no XADD on the topic":    {"ACL SETUSER shop -xadd (+xadd ~{orders}.*)", "", notes("a"), isPermanent},
		} {
			t.Run(name, func(t *testing.T) { r.check(t, url, manualRules) })
		}
	}
	t.Run("Millrace", func(t *testing.T) { run(t, millracetest.Run(t).URL()) })
	t.Run("Redis", func(t *testing.T) { run(t, redistest.StartURL(t)) })
}

func TestEventsThatJustFitAreStored(t *testing.T) {
	t.Parallel()
	limited := open(t, millracetest.Run(t).URL())
	do(t, limited, "XQ.SET orders REFUSE 3 REFUSEBYTES 1000")
	run := func(t *testing.T, b *millrace.Broker) {
		s := &eventstore.Store{Broker: b, Topic: "orders"}
		events := append(notes("a", "b"), withExtensions(3984))
		must.Get(s.Append(t.Context(), "7", 0, events...))(t)
		must.Get(s.Append(t.Context(), "7", 0, events...))(t) // as after a lost reply, on a full topic
		if got, want := topic(t, s), []string{"a", "b", ""}; !slices.Equal(got, want) {
			t.Errorf("the topic has %q, want %q", got, want)
		}
	}
	t.Run("Millrace", func(t *testing.T) { run(t, limited) })
	t.Run("Redis", func(t *testing.T) { run(t, open(t, redistest.StartURL(t))) })
}

// The script needs no other commands than in 0.7.0 unless it fails.
func TestUserWithFewestCommandsAppends(t *testing.T) {
	t.Parallel()
	run := func(t *testing.T, url string) {
		const rules = "+@connection +eval +evalsha +xadd +xlen +xrange +xrevrange ~orders ~{orders}.events.*"
		s := &eventstore.Store{Broker: openAs(t, url, rules), Topic: "orders"}
		must.OK(t, s.Check(t.Context()))
		must.Get(s.Append(t.Context(), "7", 0, notes("a", "b")...))(t)
		if got, want := topic(t, s), []string{"a", "b"}; !slices.Equal(got, want) {
			t.Errorf("the topic has %q, want %q", got, want)
		}
	}
	t.Run("Millrace", func(t *testing.T) { run(t, millracetest.Run(t).URL()) })
	t.Run("Redis", func(t *testing.T) { run(t, redistest.StartURL(t)) })
}

func TestCheckRejectsUniqueBy(t *testing.T) {
	t.Parallel()
	s := &eventstore.Store{Broker: open(t, millracetest.Run(t).URL()), Topic: "orders"}
	do(t, s.Broker, "XQ.SET orders UNIQUEBY key")
	if err := s.Check(t.Context()); !isUnsupported(err) {
		t.Errorf("Check returned %v", err)
	}
}

// Compaction is a kind of retention: it absorbs no event, and keeps those that a group needs.
func TestCompactedTopicKeepsEventsForItsGroups(t *testing.T) {
	t.Parallel()
	server := millracetest.Run(t)
	s := &eventstore.Store{Broker: open(t, server.URL()), Topic: "orders"}
	do(t, s.Broker, "XQ.SET orders COMPACTBY key")
	do(t, s.Broker, "XGROUP CREATE orders projection 0")
	must.OK(t, s.Check(t.Context()))
	must.Get(s.Append(t.Context(), "7", 0, notes("a", "b")...))(t)
	server.Advance(time.Hour)
	must.Get(s.Append(t.Context(), "7", 2, notes("c")...))(t)
	if got, want := topic(t, s), []string{"a", "b", "c"}; !slices.Equal(got, want) {
		t.Errorf("the topic has %q, want %q", got, want)
	}
}
