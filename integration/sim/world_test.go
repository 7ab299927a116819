package sim

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"time"

	"github.com/millrace-io/millrace/integration/chaos/history"
	"github.com/millrace-io/millrace/integration/chaos/workload"
	"github.com/millrace-io/millrace/replication/mesh/meshtest"
	"github.com/millrace-io/millrace/server/config"
)

const (
	// nodes is the default cluster size.
	nodes = 3
	// clientAddr is the address of all clients.
	clientAddr = "clients:1"
	// startTimeout is the time within which a node must be ready, and resumeIn the time within which a healed cluster must accept
	// writes.
	startTimeout = 2 * time.Minute
	resumeIn     = 2 * time.Minute
)

// world is a cluster and its clients, inside a bubble.
type world struct {
	t       *testing.T
	seed    uint64
	rng     *rand.Rand // chooses the faults
	network *meshtest.Network
	members []*member
	nodes   int // current cluster size
	trace   *trace
	load    *workload.Workload
	calm    bool // there are no faults, so no client may get an error
	jumps   bool // clocks jump
	parts   int
	// packEvery is the interval of withPacks, if a short run needs another than the default.
	packEvery time.Duration
	// compareEvery is the interval at which the replicas compare their states.
	compareEvery time.Duration
	// The nodes' snapshot-log-bytes and log-segment-bytes.
	snapshotBytes, segmentBytes int64
	restartsOnHalt              bool // a node restarts itself if a replica halts; otherwise that fails the test
	intercepts                  bool // process.raftFaults takes effect

	// name prefixes the addresses of a second cluster. A standalone node has no cluster-addr. tune, if not nil, adjusts each node's
	// settings.
	name       string
	standalone bool
	tune       func(*config.Config)
	bucket     *bucket     // if nil, each node backs up to its own disk
	bucketDown atomic.Bool // the bucket is unreachable from this cluster

	ops []history.Op
}

func newWorld(t *testing.T, seed uint64) *world {
	rng := rand.New(rand.NewPCG(seed, 0))
	w := &world{t: t, seed: seed, rng: rng, network: meshtest.New(), trace: newTrace(), jumps: rng.IntN(3) == 0, parts: 1 + 2*rng.IntN(2),
		snapshotBytes: 1 << 20, segmentBytes: 1 << 20, compareEvery: 2 * time.Second}
	w.grow(nodes)
	return w
}

// grow adds machines until the cluster has the given number.
func (w *world) grow(machines int) {
	for ; w.nodes < machines; w.nodes++ {
		w.members = append(w.members, newMember(w, w.nodes))
	}
	w.links()
}

// links sets the normal delay of all links.
func (w *world) links() {
	for i, m := range w.members {
		w.network.Delay(clientAddr, m.addr, 100*time.Microsecond)
		for _, n := range w.members[:i] {
			w.network.Delay(m.bus, n.bus, 200*time.Microsecond)
			w.network.Rate(m.bus, n.bus, 0)
		}
	}
}

// play runs a cluster with its clients while happens runs. It returns the violations.
func (w *world) play(happens func() error) (found []string) {
	defer w.end()
	if err := w.form(); err != nil {
		return []string{fmt.Sprint("form a cluster: ", err)}
	}
	if err := w.begin(); err != nil {
		return []string{fmt.Sprint("create the groups: ", err)}
	}
	err := w.withPacks(happens)
	if err == nil {
		err = w.resumed()
	}
	w.ops = w.load.Stop()
	if err != nil {
		return []string{err.Error()}
	}
	return append(w.check(), steps(w.truth().Healed, w.truth().LogIsBounded, w.truth().WithinBounds)...)
}

// truth returns the expected state of the cluster.
func (w *world) truth() *workload.Cluster {
	return &workload.Cluster{
		Nodes: w.nodes, Replicas: nodes, SnapshotBytes: w.snapshotBytes, SegmentBytes: w.segmentBytes,
		Connect: func(node int) (workload.Conn, error) { return w.connect(node) },
		Usage:   func(node int) (workload.Usage, error) { return w.members[node].process.usage() },
		Until: func(check func() error) error {
			return w.until(resumeIn, func() error {
				err := check()
				if err != nil {
					time.Sleep(time.Second) // the overview can be up to a second stale
				}
				return err
			})
		},
	}
}

// clients returns the workload options.
func (w *world) clients() workload.Options {
	return workload.Options{
		Seed: w.seed, Streams: 2, Producers: 2, Workers: 2, Readers: 1, Setters: 2, Counters: 1, Pipeliners: 1,
		MinPause: 20 * time.Millisecond, MaxPause: 200 * time.Millisecond, Pipeline: 11, Operations: 100,
		Block: 2 * time.Second, Era: 5 * time.Second, Hard: 50, Jumps: w.jumps,
		Connect: func(rng *rand.Rand) (workload.Conn, error) { return w.connect(rng.IntN(w.nodes)) },
	}
}

// movers returns the options for the clients that change partitions. Their keys must not exist yet, so each cluster uses different
// keys.
func (w *world) movers() workload.Options {
	o := w.clients()
	o.Prefix = w.name
	return o
}

// begin starts the clients.
func (w *world) begin() error {
	w.load = workload.New(w.clients())
	c, err := w.connect(0)
	if err != nil {
		return err
	}
	defer c.Close()
	if err := w.load.MakeGroups(c); err != nil {
		return err
	}
	w.load.Start()
	return nil
}

// form starts the nodes in order.
func (w *world) form() error {
	for _, m := range w.members {
		m.start()
		if err := m.ready(); err != nil {
			return err
		}
	}
	for i := range w.members {
		if w.standalone {
			break
		}
		if err := w.awaitVoter(i); err != nil {
			return err
		}
	}
	return nil
}

// end stops all nodes. All their goroutines must then have exited.
func (w *world) end() {
	for _, m := range w.members {
		m.stop()
	}
}

// heal repairs links and disks and starts the nodes that are down.
func (w *world) heal() error {
	w.trace.note("healed")
	w.network.HealAll()
	w.links()
	for _, m := range w.members {
		m.disk.SetLimit(0)
		m.diskDelay.Store(0)
		m.start()
	}
	var errs []error
	for _, m := range w.members {
		errs = append(errs, m.ready())
	}
	return errors.Join(errs...)
}

// wait sleeps for a random simulated duration between from and to.
func (w *world) wait(from, to time.Duration) {
	time.Sleep(from + time.Duration(w.rng.Int64N(int64(max(1, to-from)))))
}

// until polls cond until it returns nil or the timeout expires.
func (w *world) until(within time.Duration, cond func() error) (err error) {
	for began := time.Now(); time.Since(began) <= within; time.Sleep(50 * time.Millisecond) {
		err = cond()
		if err == nil {
			return nil
		}
	}
	return fmt.Errorf("still not after %v: %w", within, err)
}
