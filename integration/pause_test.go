package integration

import (
	"fmt"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// CLIENT PAUSE WRITE delays commands that modify keys or publish messages, anywhere in a pipeline. When the pause ends they all run,
// in order per client.
func TestPauseWriteHoldsChangesBack(t *testing.T) {
	t.Parallel()
	onBoth(t, nil, func(t *testing.T, p *process) {
		c := p.client()
		mustDo(t, c, "SET", "k", "0")
		reader := dialRaw(t, p.Addr)
		reader.write(command("XREAD", "BLOCK", "0", "STREAMS", "s", "0"))
		p.blocked(c, 1)
		mustDo(t, c, "CLIENT", "PAUSE", "600000", "WRITE")
		mustDo(t, c, "CLIENT", "PAUSE", "1", "WRITE") // the later end time applies
		writers := []struct{ send, early, late string }{
			{command("PING") + command("SET", "k", "1") + command("GET", "k"), "+PONG\r\n", "+OK\r\n$1\r\n1\r\n"},
			{command("GET", "k") + command("PUBLISH", "c", "m") + command("PING"), "$1\r\n0\r\n", ":0\r\n+PONG\r\n"},
			{command("SPUBLISH", "c", "m"), "", ":0\r\n"},
			{command("XADD", "s", "1-1", "a", "b"), "", "$3\r\n1-1\r\n"},
			{command("MULTI") + command("GET", "k") + command("SET", "l", "1"), "+OK\r\n+QUEUED\r\n", "+QUEUED\r\n"},
			{command("FOO") + command("SET") + command("DEL", "none"),
				"-ERR unknown command 'FOO', with args beginning with: \r\n-ERR wrong number of arguments for 'set' command\r\n", ":0\r\n"},
		}
		var conns []rawConn
		for _, w := range writers {
			conn := dialRaw(t, p.Addr)
			conn.write(w.send)
			conn.expectOne(w.early)
			conns = append(conns, conn)
		}
		p.blocked(c, 1+len(writers))
		is(t, "GET while writes are held back", mustDo(t, c, "GET", "k"), nil, any("0"))
		mustDo(t, c, "CLIENT", "UNPAUSE")
		for i, w := range writers {
			conns[i].expectOne(w.late)
		}
		reader.expectOne("*1\r\n*2\r\n$1\r\ns\r\n*1\r\n*2\r\n$3\r\n1-1\r\n*2\r\n$1\r\na\r\n$1\r\nb\r\n")
		p.blocked(c, 0)
	})
}

// An EXEC counts as a write if one of its commands is a write, even if that command was queued before the pause.
func TestPauseWriteHoldsTransactionsBack(t *testing.T) {
	t.Parallel()
	onBoth(t, nil, func(t *testing.T, p *process) {
		c, writer, observer := p.client(), dialRaw(t, p.Addr), dialRaw(t, p.Addr)
		writer.write(command("MULTI") + command("SET", "k", "1"))
		writer.expectOne("+OK\r\n+QUEUED\r\n")
		observer.write(command("MULTI") + command("GET", "k"))
		observer.expectOne("+OK\r\n+QUEUED\r\n")
		mustDo(t, c, "CLIENT", "PAUSE", "600000", "WRITE")
		writer.write(command("EXEC"))
		p.blocked(c, 1)
		observer.write(command("EXEC"))
		observer.expectOne("*1\r\n$-1\r\n")
		mustDo(t, c, "CLIENT", "UNPAUSE")
		writer.expectOne("*1\r\n+OK\r\n")
	})
}

// Without a mode, all commands are paused, even CLIENT UNPAUSE. Only the timeout ends the pause.
func TestPauseAllEndsByTime(t *testing.T) {
	t.Parallel()
	const pause = 400 * time.Millisecond
	onBoth(t, nil, func(t *testing.T, p *process) {
		c, quits := dialRaw(t, p.Addr), dialRaw(t, p.Addr)
		others := []rawConn{dialRaw(t, p.Addr), dialRaw(t, p.Addr)}
		began := time.Now()
		c.write(command("CLIENT", "PAUSE", fmt.Sprint(pause.Milliseconds())))
		c.expectOne("+OK\r\n")
		others[0].write(command("PING") + command("CLIENT", "UNPAUSE") + command("PING"))
		others[1].write(command("FOO") + command("CLIENT", "UNPAUSE"))
		quits.write(command("QUIT", "x"))
		quits.expect("+OK\r\n", true, false)
		others[1].expectOne("-ERR unknown command 'FOO', with args beginning with: \r\n")
		others[0].expectOne("+PONG\r\n+OK\r\n+PONG\r\n")
		others[1].expectOne("+OK\r\n")
		if took := time.Since(began); took < pause {
			t.Errorf("continued after %s of %s", took, pause)
		}
	})
}

// While writes are paused no key is deleted, but expired keys are hidden.
func TestPauseStopsExpiry(t *testing.T) {
	t.Parallel()
	onBoth(t, nil, func(t *testing.T, p *process) {
		c := p.client()
		mustDo(t, c, "CLIENT", "PAUSE", "600000", "WRITE")
		for lives := 100; c.Exists(t.Context(), "k").Val() == 0; lives *= 2 { // double the TTL until the key outlives the start of the pause
			mustDo(t, c, "CLIENT", "UNPAUSE")
			mustDo(t, c, "SET", "k", "1", "PX", fmt.Sprint(lives))
			mustDo(t, c, "CLIENT", "PAUSE", "600000", "WRITE")
		}
		waittest.Until(t, "the key does not show", func() bool { return c.Exists(t.Context(), "k").Val() == 0 })
		for range 10 {
			is(t, "GET", c.Get(t.Context(), "k").Err(), nil, error(redis.Nil))
			is(t, "DBSIZE", c.DBSize(t.Context()).Val(), nil, int64(1))
		}
		mustDo(t, c, "CLIENT", "UNPAUSE")
		waittest.Until(t, "the key is gone", func() bool { return c.DBSize(t.Context()).Val() == 0 })
	})
}

// A paused client may try to send any amount of data, because the server does not read it.
func TestPausedClientIsNotRead(t *testing.T) {
	t.Parallel()
	onBoth(t, nil, func(t *testing.T, p *process) {
		c, writer := p.client(), dialRaw(t, p.Addr)
		mustDo(t, c, "CLIENT", "PAUSE", "600000", "WRITE")
		line := command("SET", "k", string(make([]byte, 64<<10)))
		const limit = 1000 // 64 MB
		sent := writeUntilHeld(t, writer, line, limit, 2*time.Second)
		if sent == limit {
			t.Error("the server has read all of it")
		}
		mustDo(t, c, "CLIENT", "UNPAUSE")
	})
}

// If a paused client is killed, its commands are dropped.
func TestPausedClientIsKilled(t *testing.T) {
	t.Parallel()
	onBoth(t, nil, func(t *testing.T, p *process) {
		c, writer := p.client(), dialRaw(t, p.Addr)
		mustDo(t, c, "CLIENT", "PAUSE", "600000", "WRITE")
		writer.write(command("CLIENT", "SETNAME", "w") + command("SET", "k", "1"))
		writer.expectOne("+OK\r\n")
		p.blocked(c, 1)
		id := clientField(t, c, "w", "id")
		is(t, "flags", clientField(t, c, "w", "flags"), nil, "b")
		is(t, "cmd", clientField(t, c, "w", "cmd"), nil, "set")
		mustDo(t, c, "CLIENT", "KILL", "ID", id)
		p.blocked(c, 0)
		mustDo(t, c, "CLIENT", "UNPAUSE")
		is(t, "GET", c.Get(t.Context(), "k").Err(), nil, error(redis.Nil))
	})
}

// If a paused client disconnects, its commands are dropped. Otherwise they would run after the client has abandoned them.
func TestPausedClientHangsUp(t *testing.T) {
	t.Parallel()
	onBoth(t, nil, func(t *testing.T, p *process) {
		c, writer, both := p.client(), dialRaw(t, p.Addr), dialRaw(t, p.Addr)
		mustDo(t, c, "CLIENT", "PAUSE", "600000", "WRITE")
		writer.write(command("PING") + command("SET", "k", "1") + command("SET", "l", "1"))
		writer.expectOne("+PONG\r\n")
		p.blocked(c, 1)
		if err := writer.Close(); err != nil {
			t.Fatal(err)
		}
		both.write(command("SET", "m", "1"))
		if err := both.Close(); err != nil {
			t.Fatal(err)
		}
		waittest.Until(t, "both are gone", func() bool {
			info := allInfo(t, c)
			return info["blocked_clients"] == "0" && info["connected_clients"] == "1"
		})
		mustDo(t, c, "CLIENT", "UNPAUSE")
		is(t, "EXISTS", mustDo(t, c, "EXISTS", "k", "l", "m"), nil, any(int64(0)))
	})
}
