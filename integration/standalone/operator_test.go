package standalone

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/goredis"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// Tests the commands that operators and tools use, with go-redis.
func TestGoRedisOperator(t *testing.T) {
	t.Parallel()
	node.OnEachListener(t, nil, func(t *testing.T, p *node.Server) {
		c := goredis.Patient(&redis.Options{Addr: p.Addr})
		defer c.Close()
		ctx := t.Context()
		started, err := c.LastSave(ctx).Result()
		if now := time.Now().Unix(); err != nil || started > now || started < now-60 {
			t.Errorf("LASTSAVE: %d, %v", started, err)
		}
		node.MustDo(t, c, "SET", "k", "v")
		saved, err := c.Save(ctx).Result()
		node.CheckResult(t, "SAVE", saved, err, "OK")
		if n := node.InfoField(t, c, "persistence", "rdb_saves"); n != "1" {
			t.Errorf("snapshots: %s", n)
		}
		// The first snapshot may still be running when the second command arrives.
		text, err := c.BgSave(ctx).Result()
		node.CheckResult(t, "BGSAVE", text, err, "Background saving started")
		waittest.Until(t, "the second snapshot", func() bool { return node.InfoField(t, c, "persistence", "rdb_saves") == "2" })
		text, err = c.BgRewriteAOF(ctx).Result()
		node.CheckResult(t, "BGREWRITEAOF", text, err, "Background append only file rewriting started")
		waittest.Until(t, "the third snapshot", func() bool { return node.InfoField(t, c, "persistence", "rdb_saves") == "3" })

		n, err := c.Wait(ctx, 0, time.Second).Result()
		node.CheckResult(t, "WAIT", n, err, 0)
		who, err := c.Do(ctx, "ACL", "WHOAMI").Result()
		node.CheckResult(t, "ACL WHOAMI", who, err, any("default"))
		if err := c.ClusterInfo(ctx).Err(); err == nil || err.Error() != "ERR This instance has cluster support disabled" {
			t.Errorf("CLUSTER INFO: %v", err)
		}
		if stats, err := c.Do(ctx, "MEMORY", "STATS").Result(); err != nil || stats.(map[any]any)["keys.count"] != int64(1) {
			t.Errorf("MEMORY STATS: %v, %v", stats, err)
		}
	})
}

func TestWaitAOFForcesSync(t *testing.T) {
	t.Parallel()
	for _, fsync := range []string{"everysec", "no"} {
		t.Run(fsync, func(t *testing.T) {
			p := node.NewServer(t, t.TempDir(), "--fsync", fsync)
			defer p.MustStop()
			c := p.Client()
			before := node.InfoField(t, c, "persistence", "log_syncs")
			node.MustDo(t, c, "SET", "k", "v")
			got, err := c.Do(t.Context(), "WAITAOF", 1, 0, 0).Result()
			node.CheckResult(t, "WAITAOF", got, err, any([]any{int64(1), int64(0)}))
			if after := node.InfoField(t, c, "persistence", "log_syncs"); after == before {
				t.Errorf("%s syncs before and after", after)
			}
		})
	}
}

// CLIENT KILL closes other clients immediately, and the calling client after the reply.
func TestClientKill(t *testing.T) {
	t.Parallel()
	node.OnEachListener(t, nil, func(t *testing.T, p *node.Server) {
		killer, victim := node.DialRaw(t, p.Addr), node.DialRaw(t, p.Addr)
		for _, c := range []node.RawConn{killer, victim} {
			c.Send("PING\r\n")
			c.Expect("+PONG\r\n", false, false)
		}
		killer.Send("CLIENT KILL ADDR " + victim.LocalAddr().String() + "\r\n")
		killer.Expect(":1\r\n", false, false)
		victim.Expect("", true, true)

		blocked := node.DialRaw(t, p.Addr)
		blocked.Send("XREAD BLOCK 0 STREAMS none 0\r\n")
		p.AwaitBlocked(p.Client(), 1)
		killer.Send("CLIENT KILL " + blocked.LocalAddr().String() + "\r\n")
		killer.Expect("+OK\r\n", false, false)
		blocked.Expect("", true, true)

		killer.Send("CLIENT KILL ADDR " + killer.LocalAddr().String() + "\r\nPING\r\n")
		killer.Expect(":0\r\n+PONG\r\n", false, false)
		killer.Send("CLIENT KILL ADDR " + killer.LocalAddr().String() + " SKIPME no\r\nPING\r\n")
		killer.Expect(":1\r\n", true, false)
	})
}

func TestSlowLog(t *testing.T) {
	t.Parallel()
	node.OnEachListener(t, []string{"--slowlog-log-slower-than", "0", "--slowlog-max-len", "3"}, func(t *testing.T, p *node.Server) {
		c := goredis.Patient(&redis.Options{Addr: p.Addr, ClientName: "slow", PoolSize: 1})
		defer c.Close()
		ctx := context.Background()
		node.MustDo(t, c, "SET", "a", strings.Repeat("x", 130))
		node.MustDo(t, c, "GET", "a")
		many := []any{"DEL"}
		for n := range 40 {
			many = append(many, fmt.Sprint("k", n))
		}
		node.MustDo(t, c, many...)
		list, err := c.SlowLogGet(ctx, -1).Result()
		if err != nil || len(list) != 3 {
			t.Fatalf("SLOWLOG GET: %v, %v", list, err)
		}
		if got := list[2].Args; got[0] != "SET" || got[2] != strings.Repeat("x", 128)+"... (2 more bytes)" {
			t.Errorf("a long argument: %q", got)
		}
		if got := list[0].Args; len(got) != 32 || got[31] != "... (10 more arguments)" {
			t.Errorf("many arguments: %q", got)
		}
		if e := list[1]; e.Args[0] != "GET" || e.ClientName != "slow" || e.ClientAddr == "" || e.ID+1 != list[0].ID {
			t.Errorf("an entry: %+v", e)
		}
		node.MustDo(t, c, "SET", "a", "b")
		node.CheckResult(t, "SLOWLOG LEN", c.Do(ctx, "SLOWLOG", "LEN").Val(), nil, any(int64(3)))
		node.MustDo(t, c, "CONFIG", "SET", "slowlog-log-slower-than", "-1", "slowlog-max-len", "1")
		node.MustDo(t, c, "SET", "a", "b")
		node.CheckResult(t, "SLOWLOG LEN of fewer", c.Do(ctx, "SLOWLOG", "LEN").Val(), nil, any(int64(1)))
		node.MustDo(t, c, "SLOWLOG", "RESET")
		node.CheckResult(t, "SLOWLOG LEN of none", c.Do(ctx, "SLOWLOG", "LEN").Val(), nil, any(int64(0)))
	})
}

// SHUTDOWN stops the node as a signal does: the exit code is 0, and all acknowledged writes are preserved.
func TestShutdown(t *testing.T) {
	t.Parallel()
	for _, words := range []string{"", " NOSAVE", " SAVE", " NOW FORCE"} {
		t.Run(words, func(t *testing.T) {
			dir := t.TempDir()
			p := node.NewServer(t, dir)
			c := node.DialRaw(t, p.Addr)
			c.Send("SET k v\r\nSHUTDOWN" + words + "\r\nPING\r\n")
			c.Expect("+OK\r\n", true, true)
			p.MustExit()
			p = node.NewServer(t, dir)
			defer p.MustStop()
			node.CheckResult(t, "GET", p.Client().Get(t.Context(), "k").Val(), nil, "v")
		})
	}
}

// As in Redis, BGSAVE in a transaction replies that the save is scheduled, and the save starts after EXEC.
func TestBgsaveInTransaction(t *testing.T) {
	t.Parallel()
	node.OnEachListener(t, nil, func(t *testing.T, p *node.Server) {
		c := node.DialRaw(t, p.Addr)
		c.Send(node.Encode("MULTI") + node.Encode("BGSAVE") + node.Encode("EXEC"))
		c.ExpectOne("+OK\r\n+QUEUED\r\n*1\r\n+Background saving scheduled\r\n")
	})
}
