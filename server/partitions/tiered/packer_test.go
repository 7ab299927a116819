package tiered_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/commands/control"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/cluster/rpc"
	"github.com/millrace-io/millrace/server/cluster/rpc/rpctest"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/partitions/tiered"
	"github.com/millrace-io/millrace/storage/snapshot"
	"github.com/millrace-io/millrace/storage/vfs"
)

var table = control.NewTable()

// node has one partition with real state, and a store on a disk in memory.
type node struct {
	mu        sync.RWMutex
	machine   *commands.Machine
	index     uint64
	snapshots []snapshot.Info
	peers     []uint64
	reserve   int64        // of the disk
	other     atomic.Int64 // memory apart from stream entries
	bytesRead atomic.Int64 // from the disk
	live      *config.Live
	disk      *vfs.Mem
	store     *tiered.Store
	replica   *tiered.Replica
	packer    *tiered.Packer

	writeDelay atomic.Int64 // of each write to the disk
	fault      atomic.Pointer[func(vfs.Op) error]
}

func (n *node) apply(request commands.Request) (reply []byte, err error) {
	n.WithWriteLock(func() {
		n.index++
		n.machine.Begin(n.index, 1000)
		state := n.machine.State()
		before := state.StreamSums().Recent
		if request.Command == nil {
			err = n.machine.ApplyInternal(request, 0)
		} else {
			reply, _ = n.machine.Apply(request, 0, nil)
		}
		n.replica.Update()
		if made := state.TakePacks(); made != nil {
			n.replica.Enqueue(made, before-state.StreamSums().Recent, false)
		}
	})
	return reply, err
}

func (n *node) do(line string) string {
	return n.doArgs(bytes.Fields([]byte(line))...)
}

func (n *node) doArgs(args ...[]byte) string {
	command, _ := table.Resolve(args)
	reply, _ := n.apply(commands.Request{Command: command, Args: args})
	return string(reply)
}

func (n *node) Propose(_ context.Context, requests ...*replication.Request) (err error) {
	for _, r := range requests {
		_, failed := n.apply(commands.Request{Args: r.Args})
		err = errors.Join(err, failed)
	}
	return err
}

func (n *node) WithWriteLock(f func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	f()
}

func (n *node) WithMachine(f func(*commands.Machine)) { n.WithWriteLock(func() { f(n.machine) }) }
func (n *node) ReadLock() replication.ReadLock        { return &n.mu }
func (*node) Snapshotting() bool                      { return false }
func (n *node) Used() int64                           { return n.replica.Sums().Recent + n.store.Unwritten() + n.other.Load() }
func (n *node) Max() int64                            { return n.live.Config().MaxMemory }
func (n *node) Snapshots() ([]snapshot.Info, bool)    { return n.snapshots, true }
func (*node) Leads() bool                             { return true }
func (*node) Serving() bool                           { return true }
func (*node) Dataset() int64                          { return 0 }
func (*node) PacksInTransit() bool                    { return false }
func (*node) CopySpace() tiered.Space                 { return tiered.UnlimitedSpace() }
func (*node) PackSpace() int64                        { return 1 << 40 }
func (*node) SnapshotSpace() int64                    { return 1 << 40 }
func (*node) Free() (int64, error)                    { return 1 << 40, nil }
func (n *node) LogReserve(*config.Config) int64       { return n.reserve }
func (n *node) Reachable() []uint64                   { return n.peers }

func (*node) Levels() (lowest, highest uint32) { return table.Level(), table.Level() }

func (n *node) Commands() (v *commands.View) {
	n.WithWriteLock(func() { v = n.machine.View() })
	return v
}

func (n *node) TryCommands() *commands.View { return n.Commands() }

func (n *node) Applied() (index uint64) {
	n.WithWriteLock(func() { index = n.index })
	return index
}

// snapshot makes the current state the only snapshot.
func (n *node) snapshot(t *testing.T) {
	n.snapshots = []snapshot.Info{{Meta: snapshot.Meta{Index: n.index}}}
	must.OK(t, n.replica.Pin(n.index, n.Commands().State()))
}

func (n *node) onDisk(op vfs.Op) error {
	if op.Kind == vfs.OpRead {
		n.bytesRead.Add(int64(op.N))
	} else if op.N > 0 {
		time.Sleep(time.Duration(n.writeDelay.Load()))
	}
	if fault := n.fault.Load(); fault != nil {
		return (*fault)(op)
	}
	return nil
}

const budget = 1 << 20

func newNode(t *testing.T, peers *rpc.Peers) *node {
	logger, disk, settings := slog.New(slog.DiscardHandler), vfs.NewMem(), config.Default()
	settings.MaxMemory = 2 * budget
	must.OK(t, vfs.MakeFolder(disk, "data"))
	n := &node{machine: commands.NewMachine(table, 1, logger), disk: disk, live: config.NewLive(settings)}
	store, err := tiered.Open(vfs.WithFaults(disk, n.onDisk), "data", logger)
	must.OK(t, err)
	n.store = store
	n.machine.AtLevel(table.Level())
	n.machine.SetGroup(1)
	n.replica = store.NewReplica(n, n.machine, 1)
	n.packer = store.NewPacker(tiered.PackerOptions{Live: n.live, Node: n, Disk: n, Memory: n, Table: table, Logger: logger})
	n.packer.SetReplicas([]*tiered.Replica{n.replica})
	store.Join(peers, n)
	go store.Run(t.Context())
	return n
}

// withColdEntries returns a node whose packer has had time to move 4 MB of a stream to disk.
func withColdEntries(t *testing.T, peers *rpc.Peers) *node {
	n := newNode(t, peers)
	for i := range 4000 {
		n.do(fmt.Sprintf("XADD s %d-1 f %01000d", i, i))
	}
	n.run(t, 5*time.Second)
	return n
}

func TestPackerKeepsMemoryWithinTheBudget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := withColdEntries(t, new(rpctest.Network).Add(1))
		if sums := n.replica.Sums(); sums.Sealed > budget || sums.Packs == 0 {
			t.Errorf("%+v", sums)
		}
		if got := n.do("XRANGE s 7 7"); !strings.Contains(got, fmt.Sprintf("%01000d", 7)) || n.store.Stats().Reads == 0 {
			t.Errorf("a cold entry is %.80q, after %d disk reads", got, n.store.Stats().Reads)
		}
	})
}

func TestSweepKeepsPacksWhileASnapshotListsThem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := withColdEntries(t, new(rpctest.Network).Add(1))
		stored := n.store.Stored()
		n.snapshot(t)
		n.do("DEL s")
		must.OK(t, n.packer.Sweep())
		if n.store.Stored() != stored || !n.packer.SnapshotDue() {
			t.Errorf("%d of %d bytes are left, or no snapshot is due to free them", n.store.Stored(), stored)
		}
		n.snapshot(t)
		must.OK(t, n.packer.Sweep())
		if n.store.Stored() != 0 {
			t.Errorf("%d bytes are left after the next snapshot", n.store.Stored())
		}
	})
}

func TestFollowerFetchesEachPackOnceThoughTheLeaderChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network rpctest.Network
		old, follower := withColdEntries(t, network.Add(1)), newNode(t, network.Add(2))
		follower.peers = []uint64{1}
		follower.writeDelay.Store(int64(time.Millisecond))
		names := must.Get(old.store.NamesOf(old.Commands().State()))(t)

		var supplies sync.WaitGroup
		defer supplies.Wait()
		supplies.Go(func() { _ = old.store.Supply(t.Context(), 2, 1, old.index, names, true) }) // its offer is replaced
		synctest.Wait()
		must.OK(t, old.store.Supply(t.Context(), 2, 1, old.index+1, names, true))
		supplies.Wait()

		if got, want := follower.store.Stats(), old.store.Stats(); got.Dead > 0 || got.Files > want.Files*3/2 {
			t.Errorf("the follower has %d bytes of files, of which %d are dead; the leader has %d", got.Files, got.Dead, want.Files)
		}
	})
}

func TestFollowerFetchesThePacksOfASnapshotIfTheyFit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network rpctest.Network
		leader, follower := withColdEntries(t, network.Add(1)), newNode(t, network.Add(2))
		leader.snapshot(t)
		for _, space := range []int64{budget, 1 << 40} {
			follower.store.LimitFetches(func() int64 { return space })
			_, err := leader.replica.Supply(t.Context(), 2)
			if fits := space > budget; (err == nil) != fits || (follower.store.Stored() == leader.store.Stored()) != fits {
				t.Errorf("with %d bytes free: %v, and the follower has %d bytes", space, err, follower.store.Stored())
			}
		}
	})
}
