package reshard_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
	"weak"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/commands/control"
	"github.com/millrace-io/millrace/internal/state/hashslot"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/cluster/meta"
	"github.com/millrace-io/millrace/server/cluster/rpc/rpctest"
	"github.com/millrace-io/millrace/server/partitions/fsm"
	"github.com/millrace-io/millrace/server/partitions/reshard"
	"github.com/millrace-io/millrace/server/routing"
)

var table = control.NewTable()

// replica is a partition with real state. All nodes share it, so it is always fully replicated.
type replica struct {
	mu      sync.Mutex
	machine *commands.Machine
	index   uint64
	saveErr error // of SaveBatch
	// proposed, if not nil, is called before Propose returns.
	proposed func(args [][]byte)
}

func (r *replica) apply(request commands.Request) (err error) {
	r.WithMachine(func(m *commands.Machine) {
		r.index++
		m.Begin(r.index, 1000)
		if request.Command == nil {
			err = m.ApplyInternal(request, 0)
		} else {
			m.Apply(request, 0, nil)
		}
	})
	return err
}

func (r *replica) Propose(_ context.Context, requests ...*replication.Request) error {
	if r.proposed != nil {
		defer r.proposed(requests[0].Args)
	}
	return r.apply(commands.Request{Args: requests[0].Args})
}

func (r *replica) WithMachine(f func(*commands.Machine)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	f(r.machine)
}

func (r *replica) Ownership() (h keyspace.Ownership) {
	r.WithMachine(func(m *commands.Machine) { h = m.Ownership() })
	return h
}

func (r *replica) keys() (n int) {
	r.WithMachine(func(m *commands.Machine) { n = m.State().DB(0).Len() })
	return n
}

func (r *replica) Commands() *commands.View                          { return r.machine.View() }
func (r *replica) SaveBatch(context.Context, keyspace.BatchID) error { return r.saveErr }
func (*replica) Leads() bool                                         { return true }
func (*replica) Level() uint32                                       { return table.Level() }
func (*replica) Applied() uint64                                     { return 1 }
func (*replica) LastIndex() uint64                                   { return 1 }
func (*replica) Voters() []uint64                                    { return []uint64{1, 2} }
func (*replica) Clock() int64                                        { return 1000 }
func (*replica) Unarchived(uint64) bool                              { return false }

// world is a cluster of two nodes whose partition 0 is split into partitions 1 and 2. Node 1 leads all of them.
type world struct {
	reshard.Meta
	reshard.Observer
	state    atomic.Pointer[meta.State]
	replicas [3]*replica
	down     atomic.Bool // node 2
	damaged  atomic.Bool // the logs need lost packs
	leader   *reshard.Resharder
}

func (w *world) Operate(_ context.Context, words ...string) error {
	next := w.State().Clone()
	_, err := next.Apply(bytes.Split([]byte(strings.Join(words, "\x00")), []byte{0}))
	w.state.Store(next)
	return err
}

func (w *world) Topology() *commands.Topology {
	return commands.NewTopology(1, 1, nil, []commands.ClusterPartition{{Leader: 2}})
}

func (w *world) State() *meta.State                                 { return w.state.Load() }
func (w *world) Replica(id replication.PartitionID) reshard.Replica { return w.replicas[id] }
func (*world) HasInterrupted() bool                                 { return false }

func (w *world) UpNodes() []uint64 {
	if w.down.Load() {
		return []uint64{1}
	}
	return []uint64{1, 2}
}
func (w *world) RestartNeedsSnapshot() bool                                           { return w.damaged.Load() }
func (*world) Follows() bool                                                          { return false }
func (*world) AwaitVersion(context.Context, replication.PartitionID, uint64) error    { return nil }
func (*world) PauseBroadcasts(context.Context, replication.PartitionID, uint64) error { return nil }

const keys = 10_000 // several batches

// splitting returns a world in which a split at the middle has been started.
func splitting(t *testing.T) *world {
	w, batches := new(world), new(fsm.BatchStore)
	w.state.Store(new(meta.State))
	for i := range w.replicas {
		m := commands.NewMachine(table, 1, slog.New(slog.DiscardHandler))
		m.AtLevel(table.Level())
		m.SetInitialSlots(hashslot.InitialRange(i, 1), batches)
		w.replicas[i] = &replica{machine: m}
	}
	for i := range keys {
		args := bytes.Fields(fmt.Appendf(nil, "SET %d v", i))
		set, _ := table.Resolve(args)
		_ = w.replicas[0].apply(commands.Request{Command: set, Args: args}) // only internal commands return errors
	}
	var network rpctest.Network
	for _, node := range []uint64{2, 1} {
		w.leader = reshard.New(reshard.Options{
			RPC: network.Add(node), Meta: w, Links: w, Observer: w, Replicas: w, Router: w, CrossSlotUse: new(routing.CrossSlotUse), Logger: slog.New(slog.DiscardHandler),
		})
	}
	err := w.Operate(t.Context(), meta.CmdBegin, "c", "1", meta.FormatID(1), "a:1", "a:2", "")
	if err := errors.Join(err, w.leader.Split(t.Context(), 0, commands.Halves)); err != nil {
		t.Fatal(err)
	}
	return w
}

// run drives migrations for ten simulated seconds, as a new leader does.
func (w *world) run(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	w.leader.RunMigrations(ctx)
}

func (w *world) expectHalves(t *testing.T) {
	t.Helper()
	low, high, layout := w.replicas[1], w.replicas[2], w.State().Layout()
	if low.keys()+high.keys() != keys || min(low.keys(), high.keys()) < keys*4/10 {
		t.Errorf("the partitions have %d and %d keys", low.keys(), high.keys())
	}
	if len(w.State().Migrations()) > 0 || layout[1].Assignment != low.Ownership().Assignment || layout[2].Assignment != high.Ownership().Assignment {
		t.Errorf("the meta group has %+v, the partitions %+v and %+v", layout, low.Ownership(), high.Ownership())
	}
}

func TestSplitWaitsForAVoterThatIsDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := splitting(t)
		w.down.Store(true)
		w.run(t)
		if reason, stalled := w.leader.Obstacle(0); !strings.HasSuffix(reason, "is down") || !stalled || w.replicas[0].keys() < keys {
			t.Errorf("obstacle %q, stalled %v, %d keys are left", reason, stalled, w.replicas[0].keys())
		}
		w.down.Store(false)
		w.run(t)
		w.expectHalves(t)
	})
}

func TestSplitPausesForTheSnapshotAfterALoss(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := splitting(t)
		w.replicas[0].proposed = func([][]byte) { w.damaged.Store(true) } // after the first batch
		w.run(t)
		if source := w.replicas[0].Ownership(); source.HasPendingExport() || source.Version != 1 {
			t.Errorf("the source is %+v, want it free to take a snapshot after one batch", source)
		}
		w.replicas[0].proposed = nil
		w.damaged.Store(false)
		w.run(t)
		w.expectHalves(t)
	})
}

func TestSplitEndsOnlyWhenTheTargetHasASnapshot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := splitting(t)
		w.replicas[1].saveErr = errors.New("disk full")
		w.run(t)
		if reason, _ := w.leader.Obstacle(0); !strings.HasSuffix(reason, "disk full") || !w.replicas[0].Ownership().HasPendingExport() {
			t.Errorf("obstacle %q, source %+v", reason, w.replicas[0].Ownership())
		}
		w.replicas[1].saveErr = nil
		w.run(t)
		w.expectHalves(t)
	})
}

// Every replica of the first target would halt at that request, because the batch is not kept for it.
func TestDeposedLeaderImportsNoBatchOfALaterMigration(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := splitting(t)
		w.replicas[2].saveErr = errors.New("disk full")
		w.replicas[0].proposed = func([][]byte) {
			w.replicas[0].proposed = nil
			w.run(t) // the next leader
			w.replicas[1].proposed = func(args [][]byte) { t.Errorf("after its migration, partition 1 is sent %q", args) }
		}
		w.run(t)
		w.replicas[2].saveErr = nil
		w.run(t)
		w.expectHalves(t)
	})
}

// A dropped replica holds its state in memory, and keeps its deleted pack files open.
func TestFinishedMigrationDoesNotRetainItsReplicas(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := splitting(t)
		go w.leader.RunMigrations(t.Context())
		time.Sleep(10 * time.Second) // simulated
		synctest.Wait()
		w.expectHalves(t)

		source, target := weak.Make(w.replicas[0]), weak.Make(w.replicas[2])
		clear(w.replicas[:])
		runtime.GC()
		if source.Value() != nil || target.Value() != nil {
			t.Error("the replicas are still reachable")
		}
	})
}
