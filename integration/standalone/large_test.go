package standalone

import (
	"bufio"
	"fmt"
	"hash"
	"hash/crc64"
	"io"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/suite"
)

// A 512 MB argument is received at network speed. The server holds at most three copies: the argument, the log entry and the stored
// value. Reading it returns the same bytes, before and after a restart.
func TestArgumentOf512MB(t *testing.T) {
	t.Parallel()
	node.NeedHeavy(t)
	const size = 512 * node.MiB
	for _, listener := range node.Listeners {
		t.Run(listener, func(t *testing.T) {
			node.MarkListener(t, listener)
			dir := t.TempDir()
			p := node.NewServer(t, dir, "--listener", listener)
			raw := node.DialRaw(t, p.Addr)
			start := time.Now()
			sent := sendEntry(t, raw, size)
			raw.Expect("$3\r\n1-1\r\n", false, false)
			took := time.Since(start)
			peak := node.Memory(t, p.Pid(), "VmHWM")
			t.Logf("XADD of %d MiB took %v; the server had at most %d MiB", size/node.MiB, took.Round(time.Millisecond), peak/node.MiB)
			if peak > 1700_000_000 {
				t.Errorf("the server had %d MiB", peak/node.MiB)
			}
			readBack(p, size, sent)
			p.MustStop()
			p = node.NewServer(t, dir, "--listener", listener)
			t.Logf("started again, the server had at most %d MiB", node.Memory(t, p.Pid(), "VmHWM")/node.MiB)
			readBack(p, size, sent)
			p.MustStop()
		})
	}
}

func readBack(p *node.Server, size int, want uint64) {
	p.T.Helper()
	start := time.Now()
	raw := node.DialRaw(p.T, p.Addr)
	defer raw.Close()
	if got := readEntry(p.T, raw, size); got != want {
		p.T.Errorf("read back with checksum %x, sent with %x", got, want)
	}
	p.T.Logf("reading it back took %v; the server had at most %d MiB", time.Since(start).Round(time.Millisecond), node.Memory(p.T, p.Pid(), "VmHWM")/node.MiB)
}

// sendEntry sends an XADD with one large value, and returns its checksum.
func sendEntry(t *testing.T, raw node.RawConn, size int) uint64 {
	t.Helper()
	raw.SetDeadline(time.Now().Add(10 * time.Minute))
	raw.Send(fmt.Sprintf("*5\r\n$4\r\nXADD\r\n$1\r\nk\r\n$3\r\n1-1\r\n$1\r\nf\r\n$%d\r\n", size))
	sum := newChecksum()
	rng := rand.New(rand.NewPCG(1, 2))
	block := make([]byte, node.MiB)
	for i := 0; i < len(block); i += 8 {
		putUint64(block[i:], rng.Uint64())
	}
	for left := size; left > 0; left -= len(block) {
		putUint64(block, uint64(left)) // no two blocks are the same
		if _, err := raw.Write(block); err != nil {
			t.Fatalf("%d bytes before the end: %v", left, err)
		}
		sum.Write(block)
	}
	raw.Send("\r\n")
	return sum.Sum64()
}

// readEntry reads the one entry of the stream and returns its value's checksum.
func readEntry(t *testing.T, raw node.RawConn, size int) uint64 {
	t.Helper()
	raw.SetDeadline(time.Now().Add(10 * time.Minute))
	raw.Send("XRANGE k - +\r\n")
	r := bufio.NewReaderSize(raw, node.MiB)
	head := fmt.Sprintf("*1\r\n*2\r\n$3\r\n1-1\r\n*2\r\n$1\r\nf\r\n$%d\r\n", size)
	got := make([]byte, len(head))
	if _, err := io.ReadFull(r, got); err != nil || string(got) != head {
		t.Fatalf("got %q, %v; want %q", got, err, head)
	}
	sum := newChecksum()
	if _, err := io.CopyN(sum, r, int64(size)); err != nil {
		t.Fatal(err)
	}
	if _, err := io.ReadFull(r, got[:2]); err != nil || string(got[:2]) != "\r\n" {
		t.Fatalf("got %q, %v after the value", got[:2], err)
	}
	return sum.Sum64()
}

func newChecksum() hash.Hash64 { return crc64.New(crc64.MakeTable(crc64.ECMA)) }

func putUint64(b []byte, v uint64) {
	for i := range 8 {
		b[i] = byte(v >> (8 * i))
	}
}

// A 1 MB request arrives slowly, with its tail sent byte by byte. Its cost is linear in its size: the server does not reparse it from
// the start on each read.
func TestRequestByteByByte(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; it sends many megabytes")
	t.Parallel()
	node.OnEachListener(t, nil, func(t *testing.T, p *node.Server) {
		pending := fillGroup(t, p, 100)
		request, ids := ackRequest(node.MiB)
		before := cpuTime(t, p.Pid())
		raw := node.DialRaw(t, p.Addr)
		raw.SetDeadline(time.Now().Add(5 * time.Minute))
		start := time.Now()
		const single = 16 << 10
		begun := len(request) - single
		raw.Send(string(request[:begun]))
		for i := begun; i < len(request); i++ {
			if _, err := raw.Write(request[i : i+1]); err != nil {
				t.Fatal(err)
			}
		}
		raw.Expect(fmt.Sprintf(":%d\r\n", pending), false, false)
		used := cpuTime(t, p.Pid()) - before
		t.Logf("XACK of %d IDs, %d bytes, the last %d one at a time: %v, of which the server computed %v", ids, len(request), single, time.Since(start).Round(time.Millisecond), used)
		if perByte := used / single; perByte > 100*time.Microsecond {
			t.Errorf("%v of the processor for each byte", perByte)
		}
	})
}

// A request of a million arguments.
func TestXAckOfAMillionIDs(t *testing.T) {
	t.Parallel()
	node.NeedHeavy(t)
	node.OnEachListener(t, nil, func(t *testing.T, p *node.Server) {
		pending := fillGroup(t, p, 1000)
		const n = 1_000_000
		var b strings.Builder
		fmt.Fprintf(&b, "*%d\r\n$4\r\nXACK\r\n$1\r\nk\r\n$1\r\ng\r\n", n+3)
		for i := range n {
			id := fmt.Sprint(i+1, "-1")
			fmt.Fprintf(&b, "$%d\r\n%s\r\n", len(id), id)
		}
		start := time.Now()
		raw := node.DialRaw(t, p.Addr)
		raw.Send(b.String())
		raw.Expect(fmt.Sprintf(":%d\r\n", pending), false, false)
		t.Logf("%v; the server had at most %d MiB", time.Since(start).Round(time.Millisecond), node.Memory(t, p.Pid(), "VmHWM")/node.MiB)
	})
}

// fillGroup creates a stream k whose group g has n pending entries, 1-1 to n-1.
func fillGroup(t *testing.T, p *node.Server, n int) int {
	t.Helper()
	c := p.Client()
	node.MustDo(t, c, "XGROUP", "CREATE", "k", "g", "0", "MKSTREAM")
	for i := range n {
		node.MustDo(t, c, "XADD", "k", fmt.Sprint(i+1, "-1"), "f", "v")
	}
	node.MustDo(t, c, "XREADGROUP", "GROUP", "g", "ann", "COUNT", fmt.Sprint(n), "STREAMS", "k", ">")
	return n
}

// ackRequest returns an XACK of about size bytes, with the IDs 1-1, 2-1 and so on.
func ackRequest(size int) (request []byte, ids int) {
	var list []byte
	for len(list) < size {
		ids++
		id := fmt.Sprint(ids, "-1")
		list = fmt.Appendf(list, "$%d\r\n%s\r\n", len(id), id)
	}
	return append(fmt.Appendf(nil, "*%d\r\n$4\r\nXACK\r\n$1\r\nk\r\n$1\r\ng\r\n", ids+3), list...), ids
}
