package golden

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/testing/inprocess"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/server/assembly"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/storage/vfs"
)

const patience = waittest.Patience

// machine is the simulated host on which old data directories are opened. Its clock starts an hour after they were written, so the
// same keys are expired whenever the test runs. Its nodes reach each other at their original addresses, wherever they actually listen.
// No other address is ever dialled.
type machine struct {
	kind  kind
	dir   string
	ahead time.Duration   // offset from the real clock; usually negative
	table *commands.Table // the command table to use; nil for the current one
	disk  vfs.FS          // nil for the real one

	mu     sync.Mutex // guards listen
	listen map[string]string
}

func newMachine(k kind, dir string, written time.Time) *machine {
	return &machine{kind: k, dir: dir, ahead: time.Until(written.Add(time.Hour)), listen: map[string]string{}}
}

// running is a node that runs the current code.
type running struct {
	*assembly.Node
	*inprocess.Process
}

// start starts a node on each data directory, and returns once all of them serve clients.
func (m *machine) start(t *testing.T) (nodes []*running) {
	t.Helper()
	for i := range m.kind.nodes() {
		nodes = append(nodes, m.launch(t, i))
	}
	for _, n := range nodes {
		n.AwaitReady(t)
	}
	return nodes
}

func (m *machine) launch(t *testing.T, i int) *running {
	c := config.Default()
	c.Dir, c.Addr, c.EnableDebugCommand, c.LogSegmentBytes = filepath.Join(m.dir, m.kind.nodes()[i]), "127.0.0.1:0", config.DebugYes, 1<<20
	c.HTTPAddr, c.Partitions = "", partitions
	if m.kind.clustered() {
		c.ClusterAddr, c.ClusterSecret = m.kind.members[i], secret
		c.ElectionTimeout = 3 * time.Second // parallel tests replay logs in this process, and delay heartbeats beyond the default
		if m.table != nil {                 // a restart, from snapshots
			c.ElectionTimeout = time.Second
		}
	}
	n, outside := new(running), m.outside()
	logger := slog.New(slog.NewTextHandler(t.Output(), nil)).With("on", i)
	n.Process = inprocess.Start(t, inprocess.Open(func(ctx context.Context) (_ inprocess.Node, err error) {
		n.Node, err = assembly.Open(ctx, outside, c, logger)
		return n.Node, err
	}))
	return n
}

// stop stops the nodes one at a time, because each hands off its leadership. They must stop cleanly.
func (m *machine) stop(t *testing.T, nodes []*running) {
	t.Helper()
	for i, n := range nodes {
		if err := n.Stop(t); err != nil {
			t.Fatalf("node %d: %v", i, err)
		}
	}
}

// reopen restarts the nodes with the given command table, and checks that their state is unchanged.
func (m *machine) reopen(t *testing.T, nodes []*running, table *commands.Table) []*running {
	t.Helper()
	before := freeze(t, nodes)
	m.stop(t, nodes)
	m.table = table
	nodes = m.start(t)
	for i, n := range nodes {
		if after := digest(t, n.Addr); after != before {
			t.Errorf("node %d, opened at level %d: the state differs", i, table.Level())
		}
	}
	return nodes
}

// freeze waits until maintenance has converted the groups, and returns the digest. It pauses the nodes, so that they log no buffered
// reads afterward.
func freeze(t *testing.T, nodes []*running) string {
	t.Helper()
	last := ""
	waittest.Until(t, "the state stays the same", func() bool {
		previous := last
		awaitWrites(t, nodes[0].Addr) // takes as long as a step of maintenance
		last = digest(t, nodes[0].Addr)
		return last == previous
	})
	for _, n := range nodes {
		c := redis.NewClient(&redis.Options{Addr: n.Addr, ReadTimeout: patience})
		must.OK(t, errors.Join(c.Do(t.Context(), "CLIENT", "PAUSE", patience.Milliseconds(), "WRITE").Err(), c.Close()))
	}
	return digest(t, nodes[0].Addr)
}

func (m *machine) outside() assembly.Outside {
	return assembly.Outside{
		FS: m.disk, Table: m.table,
		Wall: func() time.Time { return time.Now().Round(0).Add(m.ahead) },
		Listen: func(addr string) (net.Listener, error) {
			l, err := net.Listen("tcp", "127.0.0.1:0")
			if err == nil {
				m.mu.Lock()
				defer m.mu.Unlock()
				m.listen[addr] = l.Addr().String()
			}
			return l, err
		},
		Dial: func(ctx context.Context, addr string) (net.Conn, error) {
			m.mu.Lock()
			today, ok := m.listen[addr]
			m.mu.Unlock()
			if !ok {
				return nil, fmt.Errorf("no node listens at %s", addr)
			}
			return new(net.Dialer).DialContext(ctx, "tcp", today)
		},
	}
}
