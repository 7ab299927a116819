package standalone

import (
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/goredis"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// Pub/sub with go-redis, with its defaults and with RESP2.
func TestGoRedisPubSub(t *testing.T) {
	t.Parallel()
	node.OnEachListener(t, nil, func(t *testing.T, p *node.Server) {
		for _, protocol := range []int{0, 2} { // 0 selects the default
			t.Run(fmt.Sprint("protocol=", protocol), func(t *testing.T) {
				c := goredis.Patient(&redis.Options{Addr: p.Addr, Protocol: protocol})
				defer c.Close()
				goRedisRound(t, c)
			})
		}
	})
}

func goRedisRound(t *testing.T, c goredis.Client) {
	ctx := t.Context()
	sub := goredis.Full(c).Subscribe(ctx, "news", "sport")
	defer sub.Close()
	for range 2 {
		if _, err := sub.Receive(ctx); err != nil {
			t.Fatal(err)
		}
	}
	if err := sub.PSubscribe(ctx, "n*"); err != nil {
		t.Fatal(err)
	}
	if _, err := sub.Receive(ctx); err != nil {
		t.Fatal(err)
	}
	shard := goredis.Full(c).SSubscribe(ctx, "shard")
	defer shard.Close()
	if _, err := shard.Receive(ctx); err != nil {
		t.Fatal(err)
	}
	channels, err := c.PubSubChannels(ctx, "*").Result()
	node.CheckResult(t, "PUBSUB CHANNELS", channels, err, []string{"news", "sport"})
	counts, err := c.PubSubNumSub(ctx, "news", "none").Result()
	node.CheckResult(t, "PUBSUB NUMSUB", counts, err, map[string]int64{"news": 1, "none": 0})
	patterns, err := c.PubSubNumPat(ctx).Result()
	node.CheckResult(t, "PUBSUB NUMPAT", patterns, err, 1)
	channels, err = c.PubSubShardChannels(ctx, "*").Result()
	node.CheckResult(t, "PUBSUB SHARDCHANNELS", channels, err, []string{"shard"})

	n, err := c.Publish(ctx, "news", "hello").Result()
	node.CheckResult(t, "PUBLISH", n, err, 2)
	n, err = c.SPublish(ctx, "shard", "hi").Result()
	node.CheckResult(t, "SPUBLISH", n, err, 1)
	for _, want := range []redis.Message{
		{Channel: "news", Payload: "hello"}, {Channel: "news", Pattern: "n*", Payload: "hello"},
	} {
		got, err := sub.ReceiveMessage(ctx)
		node.CheckResult(t, "message", got, err, &want)
	}
	got, err := shard.ReceiveMessage(ctx)
	node.CheckResult(t, "shard message", got, err, &redis.Message{Channel: "shard", Payload: "hi"})
	if err := sub.Ping(ctx, "x"); err != nil {
		t.Fatal(err)
	}
	pong, err := sub.Receive(ctx)
	node.CheckResult(t, "PING", fmt.Sprint(pong), err, "Pong<x>")

	if err := sub.Unsubscribe(ctx); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		if _, err := sub.Receive(ctx); err != nil {
			t.Fatal(err)
		}
	}
	n, err = c.Publish(ctx, "sport", "late").Result()
	node.CheckResult(t, "PUBLISH to nobody", n, err, 0)
	sub.Close()
	shard.Close()
	waittest.Until(t, "subscriptions go with their connections", func() bool {
		info, err := c.InfoMap(ctx, "clients", "stats").Result()
		return err == nil && info["Clients"]["pubsub_clients"] == "0" && info["Stats"]["pubsub_patterns"] == "0" &&
			info["Stats"]["pubsubshard_channels"] == "0" && info["Stats"]["pubsub_channels"] == "0"
	})
}

// If a pipeline has an XADD followed by a PUBLISH, a client that receives the message can read the entry.
func TestMessageOfAPublishComesAfterItsXAdd(t *testing.T) {
	t.Parallel()
	const rounds, together = 20, 50
	node.OnEachListener(t, nil, func(t *testing.T, p *node.Server) {
		subscriber, publisher, c := node.DialRaw(t, p.Addr), node.DialRaw(t, p.Addr), p.Client()
		subscriber.Send("SUBSCRIBE added\r\n")
		subscriber.Expect(reply("subscribe", "added", ":1"), false, false)
		for round := range rounds {
			var pipeline, replies strings.Builder
			for i := range together {
				n := fmt.Sprint(round*together + i + 1)
				pipeline.WriteString(node.Encode("XADD", "k", n+"-1", "f", "v") + node.Encode("PUBLISH", "added", n))
				replies.WriteString(fmt.Sprintf("$%d\r\n%s-1\r\n:1\r\n", len(n)+2, n))
			}
			publisher.Send(pipeline.String())
			for i := range together {
				n := round*together + i + 1
				subscriber.ExpectOne(reply("message", "added", fmt.Sprint(n)))
				if i%10 != 0 {
					continue // checking each time would only let the publisher get ahead
				}
				if length := c.XLen(t.Context(), "k").Val(); length < int64(n) {
					t.Fatalf("message %d came, but there are only %d entries", n, length)
				}
			}
			publisher.Expect(replies.String(), false, false)
		}
	})
}

// Messages from one connection arrive in command order, even when a script publishes some of them.
func TestMessagesOfScriptsKeepTheirOrder(t *testing.T) {
	t.Parallel()
	const rounds = 20
	node.OnEachListener(t, nil, func(t *testing.T, p *node.Server) {
		subscriber, publisher := node.DialRaw(t, p.Addr), node.DialRaw(t, p.Addr)
		subscriber.Send("SUBSCRIBE c\r\n")
		subscriber.Expect(reply("subscribe", "c", ":1"), false, false)
		publish := func(m string) string { return node.Encode("EVAL", "redis.call('PUBLISH', 'c', ARGV[1])", "0", m) }
		pipeline := node.Encode("SET", "k", "v") + node.Encode("PUBLISH", "c", "1") + publish("2") + node.Encode("PUBLISH", "c", "3") +
			node.Encode("MULTI") + publish("4") + node.Encode("EXEC") + node.Encode("GET", "k")
		for range rounds {
			publisher.Send(pipeline)
			publisher.Expect("+OK\r\n:1\r\n$-1\r\n:1\r\n+OK\r\n+QUEUED\r\n*1\r\n$-1\r\n$1\r\nv\r\n", false, false)
			for _, m := range []string{"1", "2", "3", "4"} {
				subscriber.ExpectOne(reply("message", "c", m))
			}
		}
	})
}

// A subscriber that does not read is disconnected, without affecting other clients.
func TestSlowSubscriberIsCutOff(t *testing.T) {
	suite.Heavy(t, suite.Gate, "fills buffers of many megabytes; package resp tests the limits")
	t.Parallel()
	for _, row := range []struct{ name, limit string }{
		{"hard", "pubsub 4mb 0 0"},
		{"soft", "pubsub 0 64kb 1"},
	} {
		t.Run(row.name, func(t *testing.T) {
			node.OnEachListener(t, []string{"--client-output-buffer-limit", row.limit}, func(t *testing.T, p *node.Server) {
				slow, quick, c := dialSmall(t, p.Addr), node.DialRaw(t, p.Addr), p.Client()
				for _, conn := range []node.RawConn{slow, quick} {
					conn.Send("SUBSCRIBE c\r\n")
					conn.Expect(reply("subscribe", "c", ":1"), false, false)
				}
				payload := strings.Repeat("x", node.MiB)
				message := reply("message", "c", payload)
				waittest.Until(t, "the slow one is cut off", func() bool {
					n, err := c.Publish(t.Context(), "c", payload).Result()
					if err != nil {
						t.Fatal(err)
					}
					quick.ExpectOne(message)
					return n == 1
				})
				waittest.Until(t, "its connection is closed", func() bool {
					info := c.InfoMap(t.Context(), "stats", "clients").Val()
					return info["Stats"]["client_output_buffer_limit_disconnections"] == "1" && info["Clients"]["pubsub_clients"] == "1"
				})
			})
		})
	}
}

// The output limit for subscribers does not apply to other clients, and vice versa.
func TestOutputLimitDependsOnTheClass(t *testing.T) {
	t.Parallel()
	node.OnEachListener(t, []string{"--client-output-buffer-limit", "normal 64kb 0 0 pubsub 64mb 0 0"}, func(t *testing.T, p *node.Server) {
		sub, c := node.DialRaw(t, p.Addr), p.Client()
		sub.Send("SUBSCRIBE c\r\n")
		sub.Expect(reply("subscribe", "c", ":1"), false, false)
		payload := strings.Repeat("x", node.MiB)
		for range 8 {
			if n := c.Publish(t.Context(), "c", payload).Val(); n != 1 {
				t.Fatalf("%d got it", n)
			}
		}
		for range 8 {
			sub.ExpectOne(reply("message", "c", payload))
		}
	})
}

// A subscriber does not count as idle.
func TestTimeoutSparesSubscribers(t *testing.T) {
	t.Parallel()
	node.OnEachListener(t, []string{"--timeout", "1s"}, func(t *testing.T, p *node.Server) {
		sub, idle := node.DialRaw(t, p.Addr), node.DialRaw(t, p.Addr)
		sub.Send("SUBSCRIBE c\r\n")
		sub.Expect(reply("subscribe", "c", ":1"), false, false)
		idle.Send("PING\r\n")
		idle.Expect("+PONG\r\n", true, false) // the server closes it after timeout
		sub.Send("PING\r\n")
		sub.Expect(reply("pong", ""), false, false)
	})
}

func TestClientListOfSubscribers(t *testing.T) {
	t.Parallel()
	node.OnEachListener(t, nil, func(t *testing.T, p *node.Server) {
		sub, c := node.DialRaw(t, p.Addr), p.Client()
		sub.Send("CLIENT SETNAME sub\r\nSUBSCRIBE a b\r\nPSUBSCRIBE a* b* c*\r\nSSUBSCRIBE s\r\n")
		sub.ExpectOne("+OK\r\n") // the test finds it in CLIENT LIST by its name
		waittest.Until(t, "all subscriptions are there", func() bool { return node.ClientField(t, c, "sub", "ssub") == "1" })
		for field, want := range map[string]string{"sub": "2", "psub": "3", "flags": "P", "cmd": "ssubscribe"} {
			if got := node.ClientField(t, c, "sub", field); got != want {
				t.Errorf("%s=%s, want %s", field, got, want)
			}
		}
		for kind, want := range map[string]int{"pubsub": 1, "normal": 1} {
			list := fmt.Sprint(node.MustDo(t, c, "CLIENT", "LIST", "TYPE", kind))
			if got := strings.Count(list, "id="); got != want || strings.Contains(list, "name=sub") != (kind == "pubsub") {
				t.Errorf("TYPE %s: %s", kind, list)
			}
		}
	})
}

// A hundred subscribers get a pipeline of messages, all in the same order.
func TestPublishToManySubscribers(t *testing.T) {
	t.Parallel()
	const subscribers, messages = 100, 1000
	node.OnEachListener(t, nil, func(t *testing.T, p *node.Server) {
		var want strings.Builder
		for i := range messages {
			want.WriteString(reply("message", "c", fmt.Sprint(i)))
		}
		done := make(chan error, subscribers)
		for range subscribers {
			sub := node.DialRaw(t, p.Addr)
			sub.Send("SUBSCRIBE c\r\n")
			sub.Expect(reply("subscribe", "c", ":1"), false, false)
			go func() {
				got := make([]byte, want.Len())
				_, err := io.ReadFull(sub, got)
				if err == nil && string(got) != want.String() {
					err = fmt.Errorf("not the messages in order")
				}
				done <- err
			}()
		}
		publisher := node.DialRaw(t, p.Addr)
		began := time.Now()
		var pipeline strings.Builder
		for i := range messages {
			pipeline.WriteString(node.Encode("PUBLISH", "c", fmt.Sprint(i)))
		}
		publisher.Send(pipeline.String())
		publisher.Expect(strings.Repeat(fmt.Sprintf(":%d\r\n", subscribers), messages), false, false)
		published := time.Since(began)
		for range subscribers {
			if err := <-done; err != nil {
				t.Error(err)
			}
		}
		t.Logf("%d messages to %d subscribers: published in %v, read in %v", messages, subscribers, published, time.Since(began))
	})
}

// Once a client has seen its connection close, no more messages are published to it, and CLIENT LIST does not show it. Found by
// TestDifferential.
func TestEndedConnectionIsGone(t *testing.T) {
	t.Parallel()
	node.OnEachListener(t, nil, func(t *testing.T, p *node.Server) {
		c := p.Client()
		for _, end := range []string{"*1\r\nPING\r\n", "GET \"a\r\n", "QUIT\r\n"} {
			sub := node.DialRaw(t, p.Addr)
			sub.Send("SUBSCRIBE ch\r\nPSUBSCRIBE c*\r\n" + end)
			if _, err := io.ReadAll(sub); err != nil {
				t.Fatal(err)
			}
			node.CheckResult(t, "PUBLISH", c.Publish(t.Context(), "ch", "m").Val(), nil, 0)
			if list := c.ClientList(t.Context()).Val(); strings.Contains(list, sub.LocalAddr().String()) {
				t.Errorf("CLIENT LIST still has it: %s", list)
			}
			sub.Close()
		}
	})
}
