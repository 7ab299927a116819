package standalone

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/goredis"
	"github.com/millrace-io/millrace/internal/testing/resptest"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// The client sends, half-closes the connection, and then reads, as printf ... | nc does.
func TestHalfClosedClientGetsAllReplies(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; it sends many megabytes")
	t.Parallel()
	node.OnEachListener(t, nil, func(t *testing.T, p *node.Server) {
		const n = 20000
		var send, want strings.Builder
		for i := range n {
			fmt.Fprintf(&send, "XADD k 1-%d f v\r\nECHO %d\r\n", i+1, i)
			id := fmt.Sprint("1-", i+1)
			fmt.Fprintf(&want, "$%d\r\n%s\r\n$%d\r\n%d\r\n", len(id), id, len(fmt.Sprint(i)), i)
		}
		c := node.DialRaw(t, p.Addr)
		go func() {
			io.WriteString(c, send.String())
			c.CloseWrite()
		}()
		c.Expect(want.String(), true, false)
	})
}

// When a blocked client half-closes its connection, its command returns as if it had timed out, because the client may still be
// reading. Earlier commands get their replies. The entry that the client would have received stays in the stream.
func TestHalfClosedWhileBlocked(t *testing.T) {
	t.Parallel()
	node.OnEachListener(t, nil, func(t *testing.T, p *node.Server) {
		c := p.Client()
		node.MustDo(t, c, "XGROUP", "CREATE", "k", "g", "$", "MKSTREAM")
		raw := node.DialRaw(t, p.Addr)
		raw.Send("PING\r\nXREADGROUP GROUP g ann BLOCK 0 STREAMS k >\r\nECHO behind\r\n")
		p.AwaitBlocked(c, 1)
		raw.CloseWrite()
		raw.Expect("+PONG\r\n*-1\r\n$6\r\nbehind\r\n", true, false)
		p.AwaitBlocked(c, 0)
		node.MustDo(t, c, "XADD", "k", "1-1", "f", "v")
		if n := c.XPending(t.Context(), "k", "g").Val().Count; n != 0 {
			t.Errorf("%d entries are pending for a client that has gone", n)
		}
		if got := c.XReadGroup(t.Context(), &redis.XReadGroupArgs{Group: "g", Consumer: "bob", Streams: []string{"k", ">"}}).Val(); len(got) != 1 {
			t.Errorf("the next reader gets %v", got)
		}
	})
}

// A client that disconnects while it is blocked gets no entry.
func TestDisconnectWhileBlocked(t *testing.T) {
	t.Parallel()
	node.OnEachListener(t, nil, func(t *testing.T, p *node.Server) {
		c := p.Client()
		node.MustDo(t, c, "XGROUP", "CREATE", "k", "g", "$", "MKSTREAM")
		for _, linger := range []int{-1, 0} { // FIN, RST
			node.MustDo(t, c, "XGROUP", "SETID", "k", "g", "$")
			raw := node.DialRaw(t, p.Addr)
			raw.Send("XREADGROUP GROUP g ann BLOCK 0 STREAMS k >\r\n")
			p.AwaitBlocked(c, 1)
			raw.SetLinger(linger)
			raw.Close()
			p.AwaitBlocked(c, 0)
			node.MustDo(t, c, "XADD", "k", "*", "f", "v")
			other := node.DialRaw(t, p.Addr)
			other.Send("XPENDING k g\r\n")
			other.Expect("*4\r\n:0\r\n$-1\r\n$-1\r\n*-1\r\n", false, false)
		}
	})
}

// CLIENT UNBLOCK makes a blocked command return its null reply, or an error.
func TestClientUnblock(t *testing.T) {
	t.Parallel()
	node.OnEachListener(t, nil, func(t *testing.T, p *node.Server) {
		c := p.Client()
		for _, row := range []struct{ hello, how, want string }{
			{"2", "", "*-1\r\n"},
			{"3", "TIMEOUT", "_\r\n"},
			{"2", "ERROR", "-UNBLOCKED client unblocked via CLIENT UNBLOCK\r\n"},
		} {
			for _, read := range []string{"XREAD BLOCK 0 STREAMS k $", "XREADGROUP GROUP g ann BLOCK 0 STREAMS k >"} {
				node.MustDo(t, c, "FLUSHALL")
				node.MustDo(t, c, "XGROUP", "CREATE", "k", "g", "$", "MKSTREAM")
				raw := node.DialRaw(t, p.Addr)
				raw.Send("CLIENT REPLY SKIP\r\nHELLO " + row.hello + "\r\nCLIENT SETNAME sleeper\r\n")
				raw.Expect("+OK\r\n", false, false)
				raw.Send(read + "\r\nPING\r\n")
				p.AwaitBlocked(c, 1)
				args := []any{"CLIENT", "UNBLOCK", node.ClientField(t, c, "sleeper", "id")}
				if row.how != "" {
					args = append(args, row.how)
				}
				if n := node.MustDo(t, c, args...); n != int64(1) {
					t.Errorf("CLIENT UNBLOCK says %v", n)
				}
				raw.Expect(row.want+"+PONG\r\n", false, false)
				if n := node.MustDo(t, c, args...); n != int64(0) {
					t.Errorf("a second CLIENT UNBLOCK says %v", n)
				}
				raw.Close()
			}
		}
	})
}

// An XADD whose connection closes before the reply still wakes the blocked reader.
func TestXAddOfADisconnectedClientWakesReaders(t *testing.T) {
	t.Parallel()
	node.OnEachListener(t, nil, func(t *testing.T, p *node.Server) {
		c := p.Client()
		for i := range 20 {
			reader, writer := node.DialRaw(t, p.Addr), node.DialRaw(t, p.Addr)
			reader.Send("XREAD BLOCK 0 STREAMS k $\r\n")
			p.AwaitBlocked(c, 1)
			writer.Send(fmt.Sprintf("XADD k %d-1 f v\r\n", i+1))
			writer.Close()
			id := fmt.Sprint(i+1, "-1")
			reader.Expect(fmt.Sprintf("*1\r\n*2\r\n$1\r\nk\r\n*1\r\n*2\r\n$%d\r\n%s\r\n*2\r\n$1\r\nf\r\n$1\r\nv\r\n", len(id), id), false, false)
			reader.Close()
		}
	})
}

func TestReaderBlockedOnAKeyThatExpires(t *testing.T) {
	t.Parallel()
	node.OnEachListener(t, nil, func(t *testing.T, p *node.Server) {
		c := p.Client()
		node.MustDo(t, c, "XGROUP", "CREATE", "k", "g", "$", "MKSTREAM")
		raw := node.DialRaw(t, p.Addr)
		raw.Send("XREADGROUP GROUP g ann BLOCK 0 STREAMS k >\r\n")
		p.AwaitBlocked(c, 1)
		node.MustDo(t, c, "PEXPIRE", "k", "30")
		raw.Expect("-NOGROUP No such key 'k' or consumer group 'g' in XREADGROUP with GROUP option\r\n", false, false)
	})
}

// A client that writes but never reads may accumulate replies up to its output limit, and is then disconnected. When maxmemory is
// reached, it gets backpressure. Other clients are still served, and shutdown does not wait for it indefinitely.
func TestClientThatNeverReads(t *testing.T) {
	suite.Heavy(t, suite.Gate, "measures the memory of a process under load")
	t.Parallel()
	const size = 100 << 10
	for _, row := range []struct {
		name, command string
		n             int
		setting       []string
		held, closed  bool
	}{
		{name: "below its limit", command: "ECHO " + strings.Repeat("x", 1000) + "\r\n", n: 20_000},
		{name: "past its limit", command: "XRANGE k - +\r\n", n: 200_000, setting: []string{"--client-output-buffer-limit", "normal 32mb 0 0"}, closed: true},
		{name: "past maxmemory", command: "XRANGE k - +\r\n", n: 2_000_000, setting: []string{"--maxmemory", "150mb"}, held: true},
	} {
		t.Run(row.name, func(t *testing.T) {
			node.OnEachListener(t, row.setting, func(t *testing.T, p *node.Server) {
				c := p.Client()
				node.MustDo(t, c, "XADD", "k", "1-1", "f", strings.Repeat("x", size))
				before := node.Memory(t, p.Pid(), "VmRSS")
				raw := node.DialRaw(t, p.Addr)
				raw.Send("CLIENT SETNAME deaf\r\n")
				raw.ExpectOne("+OK\r\n")
				stall := waittest.Patience // a busy server can stop reading for seconds
				if row.held || row.closed {
					stall = 2 * time.Second
				}
				sent := writeUntilHeld(t, raw, row.command, row.n, stall)
				if row.closed {
					cutOff(p, c, raw)
				} else {
					awaitUnread(t, c, "deaf")
					if events := node.ClientField(t, c, "deaf", "events"); events != "rw" {
						t.Errorf("a client that still gets replies waits for %s", events)
					}
				}
				for range 20 {
					node.MustDo(t, c, "SET", "a", "b") // must not wait for the other client, which never reads
				}
				grown := node.Memory(t, p.Pid(), "VmHWM") - before
				t.Logf("TCP took %d of %d requests, memory has grown by %d KiB", sent, row.n, grown>>10)
				if held := sent < row.n && !row.closed; held != row.held {
					t.Errorf("the client is held back: %v", held)
				}
				if grown > 100*node.MiB {
					t.Errorf("memory has grown by %d MiB", grown/node.MiB)
				}
				raw.Close()
			})
		})
	}
}

// A client may write a whole pipeline before it reads any reply, however large the requests and replies are.
func TestPipelineIsWrittenBeforeItIsRead(t *testing.T) {
	suite.Heavy(t, suite.Gate, "fills buffers of many megabytes; package resp tests the limits")
	t.Parallel()
	node.OnEachListener(t, nil, func(t *testing.T, p *node.Server) {
		raw := node.DialRaw(t, p.Addr)
		raw.SetDeadline(time.Now().Add(waittest.Patience))
		for _, size := range []int{100 << 10, 2 * node.MiB} { // the larger replies are built incrementally
			value := strings.Repeat("x", size)
			n := 24 * node.MiB / size
			if _, err := io.WriteString(raw, strings.Repeat(node.Encode("SET", "k", value)+node.Encode("GET", "k"), n)); err != nil {
				t.Fatalf("write the pipeline: %v", err)
			}
			all := n * (len("+OK\r\n") + len(node.Encode(value)) - len("*1\r\n"))
			if read, err := io.CopyN(io.Discard, raw, int64(all)); err != nil {
				t.Fatalf("%d of %d bytes: %v", read, all, err)
			}
		}
	})
}

// writeUntilHeld writes commands until all are sent, or until a write has been blocked for the duration stall.
func writeUntilHeld(t *testing.T, c node.RawConn, command string, n int, stall time.Duration) (sent int) {
	t.Helper()
	const together = 100
	batch := strings.Repeat(command, together)
	for sent < n {
		c.SetWriteDeadline(time.Now().Add(stall))
		if _, err := io.WriteString(c, batch); err != nil {
			break
		}
		sent += together
	}
	return sent
}

// A single reply that exceeds the hard limit closes the connection immediately.
func TestOutputBeyondTheHardLimit(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; it sends many megabytes")
	t.Parallel()
	node.OnEachListener(t, []string{"--client-output-buffer-limit", "normal 1mb 0 0"}, func(t *testing.T, p *node.Server) {
		raw := dialSmall(t, p.Addr)
		raw.Send(node.Encode("ECHO", strings.Repeat("x", 30*node.MiB)))
		cutOff(p, p.Client(), raw)
	})
}

// A long reply is built incrementally as the client reads it. It therefore hits no output limit, uses almost no memory while the
// client is not reading, and is still complete.
func TestLongReplyIsBuiltAsItIsRead(t *testing.T) {
	suite.Heavy(t, suite.Gate, "measures the memory of a process under load")
	t.Parallel()
	node.OnEachListener(t, []string{"--client-output-buffer-limit", "normal 1mb 0 0"}, func(t *testing.T, p *node.Server) {
		const entries, size, readers = 200, 100 << 10, 10
		c := p.Client()
		for i := range entries {
			node.MustDo(t, c, "XADD", "k", fmt.Sprint(i+1, "-1"), "f", strings.Repeat("x", size))
		}
		before := node.Memory(t, p.Pid(), "VmRSS")
		var list []node.RawConn
		for i := range readers {
			raw := node.DialRaw(t, p.Addr)
			name := fmt.Sprint("reader", i)
			raw.Send("CLIENT SETNAME " + name + "\r\n")
			raw.ExpectOne("+OK\r\n")
			raw.Send("XRANGE k - +\r\n")
			awaitUnread(t, c, name)
			list = append(list, raw)
		}
		grown := node.Memory(t, p.Pid(), "VmHWM") - before
		t.Logf("%d replies of %d MiB wait, memory has grown by %d MiB", readers, entries*size/node.MiB, grown/node.MiB)
		if grown > 2*entries*size {
			t.Errorf("memory has grown by %d MiB", grown/node.MiB)
		}
		node.MustDo(t, c, "XTRIM", "k", "MAXLEN", 0) // the replies show the state before the trim
		for i, raw := range list {
			f, err := resptest.Read(bufio.NewReader(raw))
			if err != nil {
				t.Fatalf("reader %d: %v", i, err)
			}
			if len(f.List) != entries || len(f.List[entries-1].List[1].Word(1)) != size {
				t.Errorf("reader %d: %d entries", i, len(f.List))
			}
			raw.Close()
		}
	})
}

// Output that stays above the soft limit for the configured time closes the connection.
func TestOutputBeyondTheSoftLimit(t *testing.T) {
	suite.Heavy(t, suite.Gate, "fills buffers of many megabytes; package resp tests the limits")
	t.Parallel()
	node.OnEachListener(t, []string{"--client-output-buffer-limit", "normal 0 64kb 1"}, func(t *testing.T, p *node.Server) {
		raw := dialSmall(t, p.Addr)
		big := node.Encode("ECHO", strings.Repeat("x", 10*node.MiB)) // more than the kernel's buffers hold
		raw.Send(big + big)
		cutOff(p, p.Client(), raw)
	})
}

// With an output limit, many small replies also close the connection: the client gets no backpressure before it reaches the limit.
// With redcon it does, because the server blocks in a write.
func TestSmallRepliesBeyondTheLimit(t *testing.T) {
	suite.Heavy(t, suite.Gate, "fills buffers of many megabytes; package resp tests the limits")
	t.Parallel()
	for _, limit := range []string{"normal 4mb 0 0", "normal 0 4mb 1"} {
		t.Run(limit, func(t *testing.T) {
			p := node.NewServer(t, t.TempDir(), "--listener", node.DefaultListener, "--client-output-buffer-limit", limit)
			raw := dialSmall(t, p.Addr)
			c := p.Client()
			node.MustDo(t, c, "PING")
			// Even a slow server either accepts all commands or closes the connection.
			raw.SetWriteDeadline(time.Now().Add(waittest.Patience))
			_, err := io.WriteString(raw, strings.Repeat("ECHO "+strings.Repeat("x", 1000)+"\r\n", 20_000))
			if errors.Is(err, os.ErrDeadlineExceeded) {
				t.Fatal("the client is held back, not cut off")
			}
			cutOff(p, c, raw)
			p.MustStop()
		})
	}
}

// cutOff waits until the server has closed the connection of a client that does not read.
func cutOff(p *node.Server, c goredis.Client, raw node.RawConn) {
	p.T.Helper()
	waittest.Until(p.T, "the client is cut off", func() bool {
		info, err := c.InfoMap(context.Background(), "stats", "clients").Result()
		return err == nil && info["Stats"]["client_output_buffer_limit_disconnections"] == "1" && info["Clients"]["connected_clients"] == "1"
	})
	if _, err := io.Copy(io.Discard, raw); err == nil {
		// The connection may close without a reset if the server had read all input.
		p.T.Log("cut off without a reset")
	}
}

// awaitUnread waits until the server has buffered replies that the client has not read. It discounts the reply to CLIENT SETNAME,
// which the client has read but which may still be counted.
func awaitUnread(t *testing.T, c goredis.Client, name string) {
	t.Helper()
	waittest.Until(t, "replies wait for "+name+" to read", func() bool {
		n, err := strconv.Atoi(node.ClientField(t, c, name, "omem"))
		if err != nil {
			t.Fatal(err)
		}
		return n > len("+OK\r\n")
	})
}
