package millrace

import (
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/messaging"
)

// Broker is a connection to Millrace or Redis. Set its fields before first use.
type Broker struct {
	// Remember is the deduplication window: how long the server remembers a message ID, so that publishing it again adds nothing. 0
	// means the server's default of 100 s. The maximum is 30 days, or 1 day in Redis.
	Remember time.Duration
	// MaxLen and MaxAge limit the retention of each topic; 0 means unlimited. Millrace deletes only messages that all groups have
	// acknowledged, and none while there is no group. Redis does not support MaxAge, and deletes the oldest messages beyond MaxLen
	// even if they are unread. The limits replace the topic's settings when the broker first publishes to it.
	MaxLen int64
	MaxAge time.Duration
	// MaxBytes is like MaxLen, for the stored size. At Refuse messages or RefuseBytes, a topic rejects
	// new messages, and Producer retries them. Redis supports none of the three.
	MaxBytes, Refuse, RefuseBytes int64
	// UniqueBy names a field: "key" for Message.Key, or a header. Publishing adds nothing while a message
	// with the same value waits for its first delivery. It needs Millrace 0.7.
	UniqueBy string
	// CompactBy names a field too. A topic then keeps only the latest message for each value, those that
	// are younger than CompactAfter (0 means 10 minutes), and those that a group still needs. A message
	// with the header that Tombstone names deletes its key. They need Millrace 0.7, and exclude UniqueBy.
	// Neither setting applies to a dead-letter topic.
	CompactBy, Tombstone string
	CompactAfter         time.Duration
	// Shards, if not 0, creates missing topics with this many shards, which spread over the partitions of a cluster. It is a power of two
	// up to 256, and needs Millrace 0.4.0 on every node. Message.Key selects the shard. Existing topics are used as they are, with or
	// without Shards. Limits of length and size apply to each shard.
	Shards int

	client redis.UniversalClient
	links  links
	waits  *waitSlots
	slow   atomic.Pointer[time.Time] // when a large write last came close to the client's timeout

	mu         sync.Mutex
	server     *capabilities     // nil if not known yet
	configured map[string]layout // topics whose settings were sent to the server

	transactionsChecked time.Time // when the user was last found to be allowed MULTI and EXEC
}

// New returns a Broker that uses an existing client, which Close closes. The client's own retries should be disabled.
func New(c redis.UniversalClient) *Broker {
	b := &Broker{client: c, waits: newWaitSlots(c), configured: map[string]layout{}}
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
			return b.explain(ctx, err, msgs[:n])
		}
		msgs, stored = msgs[n:], stored[n:]
	}
	return nil
}

const defaultRemember = 100 * time.Second

// markUncertain adds the deduplication window to an error after which messages may have been stored.
func (b *Broker) markUncertain(has *capabilities, err error) error {
	_, isReply := errors.AsType[redis.Error](err)
	op, isNetwork := errors.AsType[*net.OpError](err)
	if !has.idempotent || isReply && !errcode.RuleOf(err).MayHaveRun || isNetwork && op.Op == "dial" {
		return err
	}
	return &messaging.UncertainError{Window: b.window(), Err: err}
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
	l, err := b.configureTopic(ctx, has, &msgs[0])
	if err != nil {
		return err
	}
	if err := b.addConfigured(ctx, has, l, msgs, stored); err != nil {
		return b.markUncertain(has, err)
	}
	return nil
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
		if b.MaxLen > 0 && !has.queues {
			adds[i].MaxLen, adds[i].Approx = b.MaxLen, true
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

// configureTopic sends the settings of a message's topic to the server, once, and returns the topic's layout.
func (b *Broker) configureTopic(ctx context.Context, has *capabilities, m *messaging.Message) (layout, error) {
	topic := m.Topic
	b.mu.Lock()
	l, done := b.configured[topic]
	b.mu.Unlock()
	if done {
		return l, nil
	}
	l, err := b.ensureTopic(ctx, has, topic)
	if err != nil {
		return l, err
	}
	if err := b.setRetention(ctx, has, topic, l); err != nil {
		return l, b.Failure(err)
	}
	if err := b.setKeys(ctx, has, m); err != nil {
		return l, b.Failure(err)
	}
	if err := b.setDeduplication(ctx, has, topic, l); err != nil {
		return l, b.Failure(err)
	}
	b.mu.Lock()
	b.configured[topic] = l
	b.mu.Unlock()
	return l, nil
}

func (b *Broker) setRetention(ctx context.Context, has *capabilities, topic string, l layout) error {
	var limits []any
	limit := func(name string, value int64) {
		if value > 0 {
			limits = append(limits, name, value)
		}
	}
	limit("MAXLEN", b.MaxLen)
	limit("MAXAGE", millis(b.MaxAge))
	limit("MAXBYTES", b.MaxBytes)
	if limits != nil {
		limits = append(limits, "ACKED")
	}
	limit("REFUSE", b.Refuse)
	limit("REFUSEBYTES", b.RefuseBytes)
	if l.sharded() && max(b.Refuse, b.RefuseBytes) > 0 {
		limits = append(limits, "PERSHARD")
	}
	if !has.queues || limits == nil {
		return nil
	}
	return b.client.Do(ctx, append([]any{"XQ.SET", topic}, limits...)...).Err()
}

// millis rounds up, because 0 turns a setting off.
func millis(d time.Duration) int64 {
	if d%time.Millisecond > 0 {
		return d.Milliseconds() + 1
	}
	return d.Milliseconds()
}

func (b *Broker) setDeduplication(ctx context.Context, has *capabilities, topic string, l layout) error {
	if !has.idempotent || b.Remember <= 0 {
		return nil
	}
	set := []any{"XCFGSET", topic, "IDMP-DURATION", int64(b.window() / time.Second), "IDMP-MAXSIZE", has.maxIDMPSize}
	if l.sharded() {
		return b.client.Do(ctx, set...).Err()
	}
	// XCFGSET needs an existing stream, so a temporary group is created with MKSTREAM. The group is destroyed again, because an unused
	// group would keep entries from being deleted.
	const maker = "messaging.maker"
	err := b.Transaction(ctx, topic, func(p redis.Pipeliner) {
		p.XGroupCreateMkStream(ctx, topic, maker, "0")
		p.XGroupDestroy(ctx, topic, maker)
		p.Do(ctx, set...)
	})
	if errcode.Is(err, errcode.BusyGroup) {
		return nil
	}
	return err
}
