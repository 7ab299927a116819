package resp

// This is a white-box test, because a client cannot tell which reader has parsed its commands.

import (
	"bytes"
	"errors"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tidwall/redcon"
	"pgregory.net/rapid"

	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/resp/wire"
)

// batchRouter answers each request with the size of the batch in which it was submitted.
type batchRouter struct{ Router }

func (batchRouter) Full() bool                       { return false }
func (batchRouter) Stepwise(int, []byte) bool        { return false }
func (batchRouter) Route(*replication.Request) error { return nil }

func (batchRouter) Submit(reqs []*replication.Request) {
	if reqs[0].Run != nil {
		reqs = append(reqs[0].Split(), reqs[1:]...)
	}
	for _, r := range reqs {
		r.To.Fill(replication.Ran, wire.AppendInt(nil, int64(len(reqs))))
	}
}

// exchange sends input to a redcon listener with the given handler, and returns all of its output.
func exchange(t *testing.T, handle redcon.HandlerFunc, input []byte) string {
	t.Helper()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	srv := serverWith(t, ListenerRedcon, OutputLimit{})
	srv.router = batchRouter{}
	srv.frontends[0].(*redconFrontend).handle = handle
	addr, err := srv.Listen(Listener{Addr: "127.0.0.1:0"})
	must(err)
	var running sync.WaitGroup
	running.Go(func() { _ = srv.Run(t.Context()) })
	t.Cleanup(running.Wait)

	c, err := net.Dial("tcp", addr.String())
	must(err)
	defer c.Close()
	must(c.SetDeadline(time.Now().Add(waittest.Patience)))
	_, err = c.Write(input)
	must(err)
	must(c.(*net.TCPConn).CloseWrite())
	output, err := io.ReadAll(c)
	must(err)
	return string(output)
}

// The handler replaces the argument of ECHO with the bytes that redcon has read, so the reply shows
// both what redcon received and whose command ran.
func TestCommandThatRunsIsTheOneRedconRead(t *testing.T) {
	echoRaw := func(rc redcon.Conn, cmd redcon.Command) {
		cmd.Args[1] = cmd.Raw
		dispatchRedcon(rc, cmd)
	}
	echo := func(arg string) string { return string(appendCommand(nil, "ECHO", arg)) }
	longest := strings.Repeat("x", maxRedconRequest-len("*2\r\n$4\r\nECHO\r\n$65512\r\n\r\n"))
	for _, row := range []struct{ name, send, want string }{
		{"array", echo("a\r\n\xff"), echo("a\r\n\xff")},
		{"inline", "ECHO \"\\x41\"\n", echo("A")},
		{"64 KiB", echo(longest), echo(longest)},
		{"larger request bypasses the reader", echo(longest + "x"), longest + "x"},
	} {
		t.Run(row.name, func(t *testing.T) {
			var want []byte
			for _, reply := range []string{echo("before"), row.want, echo("after")} {
				want = wire.AppendBulkString(want, reply)
			}
			got := exchange(t, echoRaw, []byte(echo("before")+row.send+echo("after")))
			if got != string(want) {
				t.Errorf("got %.200q, want %.200q", got, want)
			}
		})
	}
}

func TestRedconSubmitsAPipelineAsOneBatch(t *testing.T) {
	got := exchange(t, dispatchRedcon, bytes.Repeat(appendCommand(nil, "DEL", "k"), 3))
	if want := ":3\r\n:3\r\n:3\r\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

// shortReader limits the size of each read.
type shortReader struct {
	io.Reader
	size func() int
}

func (r shortReader) Read(p []byte) (int, error) { return r.Reader.Read(p[:min(len(p), r.size())]) }

// checkGuard checks that redcon's reader behind a guard finds the same requests and the same error
// in a stream as the parser. size returns the size of the client's next packet.
func checkGuard(t testing.TB, fatalf func(string, ...any), stream []byte, size func() int) {
	const limit = mapFrom - 1 // more than the longest inline request
	want := parseAll(t, parseLimits{bulk: limit, query: limit, authenticated: true}, stream, whole, 0)
	if errors.Is(want.err, errQueryLimit) {
		want.err = errBigRequest
	}
	var got parsed
	client := shortReader{bytes.NewReader(stream), size}
	reader := redcon.NewReader(Guard(client, limit, func(err error) { got.err = err }))
	for {
		cmds, err := reader.ReadCommands()
		if errors.Is(err, io.EOF) {
			break
		}
		if len(cmds) != 1 {
			fatalf("redcon read %d commands (%v), want one at a time", len(cmds), err)
		}
		got.requests = append(got.requests, words(cmds[0].Args))
	}
	if !errors.Is(got.err, want.err) || !slices.EqualFunc(got.requests, want.requests, slices.Equal) {
		fatalf("redcon %.300v\nparser %.300v", got, want)
	}
}

func TestGuardedRedconAgreesWithParser(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race, and runs on one goroutine")
	rapid.Check(t, func(rt *rapid.T) {
		sizes := rapid.IntRange(1, rapid.SampledFrom([]int{7, 1000, 40000}).Draw(rt, "piece"))
		checkGuard(t, rt.Fatalf, streamGen(rt), func() int { return sizes.Draw(rt, "size") })
	})
}

// FuzzGuard also varies where the stream crosses the end of redcon's buffer, with a first request
// of any length.
func FuzzGuard(f *testing.F) {
	for _, s := range []string{
		"PING\r\n*1\r\n$-2\r\n", "*0\r\n*-1\r\n\r\nPING\n", "*1\rx$4\rxPINGxx", "*+1\r\n$1\r\na\r\n",
		"echo\t\"a\\x41\" 'b\\n' c\"d\" ''\r\n", "a\"b\"c\r\n", "*2\r\n$0\r\n\r\n$4\r\n*1\r\n\r\n",
		"*1\r\n$9223372036854775807\r\n", "*1\r\n$1048575\r\n", "*2\r\n$1\r\na\r\n",
	} {
		f.Add([]byte(s), []byte{}, uint16(0))
		f.Add([]byte(s), []byte{0, 2, 6}, uint16(4075))
	}
	f.Fuzz(func(t *testing.T, stream, sizes []byte, first uint16) {
		stream = append(appendCommand(nil, strings.Repeat("x", int(first))), stream...)
		reads := 0
		checkGuard(t, t.Fatalf, stream, func() int {
			if len(sizes) == 0 {
				return len(stream)
			}
			reads++
			return int(sizes[reads%len(sizes)]) + 1
		})
	})
}

// A run of requests that fills redcon's buffer twice allocates no more per request than one alone.
func TestSmallRequestsDoNotGrowRedconsBuffer(t *testing.T) {
	const requests = 64
	args := [][]byte{make([]byte, 130)}
	reader := redcon.NewReader(&guard{next: func() [][]byte { return args }})
	read := func() {
		if _, err := reader.ReadCommand(); err != nil {
			t.Fatal(err)
		}
	}
	one := testing.AllocsPerRun(1000, read) // rounded down
	many := testing.AllocsPerRun(100, func() {
		for range requests {
			read()
		}
	})
	if many > requests*one {
		t.Errorf("%v allocations for %d requests, and %v for one", many, requests, one)
	}
}
