package assembly

import (
	"context"
	"math/rand/v2"
	"reflect"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/replication/raftstore"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/servertest"
	"github.com/millrace-io/millrace/storage/vfs"
)

const workers = 3

// ordeal is a node that dies again and again, and its clients, which remember what was
// acknowledged. All entries move to disk again and again.
type ordeal struct {
	t       *testing.T
	rng     *rand.Rand
	mode    config.Fsync
	workers []*worker
}

func newOrdeal(t *testing.T, rng *rand.Rand, mode config.Fsync) *ordeal {
	o := &ordeal{t: t, rng: rng, mode: mode}
	for i := range workers {
		o.workers = append(o.workers, newWorker(i))
	}
	return o
}

func (o *ordeal) settings(c *config.Config) {
	c.Fsync = o.mode
	servertest.ByHand(c)
	c.StreamNodeMaxEntries = 2
}

// live runs a node on disk while the workers write, up to a number of operations of the disk. It
// returns the copy of the disk that picture makes at that moment.
func (o *ordeal) live(disk *vfs.Mem, steps int, picture func(*vfs.Mem) *vfs.Mem) *vfs.Mem {
	o.t.Helper()
	fz := newFreezer(steps)
	dead := new(atomic.Bool)
	p := launch(o.t, vfs.WithFaults(disk, fz.hook), servertest.Config(o.settings))
	var wg sync.WaitGroup
	var clients []*servertest.Client
	select {
	case <-p.Ready:
		for _, w := range o.workers {
			c := dial(o.t, p)
			clients = append(clients, c)
			w.dead = dead
			rng := rand.New(rand.NewPCG(o.rng.Uint64(), 1))
			wg.Go(func() { w.work(c, rng, 30, o.between(p, w)) })
		}
	case <-fz.reached:
	case <-p.Done:
		o.t.Fatalf("the node ended: %v", p.Err)
	}
	idle := make(chan struct{})
	go func() { wg.Wait(); close(idle) }()
	if len(clients) == 0 {
		<-fz.reached
	}
	select {
	case <-fz.reached:
		if len(clients) > 0 {
			drained(o.t, p)
		}
	case <-idle: // the workers are done: the node dies while it is idle
	}
	dead.Store(true)
	next := picture(disk)
	fz.release()
	for _, c := range clients {
		c.Close()
	}
	<-idle
	if err := p.stop(o.t); err != nil {
		o.t.Errorf("stop: %v", err)
	}
	return next
}

// pack moves all entries to disk, and checks the stream of a worker.
func (o *ordeal) pack(p *process, w *worker) {
	if err := p.partitions.Packer.PackAll(context.Background(), true); err != nil {
		o.t.Errorf("pack: %v", err)
	}
	if f, _ := p.collector.Streams.Stats(0, []byte(w.key)); f != nil && f.OnDisk != f.Length {
		o.t.Errorf("only %d of %d entries are cold", f.OnDisk, f.Length)
	}
}

// between has the first worker take a snapshot now and then, and the second pack.
func (o *ordeal) between(p *process, w *worker) func(int) {
	return func(batch int) {
		if w == o.workers[1] && batch%2 == 1 {
			o.pack(p, w)
		}
		if w == o.workers[0] && batch%7 == 6 {
			if err := p.Snapshot(); err != nil {
				o.t.Errorf("snapshot: %v", err)
			}
		}
	}
}

// check starts a node on disk and compares what it serves.
func (o *ordeal) check(disk *vfs.Mem, least func(*worker) int) {
	o.t.Helper()
	p := start(o.t, disk, o.settings)
	c := dial(o.t, p)
	for _, w := range o.workers {
		w.check(o.t, c, least(w))
	}
	if err := p.stop(o.t); err != nil {
		o.t.Errorf("stop: %v", err)
	}
}

func all(w *worker) int       { return w.acked }
func none(*worker) int        { return 0 }
func (o *ordeal) moment() int { return o.rng.IntN(220) }

func (o *ordeal) powerLoss(m *vfs.Mem) *vfs.Mem { return m.Crash(o.rng) }
func kill(m *vfs.Mem) *vfs.Mem                  { return m.KillProcess() }

// With fsync always a power loss at any moment loses nothing acknowledged, and duplicates nothing.
// Nor does a further power loss while the node recovers.
func TestPowerLossLosesNothingAcknowledged(t *testing.T) {
	t.Parallel()
	seeds(t, func(t *testing.T, rng *rand.Rand) {
		o := newOrdeal(t, rng, config.FsyncAlways)
		disk := newDisk()
		for range 3 {
			disk = o.live(disk, o.moment(), o.powerLoss)
			disk = o.dieStarting(disk)
			o.check(disk.KillProcess(), all)
			if t.Failed() {
				return
			}
		}
	})
}

// Nor does it while packs are written, named by snapshots, swept and copied.
func TestPowerLossLosesNoPack(t *testing.T) {
	t.Parallel()
	seeds(t, func(t *testing.T, rng *rand.Rand) {
		o := newOrdeal(t, rng, config.FsyncAlways)
		disk := newDisk()
		for i := 0; i < 4 && !t.Failed(); i++ {
			disk = o.dieStarting(o.live(disk, 2*o.moment(), []func(*vfs.Mem) *vfs.Mem{o.powerLoss, kill}[i%2]))
			o.check(disk.KillProcess(), all)
		}
	})
}

// dieStarting starts a node on disk that loses its power during the start.
func (o *ordeal) dieStarting(disk *vfs.Mem) *vfs.Mem {
	fz := newFreezer(o.rng.IntN(16))
	p := launch(o.t, vfs.WithFaults(disk, fz.hook), servertest.Config(o.settings))
	select {
	case <-fz.reached:
	case <-p.Done:
		o.t.Fatalf("the node ended: %v", p.Err)
	case <-p.Ready: // the start took fewer steps
	}
	next := o.powerLoss(disk)
	fz.release()
	if err := p.stop(o.t); err != nil {
		o.t.Errorf("stop: %v", err)
	}
	return next
}

// kill -9 loses nothing with any fsync, as the system's page cache stays.
func TestKillLosesNothingInAnyMode(t *testing.T) {
	t.Parallel()
	for _, mode := range []config.Fsync{config.FsyncEverySec, config.FsyncNo} {
		t.Run(string(mode), func(t *testing.T) {
			seeds(t, func(t *testing.T, rng *rand.Rand) {
				o := newOrdeal(t, rng, mode)
				disk := newDisk()
				for range 2 {
					disk = o.live(disk, o.moment()/2, kill)
					o.check(disk.KillProcess(), all)
				}
			})
		})
	}
}

// With everysec and no a power loss may lose the latest writes, but only from the end: the writes
// of each client are there up to some point, and none after it. Term and vote are not lost.
func TestPowerLossWithoutSyncLeavesAPrefix(t *testing.T) {
	t.Parallel()
	for _, mode := range []config.Fsync{config.FsyncEverySec, config.FsyncNo} {
		t.Run(string(mode), func(t *testing.T) {
			seeds(t, func(t *testing.T, rng *rand.Rand) {
				o := newOrdeal(t, rng, mode)
				disk := newDisk()
				for range 2 {
					disk = o.live(disk, o.moment()/2, o.powerLoss)
					o.check(disk.KillProcess(), none)
				}
			})
		})
	}
}

// A node that was killed with kill -9 and has started again must sync what it finds before it
// serves it. Otherwise a later power loss could take back data that clients have seen.
func TestServedAfterKillSurvivesPowerLoss(t *testing.T) {
	t.Parallel()
	for _, mode := range []config.Fsync{config.FsyncAlways, config.FsyncEverySec, config.FsyncNo} {
		t.Run(string(mode), func(t *testing.T) {
			seeds(t, func(t *testing.T, rng *rand.Rand) {
				o := newOrdeal(t, rng, mode)
				disk := o.live(newDisk(), 20+o.moment()/2, kill)
				served, term := o.serve(disk)
				for _, w := range o.workers {
					w.steps, w.acked = nil, 0
				}
				again, after := o.serve(o.powerLoss(disk))
				if !reflect.DeepEqual(served, again) {
					t.Errorf("after the power loss %v, served before %v", again, served)
				}
				if after <= term {
					t.Errorf("term %d after the power loss, was %d", after, term)
				}
			})
		})
	}
}

// serve returns what a node on disk serves, and its term. It does not stop the node, but takes its
// disk away: fs stays as it was when the node served.
func (o *ordeal) serve(disk *vfs.Mem) (all []seen, term uint64) {
	o.t.Helper()
	fz := newFreezer(never)
	p := start(o.t, vfs.WithFaults(disk, fz.hook), fsync(o.mode))
	c := dial(o.t, p)
	for _, w := range o.workers {
		all = append(all, look(o.t, c, w.key))
	}
	fz.in(0)
	o.t.Cleanup(fz.release)
	return all, p.disk.Log.Group(raftstore.GroupOf(replication.PartitionID(0))).State().Term
}
