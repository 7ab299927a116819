package standalone

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/resptest"
	"github.com/millrace-io/millrace/resp/wire"
)

const loops = 4

// looped is a node with several event loops. It assigns its connections to them in turn.
type looped struct{ *node.Server }

func startLooped(t *testing.T) looped {
	t.Parallel()
	p := node.NewServer(t, t.TempDir(), "--event-loops", fmt.Sprint(loops), "--fsync", "no")
	t.Cleanup(p.MustStop)
	return looped{p}
}

// dialEach returns a connection in each loop.
func (p looped) dialEach() (conns []*node.FrameConn) {
	for range loops {
		c, err := node.DialFrames(p.Addr, wire.RESP3)
		must.OK(p.T, err)
		p.T.Cleanup(func() { c.Close() })
		conns = append(conns, c)
	}
	return conns
}

// ask and the functions below may be called from any goroutine. After an error, they return an empty frame.
func (p looped) ask(c *node.FrameConn, line string) *resptest.Frame {
	p.send(c, line)
	return p.next(c)
}

func (p looped) send(c *node.FrameConn, lines ...string) {
	if _, err := io.WriteString(c, strings.Join(lines, "\r\n")+"\r\n"); err != nil {
		p.T.Error(err)
	}
}

func (p looped) next(c *node.FrameConn) *resptest.Frame {
	f, err := c.Next()
	if err != nil || f.Kind == '-' {
		p.T.Errorf("got %v, %v", f, err)
		return &resptest.Frame{}
	}
	return f
}

// together runs a function for each connection, concurrently.
func together(conns []*node.FrameConn, f func(int, *node.FrameConn)) {
	var running sync.WaitGroup
	for i, c := range conns {
		running.Go(func() { f(i, c) })
	}
	running.Wait()
}

func TestSubscribersSeeOneOrderAcrossLoops(t *testing.T) {
	const rounds, depth = 40, 50
	p := startLooped(t)
	publishers := p.dialEach() // they are subscribers too
	subscribers := slices.Concat(publishers, p.dialEach(), p.dialEach())
	for _, c := range subscribers {
		p.ask(c, "SUBSCRIBE even")
		p.ask(c, "PSUBSCRIBE od?")
	}
	together(publishers, func(i int, c *node.FrameConn) {
		for round := range rounds {
			var lines []string
			for n := range depth {
				lines = append(lines, fmt.Sprintf("PUBLISH %s %d.%d.%d", []string{"even", "odd"}[n%2], i, round, n))
			}
			p.send(c, lines...)
			for range depth {
				p.next(c)
			}
		}
	})
	for i, c := range subscribers {
		p.ask(c, "PING")
		if len(c.Messages) != loops*rounds*depth {
			t.Fatalf("subscriber %d has %d messages", i, len(c.Messages))
		}
		for n, m := range c.Messages {
			if want := subscribers[0].Messages[n]; m.String() != want.String() {
				t.Fatalf("message %d of subscriber %d is %v, but that of subscriber 0 is %v", n, i, m, want)
			}
		}
	}
}

func TestNoCacheIsStaleAcrossLoops(t *testing.T) {
	const writes = 300
	p := startLooped(t)
	writer, readers := p.dialEach()[0], p.dialEach()
	var writing sync.WaitGroup
	defer writing.Wait()
	writing.Go(func() {
		for range writes {
			p.ask(writer, "INCR n")
		}
	})
	// A reader reads only after an invalidation, so it would wait forever with a stale value.
	together(readers, func(_ int, c *node.FrameConn) {
		p.ask(c, "CLIENT TRACKING ON")
		for !t.Failed() {
			value := p.ask(c, "GET n")
			if value.Text == fmt.Sprint(writes) {
				return
			}
			if push := p.next(c); value.Kind == '>' || push.Word(0) != "invalidate" {
				t.Errorf("got %v and %v, want a value and its invalidation", value, push)
			}
		}
	})
}

func TestBlockedClientsAreServedInOrderAcrossLoops(t *testing.T) {
	p := startLooped(t)
	admin, waiters := p.Client(), slices.Concat(p.dialEach(), p.dialEach())
	for i, c := range waiters {
		p.send(c, "BLPOP l 0")
		p.AwaitBlocked(admin, i+1)
	}
	node.MustDo(t, admin, "CLIENT", "UNBLOCK", waiters[len(waiters)-1].ID)
	node.MustDo(t, admin, "RPUSH", "l", 0, 1, 2, 3, 4, 5, 6)
	for i, want := range []string{"0", "1", "2", "3", "4", "5", "6", ""} {
		if got := p.next(waiters[i]).Word(1); got != want {
			t.Errorf("client %d got %q, want %q", i, got, want)
		}
	}

	const each = 200
	taken := make([][]string, len(waiters))
	together(waiters, func(i int, c *node.FrameConn) {
		for n := range each {
			if i < loops {
				p.ask(c, fmt.Sprintf("RPUSH l %d.%d", i, n))
			} else {
				taken[i] = append(taken[i], p.ask(c, "BLPOP l 0").Word(1))
			}
		}
	})
	if n := len(slices.Compact(slices.Sorted(slices.Values(slices.Concat(taken...))))); n != loops*each {
		t.Errorf("%d different elements were taken, want %d", n, loops*each)
	}
}

func TestKilledClientsEndAcrossLoops(t *testing.T) {
	p := startLooped(t)
	admin := p.Client()
	killers, blocked, subscribed := p.dialEach(), p.dialEach(), p.dialEach()
	for i := range loops {
		p.send(blocked[i], "BLPOP l 0", "SET after 1")
		p.ask(subscribed[i], "SUBSCRIBE c")
	}
	p.AwaitBlocked(admin, loops)
	together(killers, func(i int, c *node.FrameConn) {
		for _, victim := range []*node.FrameConn{blocked[(i+1)%loops], subscribed[(i+2)%loops]} {
			p.ask(c, "CLIENT KILL ID "+victim.ID)
			if f, err := victim.Next(); err == nil {
				t.Errorf("a killed client got %v", f)
			}
		}
	})
	p.AwaitBlocked(admin, 0)
	var got []string
	for _, line := range []string{"RPUSH l a", "LLEN l", "PUBLISH c m", "EXISTS after"} {
		got = append(got, p.ask(killers[0], line).Text)
	}
	if !slices.Equal(got, []string{"1", "1", "0", "0"}) {
		t.Errorf("RPUSH, LLEN, PUBLISH and EXISTS return %v", got)
	}
}

func TestPauseStopsWritesAcrossLoops(t *testing.T) {
	const writes, depth = 1000, 10
	p := startLooped(t)
	admins, writers := p.dialEach(), p.dialEach()
	var writing sync.WaitGroup
	defer writing.Wait()
	writing.Go(func() {
		together(writers, func(_ int, c *node.FrameConn) {
			for range writes / depth {
				p.send(c, slices.Repeat([]string{"INCR n"}, depth)...)
				for range depth {
					p.next(c)
				}
			}
		})
	})
	for round, done := 0, false; !done && !t.Failed(); round++ {
		admin := admins[round%loops]
		p.ask(admin, "CLIENT PAUSE 600000 WRITE")
		paused := p.ask(admin, "GET n").Text
		for _, c := range admins {
			if later := p.ask(c, "GET n").Text; later != paused {
				t.Errorf("the counter rose from %s to %s during a pause", paused, later)
			}
		}
		p.ask(admins[(round+1)%loops], "CLIENT UNPAUSE")
		done = paused == fmt.Sprint(loops*writes)
	}
}
