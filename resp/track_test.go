package resp_test

import (
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/clients/tracking"
	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/resp"
)

const invalidK = ">2\r\n$10\r\ninvalidate\r\n*1\r\n$1\r\nk\r\n"

// tracking returns a RESP3 client with tracking enabled.
func (f *fixture) tracking(mode ...string) *client {
	f.t.Helper()
	c := f.subscribed() // to begin in a known state
	c.send("%s", command("SUNSUBSCRIBE", "c")+command(append([]string{"CLIENT", "TRACKING", "ON"}, mode...)...))
	c.expect(">3\r\n$12\r\nsunsubscribe\r\n$1\r\nc\r\n:0\r\n+OK\r\n")
	return c
}

// simulateRead does what the partition does when it runs a read request.
func (f *fixture) simulateRead(r *replication.Request) {
	f.t.Helper()
	reader, ok := r.Client.(tracking.Reader)
	if !ok || !r.Tracks {
		f.t.Fatalf("the request tracks: %v, for %v", r.Tracks, r.Client)
	}
	reader.DidRead()
	f.server.Tracked().Remember(reader.Tracker(), r.Args[1:])
}

// invalidate does what the partition does when a key changes.
func (f *fixture) invalidate(key string) {
	f.server.Tracked().Invalidate([]string{key}, nil)
	f.server.Flush()
}

// The key changes after a read has seen the state but before its reply is sent. In every mode, the invalidation must follow the reply.
func TestInvalidationBehindAReplyOnItsWay(t *testing.T) {
	onBoth(t, resp.Options{}, "", func(t *testing.T, f *fixture) {
		for _, mode := range [][]string{nil, {"BCAST"}} {
			c := f.tracking(mode...)
			f.router.set(func() { f.router.holding, f.router.held = true, nil })
			c.send("%s", command("set", "a")+command("get", "k")+command("set", "b"))
			f.router.await(func() bool { return len(f.router.held) == 3 })
			held := f.router.held
			f.simulateRead(held[1])
			f.invalidate("k")
			held[1].To.Fill(replication.Ran, []byte("$3\r\nold\r\n"))
			f.server.Flush()
			held[0].To.Fill(replication.Ran, []byte("+A\r\n"))
			f.server.Flush()
			c.expect("+A\r\n$3\r\nold\r\n" + invalidK)
			held[2].To.Fill(replication.Ran, []byte("+B\r\n"))
			f.server.Flush()
			c.expect("+B\r\n")
			f.router.set(func() { f.router.holding = false })
			c.Close()
		}
	})
}

// Invalidations of previously read keys are sent immediately, before the reply to the write that changed them.
func TestInvalidationBeforeTheOwnReply(t *testing.T) {
	onBoth(t, resp.Options{}, "", func(t *testing.T, f *fixture) {
		c := f.tracking()
		f.router.set(func() { f.router.holding = true })
		c.send("%s", command("get", "k")+command("set", "k"))
		f.router.await(func() bool { return len(f.router.held) == 2 })
		held := f.router.held
		f.simulateRead(held[0])
		held[0].To.Fill(replication.Ran, []byte("$3\r\nold\r\n"))
		f.invalidate("k")
		c.expect("$3\r\nold\r\n" + invalidK)
		held[1].To.Fill(replication.Ran, []byte("+OK\r\n"))
		f.server.Flush()
		c.expect("+OK\r\n")
	})
}

// A suppressed reply does not hold up the message that follows it.
func TestInvalidationBehindASilentReply(t *testing.T) {
	onBoth(t, resp.Options{}, "", func(t *testing.T, f *fixture) {
		c := f.tracking()
		f.router.set(func() { f.router.holding = true })
		c.send("%s", command("CLIENT", "REPLY", "OFF")+command("get", "k"))
		f.router.await(func() bool { return len(f.router.held) == 1 })
		f.simulateRead(f.router.held[0])
		f.invalidate("k")
		f.router.held[0].To.Fill(replication.Ran, []byte("$3\r\nold\r\n"))
		f.server.Flush()
		c.expect(invalidK)
	})
}

// A client that disconnects leaves nothing in the table, even with unfinished requests.
func TestTrackingEndsWithTheConnection(t *testing.T) {
	onBoth(t, resp.Options{}, "", func(t *testing.T, f *fixture) {
		c := f.tracking()
		f.router.set(func() { f.router.holding = true })
		c.send("%s", command("get", "k"))
		f.router.await(func() bool { return len(f.router.held) == 1 })
		c.reset()
		for end := time.After(patience); f.server.Tracked().Active(); {
			select {
			case <-end:
				t.Fatal("still tracked")
			case <-time.After(time.Millisecond):
			}
		}
		f.simulateRead(f.router.held[0])
		f.invalidate("k")
		if got := f.server.Tracked().Stats(); got != (stats.Tracking{}) {
			t.Errorf("census %+v", got)
		}
		f.router.held[0].To.Fill(replication.Ran, []byte("$3\r\nold\r\n"))
		f.server.Flush()
	})
}

// Requests that arrive after a pause has begun wait for its end.
func TestPauseHoldsRequestsBackInOrder(t *testing.T) {
	onBoth(t, resp.Options{}, "", func(t *testing.T, f *fixture) {
		c, other := f.dial(), f.dial()
		f.server.Pause(time.Now().Add(time.Hour), true)
		c.send("%s", command("PING")+command("publish", "1")+command("set", "2")+command("PING"))
		c.expect("+PONG\r\n")
		other.send("%s", command("get", "k"))
		other.expect("$3\r\n0:k\r\n")
		if ran := f.node.ran(); len(ran) != 0 {
			t.Errorf("ran %q", ran)
		}
		f.server.Pause(time.Now(), false) // the later end time and the stricter mode apply
		other.send("%s", command("PING")+command("quit"))
		if until, paused := f.server.Paused(); !paused || time.Until(until) < time.Minute {
			t.Errorf("paused %v until %v", paused, until)
		}
		f.server.Unpause()
		c.expect(":0\r\n+OK\r\n+PONG\r\n")
		other.expect("+PONG\r\n+OK\r\n")
		if n := f.server.Postponed(); n != 0 {
			t.Errorf("%d still postponed", n)
		}
	})
}
