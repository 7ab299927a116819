package millrace

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"log/slog"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/internal/marks"
)

// Broker is a connection to Millrace or Redis. Set its fields before first use.
type Broker struct {
	// Remember is the deduplication window of every topic that the broker publishes to: how long
	// the server remembers a message ID, so that publishing it again adds nothing. The maximum is
	// 30 days, or 1 day in Redis. Extending a window makes the server forget the topic's IDs once.
	// An existing topic keeps a longer window, provided that the user may read it with
	// +xinfo|stream. To shorten a window, use XCFGSET.
	//
	// With 0, only an outbox extends the window, to a day. The broker otherwise assumes the
	// server's default of 100 s, so set Remember if stream-idmp-duration has another value.
	Remember time.Duration
	// Shards, if not 0, creates missing topics with this many shards, which spread over the partitions of a cluster. It is a power of two
	// up to 256, and needs Millrace. Message.Key selects the shard. Existing topics are used as they are, with or
	// without Shards. Limits of length and size apply to each shard.
	Shards int
	// ChangeFeeds makes groups read every compacted topic as a change feed, even if it is compacted later.
	// Otherwise they do so if its COMPACTBY field is not that of Message.Key. The field is then the default
	// for Message.Key, and a true TOMBSTONE field is a header. It does not apply to a Consumer with Defaults.
	//
	// A change feed is ordered by that field; see "Compacted streams" in
	// cmd/millrace-bridge/README.md. A Consumer with Defaults, such as a worker of typed jobs, fails
	// on a compacted topic unless the field is "key".
	ChangeFeeds bool
	// Serial makes a group deliver each stream or shard in order, also after a lost reply. On Millrace it
	// sets EXCLUSIVE, and removes the group's order by a field. It is for programs that read a Source
	// themselves, as the bridge does: a Consumer runs messages concurrently.
	Serial bool
	// Logger receives a warning if a topic keeps a longer window than Remember; default slog.Default.
	Logger *slog.Logger

	client  redis.UniversalClient
	resends bool // the client repeats commands by itself
	links   links
	waits   *waitSlots
	sharer  sharer
	warned  sync.Map                  // the topics for which warnOfWindow has logged
	slow    atomic.Pointer[time.Time] // when a large write last came close to the client's timeout

	dedup, sameType optionProbe // options of XQ.SCHEDULE

	mu         sync.Mutex
	server     *capabilities     // nil if not known yet
	configured map[string]layout // topics whose settings were sent to the server
	maxLens    map[string]int64  // the MaxLen of Configure for each topic, on Redis

	transactionsChecked time.Time // when the user was last found to be allowed MULTI and EXEC
}

// New returns a Broker that uses an existing client, which Close closes. The client's own retries should be disabled.
//
// Pass a redis.ClusterClient to use a Redis Cluster, or to connect directly to each node of a
// cluster with "routing: redirect". Such a client resends commands by itself, so a Producer treats
// any outage as a lost reply.
func New(c redis.UniversalClient) *Broker {
	b := &Broker{client: c, resends: resends(c), waits: newWaitSlots(c), configured: map[string]layout{}, maxLens: map[string]int64{}}
	b.sharer.topics = map[string]*addQueue{}
	hookDials(c, &b.links)
	return b
}

// Client returns the client, for commands that package messaging does not cover.
func (b *Broker) Client() redis.UniversalClient { return b.client }

// Close implements messaging.Broker.
func (b *Broker) Close() error { return b.client.Close() }

// producers is the number of idempotent producer IDs over which messages are spread. The producer ID is derived from the message ID,
// so the server recognizes a duplicate from any process.
const producers = 256

func producer(id string) string {
	h := fnv.New32a()
	_, _ = h.Write([]byte(id)) // never fails
	return fmt.Sprintf("m%02x", h.Sum32()%producers)
}

// Publish implements messaging.Broker. The messages of a topic are added in one transaction; in a sharded topic,
// those of each key. If only some are stored, as at a REFUSE limit, it returns a PartialError.
//
// On Millrace, concurrent calls that publish one message each to the same topic share round trips.
// Each still succeeds, fails or is cancelled independently. A message is sent at once if there is
// no concurrent call, or if it has 16 KiB or more.
func (b *Broker) Publish(ctx context.Context, msgs ...messaging.Message) error {
	ids := make([]string, len(msgs))
	err := b.publish(ctx, msgs, ids)
	if err == nil {
		return nil
	}
	stored := make([]bool, len(msgs))
	for i, id := range ids {
		stored[i] = id != ""
	}
	if slices.Contains(stored, true) {
		return &messaging.PartialError{Broker: b, Stored: stored, Err: err}
	}
	return err
}

// publish sets ids[i] to the entry ID of message i if the server has confirmed it.
func (b *Broker) publish(ctx context.Context, msgs []messaging.Message, ids []string) error {
	has, err := b.capabilities(ctx)
	if err != nil {
		return err
	}
	for stored := ids; len(msgs) > 0; {
		n := 1
		for n < len(msgs) && msgs[n].Topic == msgs[0].Topic {
			n++
		}
		err := b.add(ctx, has, msgs[:n], stored)
		if errcode.Is(err, errcode.CrossSlot) { // the topic was recreated with shards, and the failure has dropped its cached layout
			err = b.add(ctx, has, msgs[:n], stored)
		}
		if err != nil {
			return b.explain(ctx, err, entriesOf(msgs[:n]))
		}
		msgs, stored = msgs[n:], stored[n:]
	}
	return nil
}

const defaultRemember = 100 * time.Second

func resends(c redis.UniversalClient) bool {
	single, is := c.(*redis.Client)
	return !is || single.Options().MaxRetries > 0
}

// markUncertain adds the deduplication window to an error after which messages may have been stored.
func (b *Broker) markUncertain(err error, window time.Duration) error {
	if !b.mayHaveRun(err) {
		return err
	}
	return &messaging.UncertainError{Window: window, Err: err}
}

// mayHaveRun reports whether an add may have been applied despite its error. A client that resends
// returns only its last error, and the reply to an earlier try may have been lost.
func (b *Broker) mayHaveRun(err error) bool {
	if _, isReply := errors.AsType[redis.Error](err); isReply {
		rule := errcode.RuleOf(err)
		passing := rule.Retry != errcode.Never && rule.Code != errcode.Full // the server checks for a duplicate before FULL
		return rule.MayHaveRun || (b.resends && passing)
	}
	op, isNetwork := errors.AsType[*net.OpError](err)
	return b.resends || !isNetwork || op.Op != "dial"
}

// window returns the deduplication window, which the server keeps in whole seconds.
func (b *Broker) window() time.Duration {
	if b.Remember <= 0 {
		return defaultRemember
	}
	return max(b.Remember.Truncate(time.Second), time.Second)
}

// add adds messages of one topic, and sets stored[i] to the entry ID if the server has confirmed message i.
func (b *Broker) add(ctx context.Context, has *capabilities, msgs []messaging.Message, stored []string) error {
	l, err := b.layoutFor(ctx, has, msgs)
	if err != nil {
		return err
	}
	if m := &msgs[0]; len(msgs) == 1 && has.millrace {
		stored[0], err = b.addOne(ctx, m.Topic, l, addMessage(m, l.fields(m), l.addOptions()...))
	} else {
		err = b.addConfigured(ctx, has, l, msgs, stored)
	}
	if err != nil && has.idempotent {
		return b.markUncertain(err, b.window())
	}
	return err
}

// addOne sends an XADD to Millrace, and returns the entry ID.
func (b *Broker) addOne(ctx context.Context, topic string, l layout, command []any) (id string, err error) {
	id, err = b.sendAdd(ctx, topic, l, command)
	switch {
	case err == nil:
		return id, nil
	case errors.Is(err, context.Canceled): // the server and its settings are not at fault
		return "", err
	case l.sharded():
		return "", b.shardedFailure(topic, err)
	}
	return "", b.Failure(err)
}

// addMessage returns the XADD for a message.
func addMessage(m *messaging.Message, fields []any, options ...any) []any {
	identity := m.Identity()
	return addCommand(m.Topic, producer(identity), identity, fields, options...)
}

// addCommand returns an XADD, which is deduplicated unless id is empty.
func addCommand(topic, producer, id string, fields []any, options ...any) []any {
	add := make([]any, 0, 6+len(options)+len(fields))
	add = append(append(add, "XADD", topic), options...)
	if id != "" {
		add = append(add, "IDMP", producer, id)
	}
	return append(append(add, "*"), fields...)
}

func (b *Broker) addConfigured(ctx context.Context, has *capabilities, l layout, msgs []messaging.Message, stored []string) (err error) {
	client, sent := b.clientFor(payloadSize(msgs))
	defer sent()
	if l.sharded() {
		return b.addSharded(ctx, client, l, msgs, stored)
	}
	adds := make([]*redis.XAddArgs, len(msgs))
	for i := range msgs {
		adds[i] = &redis.XAddArgs{Stream: msgs[i].Topic, Values: Fields(&msgs[i])}
		if has.idempotent {
			identity := msgs[i].Identity()
			adds[i].ProducerID, adds[i].IdempotentID = producer(identity), identity
		}
		if !has.millrace {
			adds[i].MaxLen, adds[i].Approx = b.redisMaxLen(msgs[i].Topic), true
		}
	}
	if len(adds) == 1 {
		stored[0], err = client.XAdd(ctx, adds[0]).Result()
		return b.Failure(err)
	}
	var replies []*redis.StringCmd
	err = b.transaction(ctx, client, msgs[0].Topic, func(p redis.Pipeliner) {
		for _, a := range adds {
			replies = append(replies, p.XAdd(ctx, a))
		}
	})
	for i, c := range replies {
		stored[i] = c.Val()
	}
	return b.Failure(err)
}

// layoutFor is configureTopic for the topic of messages. It rejects a Key whose order would be lost,
// unless the library relays the message.
func (b *Broker) layoutFor(ctx context.Context, has *capabilities, msgs []messaging.Message) (layout, error) {
	topic := msgs[0].Topic
	l, err := b.configureTopic(ctx, has, topic)
	if err != nil || !l.dropsOrder() {
		return l, err
	}
	_, relayed := marks.RelayOf(ctx)
	if relayed || !slices.ContainsFunc(msgs, func(m messaging.Message) bool { return m.Key != "" }) {
		return l, nil
	}
	b.forgetTopic(topic) // an operator may have recreated it
	if l, err = b.configureTopic(ctx, has, topic); err != nil || !l.dropsOrder() {
		return l, err
	}
	return l, messaging.Permanent(fmt.Errorf("%w: %w: %q is sharded without a KEY; use a topic that has KEY key, or publish without a Key",
		errors.ErrUnsupported, messaging.ErrUnordered, topic))
}

func (b *Broker) forgetTopic(topic string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.configured, topic)
}

// configureTopic sends the settings of a topic to the server, once, and returns the topic's layout.
func (b *Broker) configureTopic(ctx context.Context, has *capabilities, topic string) (layout, error) {
	relay, _ := marks.RelayOf(ctx)
	window := relay.Window
	if b.Remember > 0 {
		window = b.window()
	}
	b.mu.Lock()
	l, done := b.configured[topic]
	b.mu.Unlock()
	if done && l.window >= window {
		return l, nil
	}
	l, err := b.ensureTopic(ctx, has, topic)
	if err != nil {
		return l, err
	}
	err = b.setDeduplication(ctx, has, topic, window)
	if b.Remember <= 0 && errcode.Is(err, errcode.NoPerm) { // the program has not asked for the window
		b.warnOfWindow(topic, "cannot extend the deduplication window, so the outbox may add duplicates after an outage", "err", err)
	} else if err != nil {
		return l, b.Failure(err)
	}
	l.window = window
	b.mu.Lock()
	b.configured[topic] = l
	b.mu.Unlock()
	return l, nil
}

// millis rounds up, because 0 turns a setting off.
func millis(d time.Duration) int64 {
	if d%time.Millisecond > 0 {
		return d.Milliseconds() + 1
	}
	return d.Milliseconds()
}

// setDeduplication only raises the limits of an existing topic: other publishers may rely on them,
// and any change clears the remembered IDs.
func (b *Broker) setDeduplication(ctx context.Context, has *capabilities, topic string, window time.Duration) error {
	if !has.idempotent || window <= 0 {
		return nil
	}
	reply, err := b.client.Do(ctx, "XINFO", "STREAM", topic).Result()
	if err != nil && !errcode.Is(err, errcode.NoSuchKey, errcode.NoPerm) {
		return err
	}
	info, wanted := redisconn.FieldsOf(reply), int64(window/time.Second)
	seconds := info.Int("idmp-duration")
	if seconds > wanted && b.Remember > 0 {
		b.warnOfWindow(topic, "the topic keeps its deduplication window, which is longer than Remember; use XCFGSET to shorten it",
			"window", time.Duration(seconds)*time.Second)
	}
	if seconds >= wanted && info.Int("idmp-maxsize") >= int64(has.maxIDMPSize) {
		return nil
	}
	return b.onStream(ctx, topic, []any{"XCFGSET", topic, "IDMP-DURATION", max(seconds, wanted), "IDMP-MAXSIZE", has.maxIDMPSize})
}

// warnOfWindow logs once for a topic, although each failure configures the topic again.
func (b *Broker) warnOfWindow(topic, message string, args ...any) {
	if _, logged := b.warned.LoadOrStore(topic, true); !logged {
		cmp.Or(b.Logger, slog.Default()).With("topic", topic).Warn(message, args...)
	}
}
