package millrace_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/millrace"
	"github.com/millrace-io/millrace/messaging/millracetest"
)

// lettered returns a message for each letter, with the letter as its ID.
func lettered(topic, key, letters string) (msgs []messaging.Message) {
	for _, letter := range letters {
		msgs = append(msgs, messaging.Message{Topic: topic, Key: key, ID: string(letter), Value: make([]byte, 4000)})
	}
	return msgs
}

// lettersIn returns the first letters of the IDs of a topic's messages.
func lettersIn(t *testing.T, b *millrace.Broker, topic string) (letters string) {
	entries, err := b.Client().XRange(t.Context(), topic, "-", "+").Result()
	must.OK(t, err)
	for _, e := range entries {
		letters += e.Values["id"].(string)[:1]
	}
	return letters
}

func TestRedriveFromPushesOutNoJob(t *testing.T) {
	t.Parallel()
	url := millracetest.Run(t).URL()
	for i, row := range []struct {
		shards, limit int
		option        string
	}{{0, 4, "MAXLEN"}, {0, 18_000, "MAXBYTES"}, {4, 4, "MAXLEN"}} {
		b, ctx, topic := mustOpen(t, url), t.Context(), fmt.Sprint("jobs", i)
		b.Shards = row.shards
		client, dead := b.Client(), "failed-"+topic
		must.OK(t, b.Publish(ctx, lettered(topic, "k", "xyz")...))
		must.OK(t, client.Do(ctx, "XQ.SET", topic, row.option, row.limit).Err())
		must.OK(t, client.XGroupCreate(ctx, topic, "g", "$").Err())
		must.OK(t, client.XGroupCreate(ctx, topic, "slow", "0").Err())
		for _, m := range lettered(topic, "k", "abcdefg") {
			s := messaging.Subscription{Group: "g", DeadLetter: dead}
			must.OK(t, b.Publish(ctx, messaging.Letter(&messaging.Delivery{Message: m}, s, errors.New("no"))))
		}
		read := func(group string) (ids []string) {
			args := &redis.XReadGroupArgs{Group: group, Consumer: "c", Streams: []string{topic, ">"}, Block: -1}
			reply, err := client.XReadGroup(ctx, args).Result()
			must.OK(t, err)
			for _, e := range reply[0].Messages {
				ids = append(ids, e.ID)
			}
			return ids
		}
		redrive := func(wantMoved int, want string) {
			t.Helper()
			moved, err := messaging.RedriveFrom(ctx, b, dead, topic, "g")
			full := err != nil && strings.Contains(err.Error(), "FULL") && messaging.Classify(err) != messaging.Hopeless
			if got := lettersIn(t, b, topic); moved != wantMoved || got != want || !full {
				t.Fatalf("%v: moved %d, %v; the topic has %s, want %s", row, moved, err, got, want)
			}
		}
		redrive(1, "xyza")
		pending := read("slow")
		redrive(0, "xyza")
		must.OK(t, client.XAck(ctx, topic, "slow", pending...).Err())
		must.OK(t, client.XAck(ctx, topic, "g", read("g")...).Err())
		redrive(4, "bcde")
	}
}

// beforeAdd is a hook that is called before each XADD outside a pipeline.
type beforeAdd func()

func (beforeAdd) DialHook(next redis.DialHook) redis.DialHook { return next }

func (beforeAdd) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return next
}

func (f beforeAdd) ProcessHook(next redis.ProcessHook) redis.ProcessHook {
	return func(ctx context.Context, cmd redis.Cmder) error {
		if cmd.Name() == "xadd" {
			f()
		}
		return next(ctx, cmd)
	}
}

func TestConcurrentRedrivesPushOutNoJob(t *testing.T) {
	t.Parallel()
	url, ctx := millracetest.Run(t).URL(), t.Context()
	b, rival := mustOpen(t, url), mustOpen(t, url)
	must.OK(t, b.Publish(ctx, lettered("jobs", "", "xy")...))
	must.OK(t, b.Client().Do(ctx, "XQ.SET", "jobs", "MAXLEN", 3).Err())
	for _, m := range lettered("jobs", "", "ab") {
		must.OK(t, b.Client().XGroupCreate(ctx, "jobs", m.ID, "0").Err())
		s := messaging.Subscription{Group: m.ID, DeadLetter: "failed"}
		must.OK(t, b.Publish(ctx, messaging.Letter(&messaging.Delivery{Message: m}, s, errors.New("no"))))
	}
	b.Client().AddHook(beforeAdd(func() {
		_, err := messaging.RedriveFrom(ctx, rival, "failed", "jobs", "b")
		must.OK(t, err)
	}))
	moved, err := messaging.RedriveFrom(ctx, b, "failed", "jobs", "a")
	if got := lettersIn(t, b, "jobs"); moved != 0 || got != "xyb" || !strings.Contains(fmt.Sprint(err), "FULL") {
		t.Errorf("moved %d, %v; the topic has %s", moved, err, got)
	}
}

// afterCommands is a hook that is called after each pipeline or transaction that adds entries.
type afterCommands func()

func (afterCommands) DialHook(next redis.DialHook) redis.DialHook          { return next }
func (afterCommands) ProcessHook(next redis.ProcessHook) redis.ProcessHook { return next }

func (f afterCommands) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return func(ctx context.Context, cmds []redis.Cmder) error {
		err := next(ctx, cmds)
		if len(cmds) > 1 && cmds[1].Name() == "xadd" {
			f()
		}
		return err
	}
}

// A topic can stay full for longer than the server remembers the messages that it has accepted.
func TestBatchThatReachesRefuse(t *testing.T) {
	t.Parallel()
	s := millracetest.Run(t)
	for i, row := range []struct {
		shards int
		key    string
	}{{0, ""}, {1, ""}, {1, "k"}} {
		b, topic := mustOpen(t, s.URL()), fmt.Sprint("jobs", i)
		b.Shards = row.shards
		must.OK(t, b.Publish(t.Context(), lettered(topic, "", "x")...))
		refuseAt := func(n int) { must.OK(t, b.Client().Do(t.Context(), "XQ.SET", topic, "REFUSE", n, "PERSHARD").Err()) }
		refuseAt(3)
		ctx, giveUp := context.WithCancel(t.Context())
		attempts := 0
		b.Client().AddHook(afterCommands(func() {
			s.Advance(time.Hour)
			refuseAt(4)
			attempts++
			if attempts == 2 {
				giveUp()
			}
		}))
		confirmed, msgs := "x", lettered(topic, row.key, "abcde")
		err := (&messaging.Producer{Broker: b}).PublishEach(ctx, msgs, func(i int, err error) {
			if err == nil {
				confirmed += msgs[i].ID
			}
		})
		giveUp()
		if got := lettersIn(t, b, topic); got != "xabc" || confirmed != got || !errors.Is(err, messaging.ErrUnconfirmed) {
			t.Errorf("%v: the topic has %s, of which %s are confirmed: %v", row, got, confirmed, err)
		}
	}
}
