package migrate

import (
	"net"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/goredis"
	"github.com/millrace-io/millrace/internal/testing/redistest"
	"github.com/millrace-io/millrace/internal/testing/suite"
)

// The commands on the manual's libraries page migrate everything from a Redis, including TTLs and pending entries.
func TestJobsComeAlongFromRedis(t *testing.T) {
	t.Parallel()
	suite.Tool(t, "redis-cli")
	page, err := os.ReadFile("../../docs/moving/libraries.md")
	if err != nil {
		t.Fatal(err)
	}
	_, script, found := strings.Cut(string(page), "\n    redis-cli -p 6380 --scan")
	script, _, ends := strings.Cut(script, "\n\n")
	if !found || !ends {
		t.Fatal("the page does not show how to copy the keys")
	}
	old, p := redistest.Start(t), node.NewServer(t, t.TempDir())
	from, to := goredis.Patient(&redis.Options{Addr: old}), p.Client()
	node.MustDo(t, from, "RPUSH", "bull:mail:wait", 1, 2)
	node.MustDo(t, from, "HSET", "bull:mail:1", "name", "with a blank")
	node.MustDo(t, from, "SET", "a lock", "ann", "EX", 600)
	node.MustDo(t, from, "XADD", "jobs", "*", "task", "mail")
	node.MustDo(t, from, "XGROUP", "CREATE", "jobs", "crew", 0)
	node.MustDo(t, from, "XREADGROUP", "GROUP", "crew", "w1", "STREAMS", "jobs", ">")

	t.Cleanup(func() { _ = from.Close() })

	_, oldPort, _ := net.SplitHostPort(old)
	_, port, _ := net.SplitHostPort(p.Addr)
	script = strings.NewReplacer("-p 6380", "-p "+oldPort, "127.0.0.1 6379", "127.0.0.1 "+port).Replace("redis-cli -p 6380 --scan" + script)
	if out, err := exec.CommandContext(t.Context(), "bash", "-c", script).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	if keys := to.DBSize(t.Context()).Val(); keys != 4 {
		t.Errorf("%d keys came along, not 4", keys)
	}
	if left := to.TTL(t.Context(), "a lock").Val(); left <= 0 || left > 600*time.Second {
		t.Errorf("the lock ends in %v", left)
	}
	if pending := to.XPending(t.Context(), "jobs", "crew").Val(); pending == nil || pending.Consumers["w1"] != 1 {
		t.Errorf("the worker has %v", pending)
	}
}
