package integration

import (
	"fmt"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// speakRESP3 sends HELLO 3 and reads its reply.
func speakRESP3(c rawConn) rawConn {
	c.t.Helper()
	c.write(command("HELLO", "3") + command("ECHO", "behind hello"))
	for got := ""; !strings.HasSuffix(got, "$12\r\nbehind hello\r\n"); {
		b := make([]byte, 1)
		if _, err := c.Read(b); err != nil {
			c.t.Fatalf("HELLO: %v", err)
		}
		got += string(b)
	}
	return c
}

// invalidation returns the push that invalidates keys.
func invalidation(keys ...string) string {
	return fmt.Sprintf(">2\r\n$10\r\ninvalidate\r\n%s", reply(keys...))
}

// By the time a writer receives its reply, invalidations have been sent to the clients that read the key. They therefore precede the
// replies to those clients' later commands.
func TestInvalidationIsAheadOfTheWritersReply(t *testing.T) {
	t.Parallel()
	onBoth(t, nil, func(t *testing.T, p *process) {
		for _, mode := range []string{"", "BCAST"} {
			reader, writer := speakRESP3(dialRaw(t, p.Addr)), dialRaw(t, p.Addr)
			reader.write(command(strings.Fields("CLIENT TRACKING ON " + mode)...))
			reader.expectOne("+OK\r\n")
			for n := range 100 {
				reader.write(command("STRLEN", "k"))
				reader.expectOne(fmt.Sprintf(":%d\r\n", n))
				writer.write(command("APPEND", "k", "x"))
				writer.expectOne(fmt.Sprintf(":%d\r\n", n+1))
				reader.write(command("PING"))
				reader.expectOne(invalidation("k") + "+PONG\r\n")
			}
			writer.write(command("DEL", "k"))
			writer.expectOne(":1\r\n")
		}
	})
}

// In a pipeline, the invalidation of a key comes after the read that it invalidates, and before the
// reply of the write that caused it.
func TestOwnInvalidationsInAPipeline(t *testing.T) {
	t.Parallel()
	onBoth(t, nil, func(t *testing.T, p *process) {
		c := speakRESP3(dialRaw(t, p.Addr))
		c.write(command("CLIENT", "TRACKING", "ON"))
		c.expectOne("+OK\r\n")
		var pipeline, want strings.Builder
		pipeline.WriteString(command("GET", "k") + command("SET", "k", "0"))
		want.WriteString("_\r\n" + invalidation("k") + "+OK\r\n")
		for n := range 200 {
			pipeline.WriteString(command("GET", "k") + command("GET", "k") + command("SET", "other", "x") + command("SET", "k", fmt.Sprint(n%10)) +
				command("SET", "k", fmt.Sprint((n+1)%10)) + command("PING"))
			value := fmt.Sprintf("$1\r\n%d\r\n", n%10)
			want.WriteString(value + value + "+OK\r\n" + invalidation("k") + "+OK\r\n+OK\r\n+PONG\r\n")
		}
		c.write(pipeline.String())
		c.expectOne(want.String())
	})
}

// In RESP2 invalidations go to another connection that has subscribed to them.
func TestTrackingRedirect(t *testing.T) {
	t.Parallel()
	onBoth(t, nil, func(t *testing.T, p *process) {
		reader, target, writer, c := dialRaw(t, p.Addr), dialRaw(t, p.Addr), dialRaw(t, p.Addr), p.client()
		target.write(command("CLIENT", "SETNAME", "target"))
		target.expectOne("+OK\r\n")
		id := clientField(t, c, "target", "id")
		reader.write(command("CLIENT", "SETNAME", "reader") + command("CLIENT", "TRACKING", "ON", "REDIRECT", id) + command("CLIENT", "GETREDIR") + command("GET", "k"))
		reader.expectOne("+OK\r\n+OK\r\n:" + id + "\r\n$-1\r\n")
		is(t, "flags", clientField(t, c, "reader", "flags"), nil, "t")
		is(t, "redir", clientField(t, c, "reader", "redir"), nil, id)

		write := func(words ...string) {
			t.Helper()
			writer.write(command(words...))
			writer.expectOne("+OK\r\n")
		}
		write("SET", "k", "1") // no client is notified
		target.write(command("SUBSCRIBE", "__redis__:invalidate"))
		target.expectOne(reply("subscribe", "__redis__:invalidate", ":1"))
		reader.write(command("GET", "k"))
		reader.expectOne("$1\r\n1\r\n")
		write("SET", "k", "2")
		target.expectOne("*3\r\n$7\r\nmessage\r\n$20\r\n__redis__:invalidate\r\n*1\r\n$1\r\nk\r\n")
		write("FLUSHALL")
		target.expectOne("*3\r\n$7\r\nmessage\r\n$20\r\n__redis__:invalidate\r\n$-1\r\n")

		target.Close()
		waittest.Until(t, "the target is disconnected", func() bool { return !strings.Contains(c.ClientList(t.Context()).Val(), " name=target ") })
		speakRESP3(reader)
		reader.write(command("GET", "k"))
		reader.expectOne("_\r\n")
		write("SET", "k", "3")
		reader.expectOne(">2\r\n$21\r\ntracking-redir-broken\r\n:" + id + "\r\n")
		is(t, "flags", clientField(t, c, "reader", "flags"), nil, "tR")
		reader.write(command("CLIENT", "TRACKINGINFO"))
		reader.expectOne("%3\r\n$5\r\nflags\r\n~2\r\n$2\r\non\r\n$15\r\nbroken_redirect\r\n$8\r\nredirect\r\n:" + id + "\r\n$8\r\nprefixes\r\n*0\r\n")
	})
}

// A key that no client accesses is expired by a log entry, which invalidates it for the clients that read it.
func TestExpiryInvalidates(t *testing.T) {
	t.Parallel()
	onBoth(t, nil, func(t *testing.T, p *process) {
		reader, c := speakRESP3(dialRaw(t, p.Addr)), p.client()
		reader.write(command("CLIENT", "TRACKING", "ON") + command("SET", "k", "1", "PX", "500") + command("GET", "k"))
		reader.expectOne("+OK\r\n+OK\r\n$1\r\n1\r\n" + invalidation("k"))
		waittest.Until(t, "nothing is remembered", func() bool { return infoField(t, c, "stats", "tracking_total_keys") == "0" })
	})
}

// The tracking table is bounded, and evicting a key invalidates it. The table is empty after its clients have disconnected.
func TestTrackingTableIsBounded(t *testing.T) {
	t.Parallel()
	const maxKeys, keys = 50, 500
	onBoth(t, []string{"--tracking-table-max-keys", fmt.Sprint(maxKeys)}, func(t *testing.T, p *process) {
		reader, other, c := speakRESP3(dialRaw(t, p.Addr)), dialRaw(t, p.Addr), p.client()
		census := func() string {
			return infoField(t, c, "clients", "tracking_clients") + infoField(t, c, "stats", "tracking_total_keys") +
				" " + infoField(t, c, "stats", "tracking_total_items") + " " + infoField(t, c, "stats", "tracking_total_prefixes")
		}
		reader.write(command("CLIENT", "TRACKING", "ON"))
		reader.expectOne("+OK\r\n")
		pushes := 0
		for n := range keys {
			reader.write(command("GET", fmt.Sprint("k", n)) + command("PING"))
			for got := ""; !strings.HasSuffix(got, "+PONG\r\n"); {
				b := make([]byte, 1024)
				k, err := reader.Read(b)
				if err != nil {
					t.Fatal(err)
				}
				got += string(b[:k])
				pushes += strings.Count(string(b[:k]), "invalidate")
			}
		}
		is(t, "pushes", pushes, nil, keys-maxKeys)
		is(t, "census", census(), nil, fmt.Sprintf("1%d %d 0", maxKeys, maxKeys))
		mustDo(t, c, "CONFIG", "SET", "tracking-table-max-keys", "10")
		other.write(command("CLIENT", "TRACKING", "ON", "BCAST", "PREFIX", "a", "PREFIX", "b"))
		other.expectOne("+OK\r\n")
		is(t, "census", census(), nil, "210 10 2")
		reader.Close()
		other.Close()
		waittest.Until(t, "all is forgotten", func() bool { return census() == "00 0 0" })
	})
}

// A client that does not read its invalidations is disconnected, without affecting other clients.
func TestSlowTrackerIsCutOff(t *testing.T) {
	t.Parallel()
	onBoth(t, []string{"--client-output-buffer-limit", "normal 1mb 0 0"}, func(t *testing.T, p *process) {
		slow, c := speakRESP3(dialSmall(t, p.Addr)), p.client()
		slow.write(command("CLIENT", "TRACKING", "ON", "BCAST"))
		slow.expectOne("+OK\r\n")
		key := strings.Repeat("k", 32<<10)
		for infoField(t, c, "stats", "client_output_buffer_limit_disconnections") == "0" {
			for range 20 {
				mustDo(t, c, "SET", key, "v")
			}
		}
		waittest.Until(t, "it is forgotten", func() bool { return infoField(t, c, "clients", "tracking_clients") == "0" })
	})
}
