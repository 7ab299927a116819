package standalone

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/redistest"
	"github.com/millrace-io/millrace/internal/testing/resptest"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/resp/wire"
)

// EXEC runs if and only if no watched key has changed since WATCH. The test checks random interleavings of several connections, with
// key expiry and server restarts, against a simple model.
func TestWatch(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; it sends its commands one at a time")
	t.Parallel()
	node.OnEachListener(t, []string{"--fsync", "no"}, func(t *testing.T, p *node.Server) {
		playWatch(t, p.Addr, 4000, false)
	})
}

// After a restart no key is watched. A new WATCH works with the versions that were restored from
// the log.
func TestWatchAcrossRestarts(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further kill -9 test; see TestKillLosesNothingAcknowledged")
	t.Parallel()
	dir := t.TempDir()
	var m *watchModel
	for range 5 {
		p := node.NewServer(t, dir)
		if m == nil {
			m = newWatchModel(t, false)
		}
		m.connect(p.Addr)
		for range 200 {
			m.step()
		}
		p.Kill()
	}
}

// A real Redis agrees with the model, except in one case: see watchKey.
func TestWatchAgainstRedis(t *testing.T) {
	suite.Heavy(t, suite.Gate, "checks the expectations of another test against Redis")
	t.Parallel()
	playWatch(t, redistest.Start(t), 4000, true)
}

func playWatch(t *testing.T, addr string, steps int, redis bool) {
	m := newWatchModel(t, redis)
	m.connect(addr)
	for range steps {
		m.step()
	}
	if m.aborted < steps/400 || m.ran < steps/100 {
		t.Errorf("%d transactions ran, %d did not: the test proves little", m.ran, m.aborted)
	}
}

const watchDBs = 3

// watchModel holds the state of the keys, and which connection watches which keys.
type watchModel struct {
	t            *testing.T
	rng          *rand.Rand
	redis        bool
	keys         map[watchKey]*watchedKey
	conns        []*watcher
	ran, aborted int
	history      []string
}

// watchKey identifies a key. Redis permanently marks a watched key as modified. Millrace compares versions instead, so a missing key
// that is created and deleted again counts as unchanged.
type watchKey struct {
	db   int
	name string
}

type watchedKey struct {
	kind    string // "string", "stream", or "" if missing
	version int64  // global sequence number of its last change
	expires bool
	blank   bool // an empty string
	entries int
}

// watcher is a connection of the model.
type watcher struct {
	*node.FrameConn
	db      int
	multi   bool
	queue   []string
	watches map[watchKey]watchedKey
}

func newWatchModel(t *testing.T, redis bool) *watchModel {
	return &watchModel{t: t, rng: rand.New(rand.NewPCG(node.StartSeed(t), 8)), redis: redis, keys: map[watchKey]*watchedKey{}}
}

func (m *watchModel) connect(addr string) {
	m.t.Helper()
	m.conns = nil
	for i := range 4 {
		s, err := node.DialFrames(addr, []wire.Proto{wire.RESP2, wire.RESP3}[i%2])
		if err != nil {
			m.t.Fatal(err)
		}
		m.t.Cleanup(func() { s.Close() })
		m.conns = append(m.conns, &watcher{FrameConn: s, watches: map[watchKey]watchedKey{}})
	}
}

func (m *watchModel) key(db int, name string) *watchedKey {
	k := m.keys[watchKey{db, name}]
	if k == nil {
		k = &watchedKey{}
		m.keys[watchKey{db, name}] = k
	}
	return k
}

var watchedChanges atomic.Int64

// touch marks the key as changed.
func (k *watchedKey) touch() { k.version = watchedChanges.Add(1) }

// set sets the key's type, or deletes the key if kind is "", and marks it as changed.
func (k *watchedKey) set(kind string) {
	k.touch()
	k.kind, k.expires, k.blank, k.entries = kind, false, false, 0
}

// do sends a command and returns its reply.
func (m *watchModel) do(c *watcher, text string) *resptest.Frame {
	m.t.Helper()
	for i := range m.conns {
		if m.conns[i] == c {
			if text != "PING" {
				m.history = append(m.history, fmt.Sprintf("%c> %s", 'A'+i, text))
			}
		}
	}
	f, err := c.Ask(watchWords(text)...)
	if err != nil {
		m.t.Fatalf("%s: %v", text, err)
	}
	return f
}

// watchWords returns the words of a command. Two single quotes stand for an empty word.
func watchWords(text string) []string {
	words := strings.Fields(text)
	for i, w := range words {
		if w == "''" {
			words[i] = ""
		}
	}
	return words
}

// want fails the test if ok is false, and shows all commands since the last FLUSHALL.
func (m *watchModel) want(ok bool, format string, args ...any) {
	m.t.Helper()
	if !ok {
		m.t.Fatalf("%s\n%s", fmt.Sprintf(format, args...), strings.Join(m.history[max(0, len(m.history)-400):], "\n"))
	}
}

func (m *watchModel) step() {
	m.t.Helper()
	c := m.conns[m.rng.IntN(len(m.conns))]
	switch n := m.rng.IntN(100); {
	case n < 15 && !c.multi:
		name := m.name()
		m.want(m.do(c, "WATCH "+name).Text == "OK", "WATCH")
		if at := (watchKey{c.db, name}); !c.watching(at) {
			c.watches[at] = *m.key(c.db, name)
		}
	case n < 25 && !c.multi:
		m.want(m.do(c, "MULTI").Text == "OK", "MULTI")
		c.multi = true
	case n < 40 && c.multi:
		m.exec(c)
	case n < 43 && c.multi:
		m.do(c, "DISCARD")
		c.forget()
	case n < 45 && !c.multi:
		m.do(c, "UNWATCH")
		c.forget()
	case n < 50 && !c.multi:
		c.db = m.rng.IntN(watchDBs)
		m.do(c, fmt.Sprint("SELECT ", c.db))
	case n < 52 && !c.multi:
		m.expire(c)
	default:
		text := m.draw()
		f := m.do(c, text)
		if c.multi {
			m.want(f.Text == "QUEUED", "%s: %v", text, f)
			c.queue = append(c.queue, text)
			return
		}
		m.apply(c.db, text)
	}
}

func (w *watcher) watching(at watchKey) bool {
	_, ok := w.watches[at]
	return ok
}

func (w *watcher) forget() { w.multi, w.queue, w.watches = false, nil, map[watchKey]watchedKey{} }

func (m *watchModel) exec(c *watcher) {
	m.t.Helper()
	var changed []string
	for at, was := range c.watches {
		is := m.key(at.db, at.name)
		if is.version != was.version && (m.redis || is.kind != "" || was.kind != "") {
			changed = append(changed, fmt.Sprintf("%v from %+v to %+v", at, was, *is))
		}
	}
	f := m.do(c, "EXEC")
	null := f.Null || f.Kind == '_'
	m.want(null == (changed != nil), "EXEC: %v, changed: %v, watched: %v", f, changed, c.watches)
	if null {
		m.aborted++
	} else {
		m.ran++
		for _, text := range c.queue {
			m.apply(c.db, text)
		}
	}
	c.forget()
}

// expire waits until a key has expired, without any command on it.
func (m *watchModel) expire(c *watcher) {
	m.t.Helper()
	name := m.name()
	f := m.do(c, "PEXPIRE "+name+" 2")
	k := m.key(c.db, name)
	m.want((f.Text == "1") == (k.kind != ""), "PEXPIRE %s: %v", name, f)
	if k.kind != "" {
		k.touch()
		for end := time.Now().Add(5 * time.Millisecond); time.Now().Before(end); {
			m.do(m.conns[0], "PING") // just lets time pass
		}
		k.set("")
	}
}

func (m *watchModel) name() string { return []string{"a", "b", "c"}[m.rng.IntN(3)] }

// draw returns a random command. %s stands for names, %d for databases.
func (m *watchModel) draw() string {
	shapes := []string{
		"SET %s 1", "SET %s 1", "SET %s 1 NX", "SET %s 1 XX", "SETNX %s 1", "GETSET %s 1", "INCR %s", "APPEND %s ''", "SETRANGE %s 0 ''", "GET %s", "GETDEL %s", "GETEX %s", "GETEX %s PERSIST",
		"DEL %s", "UNLINK %s", "TOUCH %s", "EXPIRE %s 1000", "PERSIST %s", "PEXPIREAT %s 1", "SET %s 1 PXAT 1", "SET %s 1 EX 1000", "RENAME %s %s", "RENAMENX %s %s", "COPY %s %s", "COPY %s %s REPLACE",
		"MOVE %s %d", "SWAPDB %d %d", "FLUSHDB", "XADD %s * f v", "XADD %s * f v", "XADD %s NOMKSTREAM * f v", "XTRIM %s MAXLEN 0", "XDEL %s 1-1", "XGROUP CREATE %s g 0", "XGROUP DESTROY %s g",
		"XREADGROUP GROUP g c STREAMS %s >", "XACK %s g 1-1", "XSETID %s 99999999999999-0", "XLEN %s", "MSET %s 1 %s 1", "MSETNX %s 1 %s 1", "PING",
	}
	text := shapes[m.rng.IntN(len(shapes))]
	if m.rng.IntN(60) == 0 {
		text = "FLUSHALL"
	}
	for strings.Contains(text, "%s") {
		text = strings.Replace(text, "%s", m.name(), 1)
	}
	for strings.Contains(text, "%d") {
		text = strings.Replace(text, "%d", fmt.Sprint(m.rng.IntN(watchDBs)), 1)
	}
	return text
}
