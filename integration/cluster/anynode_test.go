package cluster

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/goredis"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// Commands that involve more than keys also work across nodes. Each step is sent to one node, and its effect is observed on another.
func TestClusterAnyNode(t *testing.T) {
	t.Parallel()
	c := node.NewCluster(t, "--partitions", "4", "--notify-keyspace-events", "KEA")
	var clients [3]goredis.Client
	for i, m := range c.Nodes {
		clients[i] = m.Client()
	}
	for name, test := range map[string]func(t *testing.T, c *node.Cluster, clients [3]goredis.Client){
		"blocked readers wake":     wakesAcross,
		"transactions":             transactsAcross,
		"subscriptions":            publishesAcross,
		"CLIENT UNBLOCK":           unblocksAcross,
		"reads see what was acked": readsAcross,
		"redis-cli":                toolsAcross,
	} {
		t.Run(name, func(t *testing.T) { test(t, c, clients) })
	}
	c.Stop()
}

func wakesAcross(t *testing.T, c *node.Cluster, clients [3]goredis.Client) {
	for i := range 12 {
		key := fmt.Sprint("wake", i)
		node.MustDo(t, clients[i%3], "XGROUP", "CREATE", key, "g", "0", "MKSTREAM")
		reader := c.Nodes[i%3].Client()
		woken := make(chan error, 1)
		go func() {
			args := []any{"XREAD", "BLOCK", 0, "STREAMS", key, "$"}
			if i%2 == 0 {
				args = []any{"XREADGROUP", "GROUP", "g", "c", "BLOCK", 0, "STREAMS", key, ">"}
			}
			got := entriesOf(reader.Do(t.Context(), args...).Val())
			if len(got) != 1 || got["5-1"] != "hello" {
				woken <- fmt.Errorf("%v: got %v", args, got)
			}
			close(woken)
		}()
		c.Nodes[i%3].AwaitBlocked(clients[i%3], 1)
		node.MustDo(t, clients[(i+1)%3], "XADD", key, "5-1", "f", "hello")
		if err := <-woken; err != nil {
			t.Error(err)
		}
	}
}

func transactsAcross(t *testing.T, _ *node.Cluster, clients [3]goredis.Client) {
	for i := range 12 {
		key := fmt.Sprint("sum", i)
		attempt := func(meanwhile func()) error {
			return goredis.Full(clients[i%3]).Watch(t.Context(), func(tx *redis.Tx) error {
				n, err := tx.Get(t.Context(), key).Int()
				if err != nil && !errors.Is(err, redis.Nil) {
					return err
				}
				meanwhile()
				_, err = tx.TxPipelined(t.Context(), func(p redis.Pipeliner) error {
					p.Set(t.Context(), key, n+1, 0)
					p.Get(t.Context(), key)
					return nil
				})
				return err
			}, key)
		}
		if err := attempt(func() {}); err != nil {
			t.Error(err)
		}
		if err := attempt(func() { node.MustDo(t, clients[(i+1)%3], "INCR", key) }); !errors.Is(err, redis.TxFailedErr) {
			t.Errorf("with a change through another node: %v", err)
		}
		if got := node.MustDo(t, clients[(i+2)%3], "GET", key); got != "2" {
			t.Errorf("%s is %v", key, got)
		}
	}
}

func publishesAcross(t *testing.T, c *node.Cluster, clients [3]goredis.Client) {
	ctx, cancel := context.WithTimeout(t.Context(), waittest.Patience)
	defer cancel()
	for i := range c.Nodes {
		plain := goredis.Full(clients[i]).Subscribe(ctx, "news")
		pattern := goredis.Full(clients[i]).PSubscribe(ctx, "__keyspace@0__:noted*")
		shard := goredis.Full(clients[i]).SSubscribe(ctx, "shard")
		for _, s := range []*redis.PubSub{plain, pattern, shard} {
			defer s.Close()
			if _, err := s.Receive(ctx); err != nil {
				t.Fatal(err)
			}
		}
		publisher := clients[(i+1)%3]
		node.MustDo(t, publisher, "PUBLISH", "news", i)
		node.MustDo(t, publisher, "SPUBLISH", "shard", i)
		node.MustDo(t, publisher, "SET", fmt.Sprint("noted", i), "v")
		for s, want := range map[*redis.PubSub]string{plain: fmt.Sprint(i), shard: fmt.Sprint(i), pattern: "set"} {
			m, err := s.ReceiveMessage(ctx)
			if err != nil {
				t.Fatalf("node %d: %v", i, err)
			}
			if m.Payload != want {
				t.Errorf("node %d: got %v, want %q", i, m, want)
			}
		}
	}
}

func unblocksAcross(t *testing.T, c *node.Cluster, clients [3]goredis.Client) {
	for i := range c.Nodes {
		reader := c.Nodes[i].Client()
		id := node.MustDo(t, reader, "CLIENT", "ID")
		ended := make(chan error, 1)
		go func() { ended <- reader.Do(t.Context(), "XREAD", "BLOCK", 0, "STREAMS", "nothing", "$").Err() }()
		c.Nodes[i].AwaitBlocked(clients[i], 1)
		if got := node.MustDo(t, clients[(i+1)%3], "CLIENT", "UNBLOCK", id, "ERROR"); got != int64(1) {
			t.Errorf("CLIENT UNBLOCK: %v", got)
		}
		if err := <-ended; err == nil || !strings.HasPrefix(err.Error(), "UNBLOCKED ") {
			t.Errorf("the unblocked client got %v", err)
		}
	}
}

// readsAcross checks that a write acknowledged by one node is visible on all others.
func readsAcross(t *testing.T, _ *node.Cluster, clients [3]goredis.Client) {
	for n := range 99 {
		key := fmt.Sprint("seen", n%11)
		node.MustDo(t, clients[n%3], "SET", key, n)
		for d := 1; d < 3; d++ {
			if got := node.MustDo(t, clients[(n+d)%3], "GET", key); got != strconv.Itoa(n) {
				t.Fatalf("SET %s %d through node %d; node %d shows %v", key, n, n%3, (n+d)%3, got)
			}
		}
	}
}

// toolsAcross runs the Redis tools against a node.
func toolsAcross(t *testing.T, c *node.Cluster, clients [3]goredis.Client) {
	suite.Tool(t, "redis-cli")
	p := c.Nodes[1].Server
	var input strings.Builder
	for i := range 300 {
		input.WriteString(node.Encode("SET", fmt.Sprint("piped", i), "v"))
	}
	if got := node.RedisTool(t, p, input.String(), "redis-cli", "--pipe"); !strings.Contains(got, "errors: 0, replies: 300") {
		t.Errorf("redis-cli --pipe: %s", got)
	}
	if got := node.RedisTool(t, c.Nodes[2].Server, "", "redis-cli", "--scan", "--pattern", "piped*"); strings.Count(got, "\n") != 300 {
		t.Errorf("redis-cli --scan shows %d keys", strings.Count(got, "\n"))
	}
	if got := node.RedisTool(t, p, "", "redis-cli", "--bigkeys"); !strings.Contains(got, "Sampled "+fmt.Sprint(node.MustDo(t, clients[0], "DBSIZE"))+" keys") {
		t.Errorf("redis-cli --bigkeys: %s", got)
	}
	got := node.RedisTool(t, p, "", "redis-benchmark", "-n", "1000", "-t", "ping,set,get,incr", "-P", "4", "-r", "1000", "-q") // without MSET, which gets CROSSSLOT
	for _, name := range []string{"SET:", "GET:", "INCR:"} {
		if !strings.Contains(got, name) {
			t.Errorf("redis-benchmark: no %s in %s", name, got)
		}
	}
}

// entriesOf returns the IDs and values in a single-stream XREADGROUP reply.
func entriesOf(reply any) map[string]string {
	entries := map[string]string{}
	streams, _ := reply.(map[any]any)
	for _, list := range streams {
		for _, e := range list.([]any) {
			pair := e.([]any)
			if fields, ok := pair[1].([]any); ok {
				entries[pair[0].(string)] = fields[1].(string)
			}
		}
	}
	return entries
}
