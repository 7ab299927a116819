package standalone

import (
	"fmt"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// CLIENT PAUSE WRITE delays commands that modify keys or publish messages, anywhere in a pipeline. When the pause ends they all run,
// in order per client.
func TestPauseWriteHoldsChangesBack(t *testing.T) {
	t.Parallel()
	node.OnEachListener(t, nil, func(t *testing.T, p *node.Server) {
		c := p.Client()
		node.MustDo(t, c, "SET", "k", "0")
		reader := node.DialRaw(t, p.Addr)
		reader.Send(node.Encode("XREAD", "BLOCK", "0", "STREAMS", "s", "0"))
		p.AwaitBlocked(c, 1)
		node.MustDo(t, c, "CLIENT", "PAUSE", "600000", "WRITE")
		node.MustDo(t, c, "CLIENT", "PAUSE", "1", "WRITE") // the later end time applies
		writers := []struct{ send, early, late string }{
			{node.Encode("PING") + node.Encode("SET", "k", "1") + node.Encode("GET", "k"), "+PONG\r\n", "+OK\r\n$1\r\n1\r\n"},
			{node.Encode("GET", "k") + node.Encode("PUBLISH", "c", "m") + node.Encode("PING"), "$1\r\n0\r\n", ":0\r\n+PONG\r\n"},
			{node.Encode("SPUBLISH", "c", "m"), "", ":0\r\n"},
			{node.Encode("XADD", "s", "1-1", "a", "b"), "", "$3\r\n1-1\r\n"},
			{node.Encode("MULTI") + node.Encode("GET", "k") + node.Encode("SET", "l", "1"), "+OK\r\n+QUEUED\r\n", "+QUEUED\r\n"},
			{node.Encode("FOO") + node.Encode("SET") + node.Encode("DEL", "none"),
				"-ERR unknown command 'FOO', with args beginning with: \r\n-ERR wrong number of arguments for 'set' command\r\n", ":0\r\n"},
		}
		var conns []node.RawConn
		for _, w := range writers {
			conn := node.DialRaw(t, p.Addr)
			conn.Send(w.send)
			conn.ExpectOne(w.early)
			conns = append(conns, conn)
		}
		p.AwaitBlocked(c, 1+len(writers))
		node.CheckResult(t, "GET while writes are held back", node.MustDo(t, c, "GET", "k"), nil, any("0"))
		node.MustDo(t, c, "CLIENT", "UNPAUSE")
		for i, w := range writers {
			conns[i].ExpectOne(w.late)
		}
		reader.ExpectOne("*1\r\n*2\r\n$1\r\ns\r\n*1\r\n*2\r\n$3\r\n1-1\r\n*2\r\n$1\r\na\r\n$1\r\nb\r\n")
		p.AwaitBlocked(c, 0)
	})
}

// An EXEC counts as a write if one of its commands is a write, even if that command was queued before the pause.
func TestPauseWriteHoldsTransactionsBack(t *testing.T) {
	t.Parallel()
	node.OnEachListener(t, nil, func(t *testing.T, p *node.Server) {
		c, writer, observer := p.Client(), node.DialRaw(t, p.Addr), node.DialRaw(t, p.Addr)
		writer.Send(node.Encode("MULTI") + node.Encode("SET", "k", "1"))
		writer.ExpectOne("+OK\r\n+QUEUED\r\n")
		observer.Send(node.Encode("MULTI") + node.Encode("GET", "k"))
		observer.ExpectOne("+OK\r\n+QUEUED\r\n")
		node.MustDo(t, c, "CLIENT", "PAUSE", "600000", "WRITE")
		writer.Send(node.Encode("EXEC"))
		p.AwaitBlocked(c, 1)
		observer.Send(node.Encode("EXEC"))
		observer.ExpectOne("*1\r\n$-1\r\n")
		node.MustDo(t, c, "CLIENT", "UNPAUSE")
		writer.ExpectOne("*1\r\n+OK\r\n")
	})
}

// Without a mode, all commands are paused, even CLIENT UNPAUSE. Only the timeout ends the pause.
func TestPauseAllEndsByTime(t *testing.T) {
	t.Parallel()
	const pause = 400 * time.Millisecond
	node.OnEachListener(t, nil, func(t *testing.T, p *node.Server) {
		c, quits := node.DialRaw(t, p.Addr), node.DialRaw(t, p.Addr)
		others := []node.RawConn{node.DialRaw(t, p.Addr), node.DialRaw(t, p.Addr)}
		began := time.Now()
		c.Send(node.Encode("CLIENT", "PAUSE", fmt.Sprint(pause.Milliseconds())))
		c.ExpectOne("+OK\r\n")
		others[0].Send(node.Encode("PING") + node.Encode("CLIENT", "UNPAUSE") + node.Encode("PING"))
		others[1].Send(node.Encode("FOO") + node.Encode("CLIENT", "UNPAUSE"))
		quits.Send(node.Encode("QUIT", "x"))
		quits.Expect("+OK\r\n", true, false)
		others[1].ExpectOne("-ERR unknown command 'FOO', with args beginning with: \r\n")
		others[0].ExpectOne("+PONG\r\n+OK\r\n+PONG\r\n")
		others[1].ExpectOne("+OK\r\n")
		if took := time.Since(began); took < pause {
			t.Errorf("continued after %s of %s", took, pause)
		}
	})
}

// While writes are paused no key is deleted, but expired keys are hidden.
func TestPauseStopsExpiry(t *testing.T) {
	t.Parallel()
	node.OnEachListener(t, nil, func(t *testing.T, p *node.Server) {
		c := p.Client()
		node.MustDo(t, c, "CLIENT", "PAUSE", "600000", "WRITE")
		for lives := 100; c.Exists(t.Context(), "k").Val() == 0; lives *= 2 { // double the TTL until the key outlives the start of the pause
			node.MustDo(t, c, "CLIENT", "UNPAUSE")
			node.MustDo(t, c, "SET", "k", "1", "PX", fmt.Sprint(lives))
			node.MustDo(t, c, "CLIENT", "PAUSE", "600000", "WRITE")
		}
		waittest.Until(t, "the key does not show", func() bool { return c.Exists(t.Context(), "k").Val() == 0 })
		for range 10 {
			node.CheckResult(t, "GET", c.Get(t.Context(), "k").Err(), nil, error(redis.Nil))
			node.CheckResult(t, "DBSIZE", c.DBSize(t.Context()).Val(), nil, int64(1))
		}
		node.MustDo(t, c, "CLIENT", "UNPAUSE")
		waittest.Until(t, "the key is gone", func() bool { return c.DBSize(t.Context()).Val() == 0 })
	})
}

// A paused client may try to send any amount of data, because the server does not read it.
func TestPausedClientIsNotRead(t *testing.T) {
	t.Parallel()
	node.OnEachListener(t, nil, func(t *testing.T, p *node.Server) {
		c, writer := p.Client(), node.DialRaw(t, p.Addr)
		node.MustDo(t, c, "CLIENT", "PAUSE", "600000", "WRITE")
		line := node.Encode("SET", "k", string(make([]byte, 64<<10)))
		const limit = 1000 // 64 MB
		sent := writeUntilHeld(t, writer, line, limit, 2*time.Second)
		if sent == limit {
			t.Error("the server has read all of it")
		}
		node.MustDo(t, c, "CLIENT", "UNPAUSE")
	})
}

// If a paused client is killed, its commands are dropped.
func TestPausedClientIsKilled(t *testing.T) {
	t.Parallel()
	node.OnEachListener(t, nil, func(t *testing.T, p *node.Server) {
		c, writer := p.Client(), node.DialRaw(t, p.Addr)
		node.MustDo(t, c, "CLIENT", "PAUSE", "600000", "WRITE")
		writer.Send(node.Encode("CLIENT", "SETNAME", "w") + node.Encode("SET", "k", "1"))
		writer.ExpectOne("+OK\r\n")
		p.AwaitBlocked(c, 1)
		id := node.ClientField(t, c, "w", "id")
		node.CheckResult(t, "flags", node.ClientField(t, c, "w", "flags"), nil, "b")
		node.CheckResult(t, "cmd", node.ClientField(t, c, "w", "cmd"), nil, "set")
		node.MustDo(t, c, "CLIENT", "KILL", "ID", id)
		p.AwaitBlocked(c, 0)
		node.MustDo(t, c, "CLIENT", "UNPAUSE")
		node.CheckResult(t, "GET", c.Get(t.Context(), "k").Err(), nil, error(redis.Nil))
	})
}

// If a paused client disconnects, its commands are dropped. Otherwise they would run after the client has abandoned them.
func TestPausedClientHangsUp(t *testing.T) {
	t.Parallel()
	node.OnEachListener(t, nil, func(t *testing.T, p *node.Server) {
		c, writer, both := p.Client(), node.DialRaw(t, p.Addr), node.DialRaw(t, p.Addr)
		node.MustDo(t, c, "CLIENT", "PAUSE", "600000", "WRITE")
		writer.Send(node.Encode("PING") + node.Encode("SET", "k", "1") + node.Encode("SET", "l", "1"))
		writer.ExpectOne("+PONG\r\n")
		p.AwaitBlocked(c, 1)
		if err := writer.Close(); err != nil {
			t.Fatal(err)
		}
		both.Send(node.Encode("SET", "m", "1"))
		if err := both.Close(); err != nil {
			t.Fatal(err)
		}
		waittest.Until(t, "both are gone", func() bool {
			info := allInfo(t, c)
			return info["blocked_clients"] == "0" && info["connected_clients"] == "1"
		})
		node.MustDo(t, c, "CLIENT", "UNPAUSE")
		node.CheckResult(t, "EXISTS", node.MustDo(t, c, "EXISTS", "k", "l", "m"), nil, any(int64(0)))
	})
}
