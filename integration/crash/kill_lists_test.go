package crash

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/goredis"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// jobList is a list-based queue, with LPUSH producers and BRPOP workers. It records what they observe.
type jobList struct {
	mu     sync.Mutex
	sent   int
	pushed map[string]bool // acknowledged
	popped map[string]int
	cut    int // BRPOPs without a reply: each may have removed a job
}

func newJobList() *jobList { return &jobList{pushed: map[string]bool{}, popped: map[string]int{}} }

// ends reports whether err means that the connection is closed, as opposed to an error reply.
func ends(err error) bool {
	var reply redis.Error
	return err != nil && !errors.As(err, &reply)
}

// produce pushes jobs until ctx is done or the connection is closed.
func (l *jobList) produce(ctx context.Context, c goredis.Client) {
	for err := error(nil); ctx.Err() == nil && !ends(err); {
		l.mu.Lock()
		l.sent++
		job := fmt.Sprint("job", l.sent)
		l.mu.Unlock()
		err = c.LPush(context.Background(), "jobs", job).Err()
		l.mu.Lock()
		l.pushed[job] = err == nil
		l.mu.Unlock()
	}
}

// work pops jobs until the connection is closed, or until ctx is done and the list is empty.
func (l *jobList) work(ctx context.Context, c goredis.Client) {
	for err := error(nil); !ends(err); {
		var got []string
		got, err = c.BRPop(context.Background(), time.Second, "urgent", "jobs").Result()
		if errors.Is(err, redis.Nil) {
			if ctx.Err() != nil {
				return
			}
			continue
		}
		l.mu.Lock()
		if err != nil {
			l.cut++
		} else {
			l.popped[got[1]]++
		}
		l.mu.Unlock()
	}
}

// move is like work with BLMOVE. The jobs move to another list, so a lost reply does not lose a job.
func (l *jobList) move(ctx context.Context, c goredis.Client) {
	for err := error(nil); !ends(err) && (ctx.Err() == nil || err == nil); {
		err = c.BLMove(context.Background(), "jobs", "moved", "RIGHT", "LEFT", time.Second).Err()
	}
}

// until waits until more jobs are done.
func (l *jobList) until(t *testing.T, more int) {
	t.Helper()
	done := func() int {
		l.mu.Lock()
		defer l.mu.Unlock()
		return len(l.popped)
	}
	enough := done() + more
	waittest.Until(t, fmt.Sprint(enough, " jobs done"), func() bool { return done() >= enough })
}

// during runs fn while producers and workers are running.
func (l *jobList) during(t *testing.T, fn func(), clients ...func() goredis.Client) {
	var all sync.WaitGroup
	ctx, cancel := context.WithCancel(t.Context())
	for i := range 6 {
		producer, worker := clients[i%len(clients)](), clients[i%len(clients)]()
		all.Go(func() { l.produce(ctx, producer) })
		all.Go(func() { []func(context.Context, goredis.Client){l.work, l.move}[i/2%2](ctx, worker) })
	}
	defer all.Wait()
	defer cancel()
	fn()
}

// verify checks that no job was popped twice, and that every acknowledged job was popped, except for jobs lost together with a reply.
func (l *jobList) verify(t *testing.T, c goredis.Client) {
	t.Helper()
	moved, err := c.LRange(t.Context(), "moved", 0, -1).Result()
	if err != nil {
		t.Fatal(err)
	}
	for _, job := range moved {
		l.popped[job]++
	}
	lost := 0
	for job, acknowledged := range l.pushed {
		switch n := l.popped[job]; {
		case n > 1:
			t.Errorf("%s was popped %d times", job, n)
		case n == 0 && acknowledged:
			lost++
		}
	}
	t.Logf("%d jobs, %d lost with %d replies", len(l.pushed), lost, l.cut)
	if lost > l.cut {
		t.Errorf("%d jobs are lost, but only %d replies", lost, l.cut)
	}
}

// kill -9 loses no job from a list, except one per worker whose reply is lost, and resurrects none.
func TestKillKeepsJobsInLists(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further kill -9 test; see TestKillLosesNothingAcknowledged")
	t.Parallel()
	dir, l := t.TempDir(), newJobList()
	p := node.NewServer(t, dir)
	for range *node.Cycles {
		l.during(t, func() { l.until(t, 1000); p.Kill() }, p.Client)
		p = node.NewServer(t, dir)
	}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	l.work(ended, p.Client())
	l.verify(t, p.Client())
	p.MustStop()
}

// Clients of the other nodes keep using a list when its leader is killed.
func TestKilledLeaderKeepsJobsInLists(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further kill -9 test; see TestKillLosesNothingAcknowledged")
	t.Parallel()
	c, l := node.NewCluster(t), newJobList()
	leader := c.LeaderOf("jobs")
	a, b := c.Nodes[(leader+1)%3], c.Nodes[(leader+2)%3]
	l.during(t, func() {
		l.until(t, 500)
		c.Nodes[leader].Kill()
		l.until(t, 500)
	}, a.Client, b.Client)
	l.verify(t, a.Client())
	a.MustStop()
	b.MustStop()
}
