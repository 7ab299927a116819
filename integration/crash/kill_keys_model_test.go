package crash

import (
	"bufio"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/resptest"
)

// keyWriter sends pipelines on its own keys, and records which steps were acknowledged. The commands of a connection run in order, so
// the server's state must equal the model's after all acknowledged steps and some prefix of the unacknowledged ones.
type keyWriter struct {
	name     string
	accounts *accounts

	mu    sync.Mutex
	state keyState   // the state before steps
	steps []*keyStep // steps since the last check of the server
	acked int        // number of acknowledged steps
	made  int
}

// keyStep is a command or a transaction, with its effect on the state.
type keyStep struct {
	commands [][]string
	apply    func(keyState)
	ends     *deadline // the expiry time set by a relative TTL
	move     *move
}

// keyState holds the values of a writer's keys. States that contain the same key share its deadline.
type keyState map[string]keyValue

type keyValue struct {
	text string
	ends *deadline // nil for none
}

// deadline holds the known bounds on a key's expiry time, in Unix milliseconds.
type deadline struct{ ttl, earliest, latest int64 }

func newKeyWriter(n int, a *accounts) *keyWriter {
	return &keyWriter{name: fmt.Sprint("w", n), accounts: a, state: keyState{}}
}

// write sends pipelines until the connection is closed.
func (w *keyWriter) write(addr string, rng *rand.Rand) {
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		return
	}
	defer conn.Close()
	r := bufio.NewReader(conn)
	for {
		var b strings.Builder
		var replies []int
		w.mu.Lock()
		now := time.Now().UnixMilli()
		first := len(w.steps)
		for range 25 {
			s := w.randomStep(rng, now)
			w.steps = append(w.steps, s)
			for _, c := range s.commands {
				b.WriteString(node.Encode(c...))
			}
			replies = append(replies, len(s.commands))
		}
		w.mu.Unlock()
		if _, err := io.WriteString(conn, b.String()); err != nil {
			return
		}
		for i, n := range replies {
			for range n {
				if f, err := resptest.Read(r); err != nil {
					return
				} else if f.Kind == '-' {
					panic(fmt.Sprintf("%v: %s", w.steps[first+i].commands, f.Text))
				}
			}
			w.acknowledge()
		}
	}
}

func (w *keyWriter) acknowledge() {
	w.mu.Lock()
	defer w.mu.Unlock()
	s := w.steps[w.acked]
	if s.ends != nil {
		s.ends.latest = time.Now().UnixMilli() + s.ends.ttl
	}
	if s.move != nil {
		w.accounts.acknowledge(s.move)
	}
	w.acked++
}

// randomStep returns a random step. Keys with a TTL are only ever overwritten, because the result of any other command would depend on
// whether they had already expired.
func (w *keyWriter) randomStep(rng *rand.Rand, now int64) *keyStep {
	w.made++
	v := fmt.Sprint(w.name, "-", w.made)
	plain, number := fmt.Sprint(w.name, ":plain", rng.IntN(4)), w.name+":number"
	expiring := fmt.Sprint(w.name, ":expiring", rng.IntN(12))
	set := func(s keyState, k, v string) { s[k] = keyValue{text: v} }
	incr := func(s keyState) {
		n, _ := strconv.Atoi(s[number].text)
		set(s, number, strconv.Itoa(n+1))
	}
	one := func(apply func(keyState), words ...string) *keyStep {
		return &keyStep{commands: [][]string{words}, apply: apply}
	}
	switch n := rng.IntN(100); {
	case n < 15:
		return one(func(s keyState) { set(s, plain, v) }, "SET", plain, v)
	case n < 25:
		return one(func(s keyState) { set(s, plain, v) }, "GETSET", plain, v)
	case n < 30:
		return one(func(s keyState) { set(s, plain, s[plain].text+"+") }, "APPEND", plain, "+")
	case n < 35:
		return one(func(s keyState) { delete(s, plain) }, "DEL", plain)
	case n < 50:
		return one(incr, "INCR", number)
	case n < 60:
		at := now + 10 + int64(rng.IntN(2000))
		d := &deadline{earliest: at, latest: at}
		return one(func(s keyState) { s[expiring] = keyValue{v, d} }, "SET", expiring, v, "PXAT", fmt.Sprint(at))
	case n < 75:
		ttl := 10 + int64(rng.IntN(2000))
		d := &deadline{ttl: ttl, earliest: now + ttl, latest: 1 << 62}
		s := one(func(s keyState) { s[expiring] = keyValue{v, d} }, "SET", expiring, v, "PX", fmt.Sprint(ttl))
		s.ends = d
		return s
	case n < 85:
		m := w.accounts.draw(rng, v)
		return &keyStep{commands: m.commands(), apply: func(keyState) {}, move: m}
	}
	other := fmt.Sprint(w.name, ":pair", rng.IntN(3))
	return &keyStep{
		commands: [][]string{{"MULTI"}, {"SET", other + "a", v}, {"INCR", number}, {"SET", other + "b", v}, {"DEL", plain}, {"EXEC"}},
		apply: func(s keyState) {
			set(s, other+"a", v)
			set(s, other+"b", v)
			incr(s)
			delete(s, plain)
		},
	}
}

// progress returns the number of steps sent and acknowledged since the last start.
func (w *keyWriter) progress() (sent, acked int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.steps), w.acked
}

// found is the state of a key on the server. It was read between two readings of the clock.
type found struct {
	exists bool
	text   string
	ends   int64 // Unix milliseconds, -1 for never
}

// verify compares the writer's keys with the model after each possible number of executed steps. The writer continues from the
// matching state. down is a time at which the server was down.
func (w *keyWriter) verify(t *testing.T, s *node.FrameConn, down time.Time) {
	t.Helper()
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, step := range w.steps[w.acked:] {
		if step.ends != nil {
			step.ends.latest = down.UnixMilli() + step.ends.ttl
		}
	}
	state, names := maps.Clone(w.state), map[string]bool{}
	for _, step := range w.steps {
		step.apply(state)
		for k := range state {
			names[k] = true
		}
	}
	from := time.Now().UnixMilli()
	server := map[string]found{}
	for k := range names {
		server[k] = readKey(t, s, k)
	}
	to := time.Now().UnixMilli()
	state = maps.Clone(w.state)
	var why []string
	for n := 0; ; n++ {
		if n >= w.acked {
			wrong := state.differs(server, from, to)
			if wrong == "" {
				w.adopt(state, server)
				return
			}
			why = append(why, fmt.Sprintf("after %d of %d steps, %d acknowledged: %s", n, len(w.steps), w.acked, wrong))
		}
		if n == len(w.steps) {
			break
		}
		w.steps[n].apply(state)
	}
	t.Errorf("%s: the server's state is not what was acknowledged:\n%s", w.name, strings.Join(why[:min(len(why), 8)], "\n"))
}

func readKey(t *testing.T, s *node.FrameConn, key string) found {
	t.Helper()
	text, err := s.Ask("GET", key)
	if err != nil {
		t.Fatal(err)
	}
	ends, err := s.Ask("PEXPIRETIME", key)
	if err != nil {
		t.Fatal(err)
	}
	at, err := strconv.ParseInt(ends.Text, 10, 64)
	if err != nil {
		t.Fatalf("PEXPIRETIME %s: %v", key, ends)
	}
	return found{!text.Null && at != -2, text.Text, at}
}

// differs describes how the server's state, read between from and to, differs from k. It returns "" if they match.
func (k keyState) differs(server map[string]found, from, to int64) string {
	for name, is := range server {
		want, some := k[name]
		switch {
		case some && want.ends != nil && from > want.ends.latest:
			if is.exists {
				return fmt.Sprintf("%s has expired at %d, and at %d it is %+v", name, want.ends.latest, from, is)
			}
		case some && want.ends != nil && to >= want.ends.earliest && !is.exists:
		case some != is.exists || want.text != is.text:
			return fmt.Sprintf("%s is %+v, want %q (exists: %v)", name, is, want.text, some)
		case some && want.ends == nil && is.ends != -1:
			return fmt.Sprintf("%s expires at %d, want never", name, is.ends)
		case some && want.ends != nil && (is.ends < want.ends.earliest || is.ends > want.ends.latest):
			return fmt.Sprintf("%s expires at %d, want from %d to %d", name, is.ends, want.ends.earliest, want.ends.latest)
		}
	}
	return ""
}

// adopt makes the server's state the writer's new starting point. Its expiry times are then exact.
func (w *keyWriter) adopt(state keyState, server map[string]found) {
	for name, is := range server {
		if want := state[name]; want.ends != nil && is.exists {
			state[name] = keyValue{want.text, &deadline{earliest: is.ends, latest: is.ends}}
		}
	}
	w.state, w.steps, w.acked = state, nil, 0
}
