package assembly

import (
	"context"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/resptest"
	"github.com/millrace-io/millrace/server/servertest"
	"github.com/millrace-io/millrace/storage/vfs"
)

// A log full of waits and deliveries is run again without any reply. A client that connects as soon
// as the node answers gets the reply to its own command, and nothing before it.
func TestReplayIsSilent(t *testing.T) {
	disk := newDisk()
	p := start(t, disk)
	reader, writer := dial(t, p), dial(t, p)
	writer.Must(t, "XGROUP CREATE s g 0 MKSTREAM")
	for range 20 {
		must.OK(t, reader.SendLines("XREADGROUP GROUP g c BLOCK 0 STREAMS s >"))
		p.blocked(t, 1)
		writer.Must(t, "XADD s * f v")
		if v, err := reader.Next(); err != nil || v == nil {
			t.Fatalf("delivery %v, %v", v, err)
		}
	}
	must.OK(t, reader.SendLines("XREADGROUP GROUP g c BLOCK 0 STREAMS s >"))
	p.blocked(t, 1)
	image := disk.KillProcess()

	early := make(chan *servertest.Client, 1)
	n, err := openFS(image, servertest.Config(), discard)
	must.OK(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() {
		done <- n.Run(ctx, func(addr string) {
			conn, err := net.Dial("tcp", addr)
			if err != nil {
				t.Error(err)
			}
			early <- servertest.NewClient(conn)
		})
	}()
	c := <-early
	if v := c.Do(t, "PING"); v != "PONG" {
		t.Errorf("the first bytes after a restart are %v", v)
	}
	if blocked := n.partitions.Stats.Blocked().Requests; blocked != 0 {
		t.Errorf("%d wait after a restart", blocked)
	}
	if v := c.Do(t, "XPENDING s g").([]any)[0]; v != int64(20) {
		t.Errorf("%v pending after a restart, want 20", v)
	}
	c.Close()
	cancel()
	if err := <-done; err != nil {
		t.Error(err)
	}
	if err := n.Close(); err != nil {
		t.Error(err)
	}
}

// The key expires by a log entry, without any client, and that ends the wait.
func TestExpiryEndsTheWait(t *testing.T) {
	t.Parallel()
	disk := newDisk()
	p := start(t, disk)
	reader, c := dial(t, p), dial(t, p)
	c.Must(t, "XGROUP CREATE s g 0 MKSTREAM")
	must.OK(t, reader.SendLines("XREADGROUP GROUP g c BLOCK 0 STREAMS s >"))
	p.blocked(t, 1)
	c.Must(t, "EXPIRE s 1")
	before := p.applied()
	v, err := reader.Next()
	if text, ok := v.(resptest.Error); err != nil || !ok || !strings.HasPrefix(string(text), "NOGROUP") {
		t.Errorf("the reader got %v, %v; want NOGROUP", v, err)
	}
	if after := p.applied(); after == before {
		t.Error("the key is gone without an entry in the log")
	}
	hash, _ := p.hash()
	sameAfterReplay(t, disk, hash)
}

// sameAfterReplay starts a node on a copy of the disk and compares the states. The node runs the
// whole log again, as no test that uses this takes snapshots.
func sameAfterReplay(t *testing.T, disk *vfs.Mem, hash uint64) {
	t.Helper()
	p := start(t, disk.KillProcess())
	if again, _ := p.hash(); again != hash {
		t.Errorf("hash %x after the log was run again, want %x", again, hash)
	}
	p.stop(t)
}

// A command that was sent is run, even if its client does not wait for the reply.
func TestXaddOfAClosedConnectionWakesTheReader(t *testing.T) {
	p := start(t, newDisk())
	reader, c := dial(t, p), dial(t, p)
	c.Must(t, "XGROUP CREATE s g 0 MKSTREAM")
	for range 10 {
		must.OK(t, reader.SendLines("XREADGROUP GROUP g c BLOCK 0 STREAMS s >"))
		p.blocked(t, 1)
		w := dial(t, p)
		must.OK(t, w.SendLines("XADD s * f v"))
		w.Close()
		if v, err := reader.Next(); err != nil || v == nil {
			t.Fatalf("the reader got %v, %v", v, err)
		}
	}
}

// A wait that ends by its time-out writes nothing to the log, and no other waiter is served in its
// place later.
func TestTimeoutIsNotLogged(t *testing.T) {
	p := start(t, newDisk())
	c := dial(t, p)
	c.Must(t, "XGROUP CREATE s g 0 MKSTREAM")
	c.Must(t, "XREADGROUP GROUP g c STREAMS s >")
	before := p.applied()
	began := time.Now()
	if v := c.Do(t, "XREADGROUP GROUP g c BLOCK 20 STREAMS s >"); v != nil {
		t.Errorf("an empty stream gave %v", v)
	}
	if took := time.Since(began); took < 20*time.Millisecond {
		t.Errorf("waited %v of 20 ms", took)
	}
	if n := p.applied() - before; n != 0 {
		t.Errorf("a wait that timed out took %d entries", n)
	}
	c.Must(t, "XADD s * f v")
	if v := c.Must(t, "XPENDING s g").([]any)[0]; v != int64(0) {
		t.Errorf("%v pending", v)
	}
}

// A reader was reserved for an XADD, and the XADD has failed. The reader goes back to its place,
// and gets the next entry.
func TestClaimedReaderGoesBack(t *testing.T) {
	p := start(t, newDisk())
	reader, c := dial(t, p), dial(t, p)
	c.Must(t, "XGROUP CREATE s g 0 MKSTREAM")
	c.Must(t, "XSETID s 5-0")
	must.OK(t, reader.SendLines("XREADGROUP GROUP g c BLOCK 0 STREAMS s >"))
	p.blocked(t, 1)
	if _, refused := c.Do(t, "XADD s 1-1 f v").(resptest.Error); !refused {
		t.Fatal("XADD of an ID below the last was taken")
	}
	p.blocked(t, 1)
	c.Must(t, "XADD s 6-0 f v")
	if v, err := reader.Next(); err != nil || v == nil {
		t.Errorf("the reader got %v, %v", v, err)
	}
}

// A command that brings what others wait for is in one log entry with those that it wakes, so they take one commit.
func TestWakingIsOneCommit(t *testing.T) {
	p := start(t, newDisk())
	reader, c := dial(t, p), dial(t, p)
	c.Must(t, "XGROUP CREATE s g 0 MKSTREAM")
	c.Must(t, "XGROUP CREATECONSUMER s g c")
	for _, row := range []struct{ waits, wakes string }{
		{"XREADGROUP GROUP g c BLOCK 0 STREAMS s >", "XADD s * f v"},
		{"BRPOP l k 0", "LPUSH k v"},
		{"BLMOVE l m LEFT LEFT 0", "EVAL redis.call('RPUSH',KEYS[2],'v') 2 k l"},
		{"BZPOPMAX y z 0", "ZADD z 1 m"},
		{"BZPOPMIN marker 0", "EVAL redis.call('RPUSH',KEYS[1],'job')redis.call('ZADD',KEYS[2],0,'0') 2 jobs marker"}, // as BullMQ adds a job
	} {
		for range 5 {
			sendAll(t, reader, row.waits)
			p.blocked(t, 1)
			before, syncs := p.applied(), p.disk.Log.Stats().Syncs
			c.Must(t, row.wakes)
			if v, err := reader.Next(); err != nil || v == nil {
				t.Fatalf("%s got %v, %v", row.waits, v, err)
			}
			if n := p.applied() - before; n != 1 {
				t.Errorf("%s and its delivery took %d entries of the log", row.wakes, n)
			}
			// The node may sync a mark for an idle log in between, but not every time.
			if n := p.disk.Log.Stats().Syncs - syncs; n > 2 {
				t.Errorf("%s and its delivery took %d syncs", row.wakes, n)
			}
		}
	}
}
