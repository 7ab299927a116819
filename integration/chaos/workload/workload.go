package workload

import (
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/integration/chaos/history"
)

// Group is the name of each stream's consumer group.
const Group = "crew"

// Options configures the number and behaviour of the clients. All fields are required unless noted otherwise.
type Options struct {
	Seed   uint64
	Prefix string // key prefix; may be empty

	Streams   int
	Producers int
	Workers   int // number of workers in each stream's group
	Readers   int
	Setters   int
	Counters  int

	// Pipeliners is the number of clients that send deep pipelines, and Topics makes them use topics
	// too. Both fields are optional.
	Pipeliners int
	Topics     bool

	MinPause, MaxPause time.Duration // shortest and longest pause between two operations of a client
	Pipeline           int           // maximum number of XADDs in a pipeline
	Operations         int           // maximum number of operations per connection
	Block              time.Duration // maximum BLOCK timeout
	Era                time.Duration // interval at which strings switch to new keys, to keep each key's history short
	Hard               uint32        // one in this many entries fails on every worker

	// Jumps indicates that the nodes' wall clocks jump. The clocks of partitions do not jump with them, but may run up to 10% fast,
	// and gain half a second on a leader change. The field is optional.
	Jumps bool

	// Connect opens a connection to a node that rng chooses.
	Connect func(rng *rand.Rand) (Conn, error)
}

// Workload is a set of clients and the history that they record.
type Workload struct {
	Options
	Log  *history.Log
	over chan struct{} // closed by Stop
	wg   sync.WaitGroup
	last atomic.Int64 // most recently assigned connection number

	pipeliners []*pipeliner
}

// New returns a workload that has not started. Its history begins now.
func New(o Options) *Workload {
	w := &Workload{Options: o, Log: history.NewLog(), over: make(chan struct{})}
	for i := range o.Pipeliners {
		w.pipeliners = append(w.pipeliners, w.newPipeliner(i))
	}
	return w
}

// StreamKey returns the key of the i-th stream.
func (w *Workload) StreamKey(i int) string { return fmt.Sprintf("%sstream:%d", w.Prefix, i) }

// Start starts all clients. The caller must call Stop.
func (w *Workload) Start() {
	number := uint64(0)
	start := func(n int, turn func(*client) func()) {
		for range n {
			number++
			c := &client{w: w, rng: rand.New(rand.NewPCG(w.Seed, number))}
			next := turn(c)
			w.wg.Go(func() {
				defer c.close()
				for !w.isOver() {
					next()
				}
			})
		}
	}
	start(w.Producers, func(c *client) func() { return c.produce })
	start(w.Readers, func(c *client) func() { return c.read })
	start(w.Setters, func(c *client) func() { return c.set })
	start(w.Counters, func(c *client) func() { return c.count })
	for i := range w.Streams {
		start(w.Workers, func(c *client) func() { return (&worker{client: c, key: w.StreamKey(i)}).work })
	}
	for _, c := range w.pipeliners {
		w.wg.Go(c.run)
	}
}

// Stop stops all clients and returns their history. It must be called only once.
func (w *Workload) Stop() []history.Op {
	close(w.over)
	w.wg.Wait()
	return w.Log.Ops()
}

func (w *Workload) isOver() bool {
	select {
	case <-w.over:
		return true
	default:
		return false
	}
}
