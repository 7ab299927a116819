//go:build gate

package clients

import (
	"context"
	"testing"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/goredis"
)

// These tests exercise lock and rate limiter libraries, using the programs in integration/clients/programs. A lock program acquires a lock, checks
// that a second client is refused, and extends and releases the lock. A rate limiter program counts and rejects calls. Each program
// exits with an error if a step fails. The Go libraries are tested in the module integration/programs.

func TestRedlock(t *testing.T)                   { playNodeLocks(t, "redlock.mjs", "redlock") }
func TestRedlock5(t *testing.T)                  { playNodeLocks(t, "redlock.mjs", "redlock5") }
func TestRateLimiterFlexible(t *testing.T)       { playNodeLocks(t, "rate-limiter-flexible.mjs") }
func TestRateLimitRedis(t *testing.T)            { playNodeLocks(t, "rate-limit-redis.mjs") }
func TestHocuspocusSharesADocument(t *testing.T) { playNodeLocks(t, "hocuspocus.mjs") }

func TestDjangoRedisLocks(t *testing.T) {
	node.Trial(t)
	needs(t, "python3-django-redis", "/usr/bin/python3", "-c", "import django_redis")
	external("programs", "/usr/bin/python3", "locks.py", "django-redis").playLocks(t)
}

func TestDogpileLocks(t *testing.T) {
	node.Trial(t)
	needs(t, "python3-dogpile.cache", "/usr/bin/python3", "-c", "import dogpile.cache, redis")
	external("programs", "/usr/bin/python3", "locks.py", "dogpile.cache").playLocks(t)
}

func playNodeLocks(t *testing.T, program ...string) {
	node.Trial(t)
	external(node.InstallPrograms(t, node.OtherPrograms), append([]string{"node"}, program...)...).playLocks(t)
}

// playLocks runs a program that prints CRASH while it holds its lock. At the end the program has released everything,
// so no key is left.
func (start program) playLocks(t *testing.T) {
	start.playCrash(t, func(s *clientRun) {
		if n := node.MustDo(s.t, s.c, "DBSIZE"); n != int64(1) {
			s.t.Errorf("%v keys while there is one lock or one count", n)
		}
	}, func(s *clientRun) {
		if keys := node.MustDo(s.t, s.c, "KEYS", "*"); len(keys.([]any)) > 0 {
			s.t.Errorf("left behind: %v", keys)
		}
	})
}

// playCrash runs a program against a standalone node, and against a follower in a cluster. When the program prints CRASH, the
// standalone node or the cluster's leader is killed and restarted. before and after check the server's state.
func (start program) playCrash(t *testing.T, before, after func(*clientRun)) {
	play := func(s *clientRun) {
		ctx, cancel := context.WithTimeout(s.t.Context(), playTime)
		defer cancel()
		s.d = start(ctx, s.t, s.p.Addr)
		s.expectLine("CRASH")
		before(s)
		s.kill("invoices")
		s.restart()
		s.answer("GO ON")
		s.end()
		after(s)
	}
	t.Run("one", func(t *testing.T) {
		s := &clientRun{t: t, dir: t.TempDir()}
		s.open()
		play(s)
	})
	t.Run("cluster", func(t *testing.T) {
		c := node.NewCluster(t)
		p := c.Nodes[c.Follower()].Server
		play(&clientRun{t: t, cluster: c, p: p, c: goredis.Full(p.Client())})
	})
}
