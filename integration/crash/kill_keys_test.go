package crash

import (
	"bufio"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/resptest"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/resp/wire"
)

const (
	killKeyWriters = 12
	killAccounts   = 8
	killBalance    = 1000 // initial balance of each account
)

// Strings, expiry and transactions survive kill -9. Every acknowledged write is present. An unacknowledged command may or may not have
// run, and an EXEC is atomic. An expired key does not reappear, even if it expired while the server was down, and no TTL grows.
func TestKillKeepsKeysAndTransactions(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further kill -9 test; see TestKillLosesNothingAcknowledged")
	t.Parallel()
	seed := node.StartSeed(t)
	rng := rand.New(rand.NewPCG(seed, 7))
	dir := t.TempDir()
	args := []string{"--snapshot-log-bytes", "4mb", "--log-segment-bytes", "1mb"}
	p := node.NewServer(t, dir, args...)
	a := newAccounts()
	a.open(t, p.Addr)
	var writers []*keyWriter
	for n := range killKeyWriters {
		writers = append(writers, newKeyWriter(n, a))
	}
	cut := 0
	for cycle := range *node.Cycles {
		var wg sync.WaitGroup
		for i, w := range writers {
			r := rand.New(rand.NewPCG(seed+uint64(cycle), uint64(i)))
			wg.Go(func() { w.write(p.Addr, r) })
		}
		wg.Go(func() { a.watch(t, p.Addr) })
		progress := func() (sent, acked int) {
			for _, w := range writers {
				s, a := w.progress()
				sent, acked = sent+s, acked+a
			}
			return sent, acked
		}
		enough := 500 + rng.IntN(8000)
		waittest.Until(t, fmt.Sprint(enough, " steps acknowledged"), func() bool { _, acked := progress(); return acked >= enough })
		p.Kill()
		down := time.Now() // unacknowledged commands have run by now, or never will
		wg.Wait()
		sent, acked := progress()
		cut += sent - acked
		p = node.NewServer(t, dir, args...)
		s, err := node.DialFrames(p.Addr, wire.RESP2)
		if err != nil {
			t.Fatal(err)
		}
		for _, w := range writers {
			w.verify(t, s, down)
		}
		a.verify(t, s)
		s.Close()
		if t.Failed() {
			t.Fatalf("cycle %d of %d, log of the server:\n%s", cycle+1, *node.Cycles, p.Log())
		}
	}
	p.MustStop()
	t.Logf("%d kills cut off the replies to %d steps", *node.Cycles, cut)
	if cut == 0 {
		t.Error("each kill met an idle server: the test proves little")
	}
}

// accounts is a set of counters. All writers transfer money between them, in transactions that also append the transfer to a stream.
type accounts struct {
	mu    sync.Mutex
	sent  map[string]*move
	acked map[string]bool
}

type move struct {
	id             string
	from, to, much int
}

func newAccounts() *accounts {
	return &accounts{sent: map[string]*move{}, acked: map[string]bool{}}
}

func account(n int) string { return fmt.Sprint("account", n) }

func (a *accounts) open(t *testing.T, addr string) {
	t.Helper()
	s, err := node.DialFrames(addr, wire.RESP2)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	for n := range killAccounts {
		if f, err := s.Ask("SET", account(n), strconv.Itoa(killBalance)); err != nil || f.Text != "OK" {
			t.Fatal(f, err)
		}
	}
}

func (a *accounts) draw(rng *rand.Rand, id string) *move {
	m := &move{id, rng.IntN(killAccounts), rng.IntN(killAccounts), 1 + rng.IntN(50)}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.sent[id] = m
	return m
}

func (m *move) commands() [][]string {
	much := strconv.Itoa(m.much)
	return [][]string{{"MULTI"}, {"DECRBY", account(m.from), much}, {"XADD", "moves", "*", "id", m.id}, {"INCRBY", account(m.to), much}, {"EXEC"}}
}

func (a *accounts) acknowledge(m *move) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.acked[m.id] = true
}

// watch reads all accounts atomically until the connection is closed. It must never see a partial transaction.
func (a *accounts) watch(t *testing.T, addr string) {
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		return
	}
	defer conn.Close()
	r := bufio.NewReader(conn)
	words := []string{"MGET"}
	for n := range killAccounts {
		words = append(words, account(n))
	}
	for {
		if _, err := io.WriteString(conn, node.Encode(words...)); err != nil {
			return
		}
		f, err := resptest.Read(r)
		if err != nil {
			return
		}
		if sum := sumOf(f); sum != killAccounts*killBalance {
			t.Errorf("read in the middle of a transaction: %v, %d in all", f, sum)
			return
		}
	}
}

func sumOf(f *resptest.Frame) (sum int) {
	for _, e := range f.List {
		n, _ := strconv.Atoi(e.Text)
		sum += n
	}
	return sum
}

// verify compares the balances with the transfers recorded in the stream, and those transfers with the acknowledged ones.
func (a *accounts) verify(t *testing.T, s *node.FrameConn) {
	t.Helper()
	a.mu.Lock()
	defer a.mu.Unlock()
	all, err := s.Ask("XRANGE", "moves", "-", "+")
	if err != nil {
		t.Fatal(err)
	}
	want := slices.Repeat([]int{killBalance}, killAccounts)
	there := map[string]bool{}
	for _, e := range all.List {
		id := e.List[1].Word(1)
		m := a.sent[id]
		if m == nil || there[id] {
			t.Errorf("move %s: twice: %v, known: %v", id, there[id], m != nil)
			continue
		}
		there[id] = true
		want[m.from] -= m.much
		want[m.to] += m.much
	}
	for id := range a.acked {
		if !there[id] {
			t.Errorf("acknowledged move %s is lost", id)
		}
	}
	a.acked = there
	for n, balance := range want {
		if f, err := s.Ask("GET", account(n)); err != nil || f.Text != strconv.Itoa(balance) {
			t.Errorf("%s is %v, want %d by the moves (%v)", account(n), f, balance, err)
		}
	}
}
