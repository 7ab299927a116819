package sim

import (
	"context"
	"errors"
	"fmt"
	"net"
	"runtime/pprof"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/testing/inprocess"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/replication/rafttest"
	"github.com/millrace-io/millrace/server/assembly"
	"github.com/millrace-io/millrace/server/cluster"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/storage/vfs"
)

// member is a simulated machine: a disk, a clock, addresses, and at most one running process. Only the test's goroutine modifies it.
type member struct {
	w         *world
	i         int
	bus, addr string
	disk      *vfs.Mem // disk of the current or next process
	clock     atomic.Int64
	diskDelay atomic.Int64  // the time that a sync takes, or hang
	skew      time.Duration // the offset of its clock after a boot
	process   *process      // nil while the node is down
	dead      []*process
	table     *commands.Table // command table of the version that it runs; nil for the current version
}

// process is one run of a node.
type process struct {
	*inprocess.Process
	m            *member
	disk         *vfs.Mem
	disconnected atomic.Bool   // killed, and disconnected from all nodes and clients
	dead         atomic.Bool   // its disk also rejects all writes
	failNextSync atomic.Bool   // syncs fail, up to the next one of the log
	stopping     chan struct{} // closed when a graceful stop begins
	doomed       atomic.Bool   // the process may exit on its own
	writes       atomic.Int64
	// Renames to a name with the suffix in refuses fail. spared is the number of such renames that are allowed first.
	refuses atomic.Pointer[string]
	spared  atomic.Int64

	raftFaults rafttest.Injector
	replicas   sync.Map // with world.intercepts, the stores of each *replication.Partition
}

var errDead = errors.New("the process is dead")

func newMember(w *world, i int) *member {
	return &member{w: w, i: i, bus: fmt.Sprintf("%sn%d:7000", w.name, i), addr: fmt.Sprintf("%sn%d:6379", w.name, i), disk: vfs.NewMem()}
}

// start starts the machine's process if there is none. It does not wait.
func (m *member) start() {
	if p := m.process; p != nil {
		select {
		case <-p.Done:
			m.dead, m.process = append(m.dead, p), nil
			m.disk = m.disk.KillProcess()
		default:
			return
		}
	}
	p := &process{stopping: make(chan struct{}), m: m, disk: m.disk}
	m.process = p
	m.clock.Store(int64(m.skew)) // a machine sets its clock when it boots
	m.w.trace.note("node %s%d starts", m.w.name, m.i)
	c := m.config()
	main := inprocess.Open(func(ctx context.Context) (inprocess.Node, error) { return p.open(ctx, c) })
	p.Process = inprocess.Launch(func(ctx context.Context, ready func(string)) error {
		pprof.SetGoroutineLabels(pprof.WithLabels(ctx, pprof.Labels("process", p.label())))
		var later *replication.LaterStartError
		var once sync.Once
		firstReady := func(addr string) { once.Do(func() { ready(addr) }) }
		err := main(ctx, firstReady)
		for errors.As(err, &later) || m.w.restartsOnHalt && errors.Is(err, replication.ErrStartAgain) && ctx.Err() == nil { // retry, as assembly.Run does
			err = main(ctx, firstReady)
		}
		m.w.trace.note("node %s%d has ended: %v", m.w.name, m.i, err)
		return err
	})
}

func (p *process) open(ctx context.Context, c *config.Config) (*assembly.Node, error) {
	return assembly.Open(ctx, assembly.Outside{
		FS: vfs.WithFaults(p.disk, p.disturb), Backups: p.backups(), Listen: p.listen, Dial: p.dial, Wall: p.m.wall, Table: p.m.table, CompareEvery: p.m.w.compareEvery,
		Intercept: p.interceptor(),
	}, c, p.m.w.trace.logger(fmt.Sprint(p.m.w.name, p.m.i)))
}

// config returns the node's configuration. The first node bootstraps the cluster, only once.
func (m *member) config() *config.Config {
	c := config.Default()
	c.Dir, c.Addr, c.ClusterAddr, c.ClusterSecret = "data", m.addr, m.bus, "open sesame"
	c.Listener, c.ProtectedMode, c.EnableDebugCommand, c.HTTPAddr = config.ListenerRedcon, false, config.DebugYes, ""
	c.Partitions, c.LogSegmentBytes, c.SnapshotLogBytes = m.w.parts, m.w.segmentBytes, m.w.snapshotBytes
	var others []string
	for _, o := range m.w.members {
		if o != m && (m.i > 0 || m.w.bootstrapped()) {
			others = append(others, o.bus)
		}
	}
	c.Join = strings.Join(others, ",")
	if m.w.standalone {
		c.ClusterAddr, c.ClusterSecret = "", ""
	}
	if m.w.tune != nil {
		m.w.tune(c)
	}
	return c
}

// bootstrapped reports whether the cluster has been created.
func (w *world) bootstrapped() bool { return w.members[1].process != nil || len(w.members[1].dead) > 0 }

// wall returns the machine's wall clock. It strips the monotonic reading, which Add would also shift.
func (m *member) wall() time.Time {
	return time.Now().Round(0).Add(time.Duration(m.clock.Load()))
}

func (p *process) disturb(op vfs.Op) error {
	if op.Kind == vfs.OpWrite {
		p.writes.Add(1)
	}
	p.awaitDisk(op)
	switch name := p.refuses.Load(); {
	case p.dead.Load():
		return vfs.ErrStopped
	case name != nil && op.Kind == vfs.OpRename && strings.HasSuffix(op.To, *name) && p.spared.Add(-1) < 0:
		return syscall.ENOSPC
	case (op.Kind == vfs.OpSync || op.Kind == vfs.OpDataSync) && p.failNextSync.Load():
		p.failNextSync.Store(!strings.HasPrefix(op.Path, "data/log/"))
		return syscall.EIO
	}
	return nil
}

// hang is the diskDelay of a disk on which no change completes.
const hang = time.Hour

func (p *process) awaitDisk(op vfs.Op) {
	delay := func() time.Duration { return time.Duration(p.m.diskDelay.Load()) }
	for op.Kind.Changes() && delay() == hang && !p.dead.Load() {
		time.Sleep(100 * time.Millisecond)
	}
	if d := delay(); d != hang && (op.Kind == vfs.OpSync || op.Kind == vfs.OpDataSync) {
		time.Sleep(d)
	}
}

func (p *process) listen(addr string) (net.Listener, error) {
	if p.disconnected.Load() {
		return nil, errDead
	}
	return p.m.w.network.Listen(addr)
}

func (p *process) dial(ctx context.Context, addr string) (net.Conn, error) {
	if p.disconnected.Load() {
		return nil, errDead
	}
	c, err := p.m.w.network.Dial(p.m.bus)(ctx, addr)
	if err == nil && p.disconnected.Load() { // killed during the dial, so Crash may have missed this connection
		_ = c.Close()
		return nil, errDead
	}
	return c, err
}

// kill kills the process. copyDisk creates the disk for the next process. The process is disconnected from the network first, so the
// copy contains everything that the process acknowledged.
func (m *member) kill(copyDisk func(*vfs.Mem) *vfs.Mem) {
	p := m.process
	if p == nil {
		return
	}
	m.w.trace.note("node %s%d is killed", m.w.name, m.i)
	p.doomed.Store(true)
	p.disconnected.Store(true)
	m.w.network.Crash(m.bus)
	m.w.network.Crash(m.addr)
	p.dead.Store(true)
	m.disk = copyDisk(m.disk)
	p.Cancel()
	m.dead, m.process = append(m.dead, p), nil
}

// stop stops the process gracefully, and waits for all processes that ever ran on this machine.
func (m *member) stop() {
	if p := m.process; p != nil {
		close(p.stopping)
		p.Cancel()
		<-p.Done
		if p.Err != nil && !p.doomed.Load() {
			m.w.t.Errorf("-seed %d: node %d ended with %v", m.w.seed, m.i, p.Err)
		}
		m.dead, m.process = append(m.dead, p), nil
		m.disk = m.disk.KillProcess()
	}
	for _, p := range m.dead {
		<-p.Done
	}
}

// ready waits until the node is ready.
func (m *member) ready() error {
	p := m.process
	select {
	case <-p.Ready:
		select {
		case <-p.Done:
			return m.ended(p)
		default:
			return nil
		}
	case <-p.Done:
		return m.ended(p)
	case <-time.After(startTimeout):
		return fmt.Errorf("node %d is not ready after %v", m.i, startTimeout)
	}
}

// ended returns an error that explains why a process exited unexpectedly.
func (m *member) ended(p *process) error {
	if p.doomed.Load() {
		return nil
	}
	return fmt.Errorf("node %d has ended: %v", m.i, p.Err)
}

// wipe gives the machine an empty disk, which makes it a new node. The old process must be dead or leaving the cluster.
func (m *member) wipe() error {
	if p := m.process; p != nil {
		select {
		case <-p.Done:
		case <-time.After(startTimeout):
			return fmt.Errorf("node %d was removed and still runs after %v", m.i, startTimeout)
		}
		if !errors.Is(p.Err, cluster.ErrRemoved) {
			return fmt.Errorf("node %d was removed and ended with %v", m.i, p.Err)
		}
		m.dead, m.process = append(m.dead, p), nil
	}
	m.disk = vfs.NewMem()
	return nil
}
