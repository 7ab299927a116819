package clients

import (
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/goredis"
)

// A node is killed while a client is blocked waiting to claim a pending entry. After the restart the entry is still pending. A newly
// blocked client receives it once it has been idle long enough, and the downtime counts as idle time.
func TestKillWhileAClientWaitsToClaim(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	p := node.NewServer(t, dir)
	c := goredis.Full(p.Client())
	w := worker{t: t, c: c}
	w.fill("jobs", 2)
	w.deliver("dead", 1)
	args := &redis.XReadGroupArgs{Group: "crew", Consumer: "ann", Streams: []string{"jobs", ">"}, Count: 1, Block: time.Minute, Claim: time.Hour}
	w.deliver("dead", 1)
	cut := make(chan error, 1)
	go func() {
		// This client does not reconnect after the kill.
		alone := goredis.Patient(&redis.Options{Addr: p.Addr, MaxRetries: -1})
		defer alone.Close()
		cut <- alone.XReadGroup(t.Context(), args).Err()
	}()
	p.AwaitBlocked(c, 1)
	n, err := c.XNack(t.Context(), &redis.XNackArgs{Stream: "jobs", Group: "crew", Mode: "FATAL", IDs: []string{"9-9"}}).Result()
	node.CheckResult(t, "XNACK of nothing", n, err, 0)
	p.Kill()
	if err := <-cut; err == nil {
		t.Error("the reader got something from a node that was killed")
	}

	p = node.NewServer(t, dir)
	c = goredis.Full(p.Client())
	w = worker{t: t, c: c}
	sum, err := c.XPending(t.Context(), "jobs", "crew").Result()
	node.CheckResult(t, "XPENDING", sum, err, &redis.XPending{Count: 2, Lower: "1-1", Higher: "1-2", Consumers: map[string]int64{"dead": 2}})
	args.Claim = 200 * time.Millisecond
	for i := 1; i <= 2; i++ {
		got, err := c.XReadGroup(t.Context(), args).Result()
		want := []redis.XStream{{Stream: "jobs", Messages: []redis.XMessage{again(i, args.Claim, 1)}}}
		node.CheckResult(t, "XREADGROUP CLAIM after the start", w.delivered(got, err, args.Claim), nil, want)
	}
	got, err := c.XReadGroup(t.Context(), args).Result()
	node.CheckResult(t, "XREADGROUP CLAIM of what was claimed", w.delivered(got, err, args.Claim), nil, []redis.XStream{{Stream: "jobs", Messages: []redis.XMessage{again(1, args.Claim, 2)}}})
	p.MustStop()
}
