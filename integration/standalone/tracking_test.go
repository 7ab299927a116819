package standalone

import (
	"fmt"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// speakRESP3 sends HELLO 3 and reads its reply.
func speakRESP3(c node.RawConn) node.RawConn {
	c.T.Helper()
	c.Send(node.Encode("HELLO", "3") + node.Encode("ECHO", "behind hello"))
	for got := ""; !strings.HasSuffix(got, "$12\r\nbehind hello\r\n"); {
		b := make([]byte, 1)
		if _, err := c.Read(b); err != nil {
			c.T.Fatalf("HELLO: %v", err)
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
	node.OnEachListener(t, nil, func(t *testing.T, p *node.Server) {
		for _, mode := range []string{"", "BCAST"} {
			reader, writer := speakRESP3(node.DialRaw(t, p.Addr)), node.DialRaw(t, p.Addr)
			reader.Send(node.Encode(strings.Fields("CLIENT TRACKING ON " + mode)...))
			reader.ExpectOne("+OK\r\n")
			for n := range 100 {
				reader.Send(node.Encode("STRLEN", "k"))
				reader.ExpectOne(fmt.Sprintf(":%d\r\n", n))
				writer.Send(node.Encode("APPEND", "k", "x"))
				writer.ExpectOne(fmt.Sprintf(":%d\r\n", n+1))
				reader.Send(node.Encode("PING"))
				reader.ExpectOne(invalidation("k") + "+PONG\r\n")
			}
			writer.Send(node.Encode("DEL", "k"))
			writer.ExpectOne(":1\r\n")
		}
	})
}

// In a pipeline, the invalidation of a key comes after the read that it invalidates, and before the
// reply of the write that caused it.
func TestOwnInvalidationsInAPipeline(t *testing.T) {
	t.Parallel()
	node.OnEachListener(t, nil, func(t *testing.T, p *node.Server) {
		c := speakRESP3(node.DialRaw(t, p.Addr))
		c.Send(node.Encode("CLIENT", "TRACKING", "ON"))
		c.ExpectOne("+OK\r\n")
		var pipeline, want strings.Builder
		pipeline.WriteString(node.Encode("GET", "k") + node.Encode("SET", "k", "0"))
		want.WriteString("_\r\n" + invalidation("k") + "+OK\r\n")
		for n := range 200 {
			pipeline.WriteString(node.Encode("GET", "k") + node.Encode("GET", "k") + node.Encode("SET", "other", "x") + node.Encode("SET", "k", fmt.Sprint(n%10)) +
				node.Encode("SET", "k", fmt.Sprint((n+1)%10)) + node.Encode("PING"))
			value := fmt.Sprintf("$1\r\n%d\r\n", n%10)
			want.WriteString(value + value + "+OK\r\n" + invalidation("k") + "+OK\r\n+OK\r\n+PONG\r\n")
		}
		c.Send(pipeline.String())
		c.ExpectOne(want.String())
	})
}

// In RESP2 invalidations go to another connection that has subscribed to them.
func TestTrackingRedirect(t *testing.T) {
	t.Parallel()
	node.OnEachListener(t, nil, func(t *testing.T, p *node.Server) {
		reader, target, writer, c := node.DialRaw(t, p.Addr), node.DialRaw(t, p.Addr), node.DialRaw(t, p.Addr), p.Client()
		target.Send(node.Encode("CLIENT", "SETNAME", "target"))
		target.ExpectOne("+OK\r\n")
		id := node.ClientField(t, c, "target", "id")
		reader.Send(node.Encode("CLIENT", "SETNAME", "reader") + node.Encode("CLIENT", "TRACKING", "ON", "REDIRECT", id) + node.Encode("CLIENT", "GETREDIR") + node.Encode("GET", "k"))
		reader.ExpectOne("+OK\r\n+OK\r\n:" + id + "\r\n$-1\r\n")
		node.CheckResult(t, "flags", node.ClientField(t, c, "reader", "flags"), nil, "t")
		node.CheckResult(t, "redir", node.ClientField(t, c, "reader", "redir"), nil, id)

		write := func(words ...string) {
			t.Helper()
			writer.Send(node.Encode(words...))
			writer.ExpectOne("+OK\r\n")
		}
		write("SET", "k", "1") // no client is notified
		target.Send(node.Encode("SUBSCRIBE", "__redis__:invalidate"))
		target.ExpectOne(reply("subscribe", "__redis__:invalidate", ":1"))
		reader.Send(node.Encode("GET", "k"))
		reader.ExpectOne("$1\r\n1\r\n")
		write("SET", "k", "2")
		target.ExpectOne("*3\r\n$7\r\nmessage\r\n$20\r\n__redis__:invalidate\r\n*1\r\n$1\r\nk\r\n")
		write("FLUSHALL")
		target.ExpectOne("*3\r\n$7\r\nmessage\r\n$20\r\n__redis__:invalidate\r\n$-1\r\n")

		target.Close()
		waittest.Until(t, "the target is disconnected", func() bool { return !strings.Contains(c.ClientList(t.Context()).Val(), " name=target ") })
		speakRESP3(reader)
		reader.Send(node.Encode("GET", "k"))
		reader.ExpectOne("_\r\n")
		write("SET", "k", "3")
		reader.ExpectOne(">2\r\n$21\r\ntracking-redir-broken\r\n:" + id + "\r\n")
		node.CheckResult(t, "flags", node.ClientField(t, c, "reader", "flags"), nil, "tR")
		reader.Send(node.Encode("CLIENT", "TRACKINGINFO"))
		reader.ExpectOne("%3\r\n$5\r\nflags\r\n~2\r\n$2\r\non\r\n$15\r\nbroken_redirect\r\n$8\r\nredirect\r\n:" + id + "\r\n$8\r\nprefixes\r\n*0\r\n")
	})
}

// A key that no client accesses is expired by a log entry, which invalidates it for the clients that read it.
func TestExpiryInvalidates(t *testing.T) {
	t.Parallel()
	node.OnEachListener(t, nil, func(t *testing.T, p *node.Server) {
		reader, c := speakRESP3(node.DialRaw(t, p.Addr)), p.Client()
		reader.Send(node.Encode("CLIENT", "TRACKING", "ON") + node.Encode("SET", "k", "1", "PX", "500") + node.Encode("GET", "k"))
		reader.ExpectOne("+OK\r\n+OK\r\n$1\r\n1\r\n" + invalidation("k"))
		waittest.Until(t, "nothing is remembered", func() bool { return node.InfoField(t, c, "stats", "tracking_total_keys") == "0" })
	})
}

// The tracking table is bounded, and evicting a key invalidates it. The table is empty after its clients have disconnected.
func TestTrackingTableIsBounded(t *testing.T) {
	t.Parallel()
	const maxKeys, keys = 50, 500
	node.OnEachListener(t, []string{"--tracking-table-max-keys", fmt.Sprint(maxKeys)}, func(t *testing.T, p *node.Server) {
		reader, other, c := speakRESP3(node.DialRaw(t, p.Addr)), node.DialRaw(t, p.Addr), p.Client()
		census := func() string {
			return node.InfoField(t, c, "clients", "tracking_clients") + node.InfoField(t, c, "stats", "tracking_total_keys") +
				" " + node.InfoField(t, c, "stats", "tracking_total_items") + " " + node.InfoField(t, c, "stats", "tracking_total_prefixes")
		}
		reader.Send(node.Encode("CLIENT", "TRACKING", "ON"))
		reader.ExpectOne("+OK\r\n")
		pushes := 0
		for n := range keys {
			reader.Send(node.Encode("GET", fmt.Sprint("k", n)) + node.Encode("PING"))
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
		node.CheckResult(t, "pushes", pushes, nil, keys-maxKeys)
		node.CheckResult(t, "census", census(), nil, fmt.Sprintf("1%d %d 0", maxKeys, maxKeys))
		node.MustDo(t, c, "CONFIG", "SET", "tracking-table-max-keys", "10")
		other.Send(node.Encode("CLIENT", "TRACKING", "ON", "BCAST", "PREFIX", "a", "PREFIX", "b"))
		other.ExpectOne("+OK\r\n")
		node.CheckResult(t, "census", census(), nil, "210 10 2")
		reader.Close()
		other.Close()
		waittest.Until(t, "all is forgotten", func() bool { return census() == "00 0 0" })
	})
}

// A client that does not read its invalidations is disconnected, without affecting other clients.
func TestSlowTrackerIsCutOff(t *testing.T) {
	t.Parallel()
	node.OnEachListener(t, []string{"--client-output-buffer-limit", "normal 1mb 0 0"}, func(t *testing.T, p *node.Server) {
		slow, c := speakRESP3(dialSmall(t, p.Addr)), p.Client()
		slow.Send(node.Encode("CLIENT", "TRACKING", "ON", "BCAST"))
		slow.ExpectOne("+OK\r\n")
		key := strings.Repeat("k", 32<<10)
		for node.InfoField(t, c, "stats", "client_output_buffer_limit_disconnections") == "0" {
			for range 20 {
				node.MustDo(t, c, "SET", key, "v")
			}
		}
		waittest.Until(t, "it is forgotten", func() bool { return node.InfoField(t, c, "clients", "tracking_clients") == "0" })
	})
}
