//go:build linux

package main

import (
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/millrace-io/millrace/bench/load"
	"github.com/millrace-io/millrace/bench/payload"
)

// failoverCase kills the leader under load, once in each round.
func failoverCase() *testCase {
	return clusterCase(testCase{
		name: "cluster/failover", title: "3 nodes: from kill -9 of the leader under load until both survivors take writes again",
		peers:   []kind{jetstreamSynced},
		metrics: []metric{{unit: "s", lower: true, goal: 2, limit: 0.8}},
		measure: func(j *job) ([]float64, error) {
			failover := j.failover
			if j.isNATS() {
				failover = j.failoverNATS
			}
			gap, err := failover()
			return []float64{gap.Seconds()}, err
		},
	})
}

// failover kills the leader while clients append through the other nodes, and restarts it once those clients get replies again. It
// then checks that the stream holds exactly the acknowledged entries.
func (j *job) failover() (time.Duration, error) {
	if err := j.awaitStable(); err != nil {
		return 0, err
	}
	leader, err := j.leader()
	if err != nil {
		return 0, err
	}
	w, err := j.writeWithout(leader)
	if err != nil {
		return 0, err
	}
	gap, err := w.timeFailover(leader)
	if err := errors.Join(err, j.awaitStable()); err != nil {
		return 0, err
	}
	return gap, j.expectOnEach(int(w.acknowledged.Load()), "XLEN", j.key)
}

// failoverNATS kills the leader of a JetStream stream under load, and returns the time until writes succeed again. The clients resend
// entries that are not acknowledged.
func (j *job) failoverNATS() (time.Duration, error) {
	nc, js, err := j.stream()
	if err != nil {
		return 0, err
	}
	defer nc.Close()
	addrs, err := j.natsClientAddrs(js)
	if err != nil {
		return 0, err
	}
	leader := j.members[slices.IndexFunc(j.members, func(s *server) bool { return s.addr == addrs[0] })]
	w, err := j.writeWithout(leader)
	if err != nil {
		return 0, err
	}
	gap, err := w.timeFailover(leader)
	return gap, errors.Join(err, j.awaitElected())
}

// timeFailover kills a node and returns the time until writes succeed again through every surviving node. It then stops the writers
// and restarts the node.
func (w *writers) timeFailover(s *server) (time.Duration, error) {
	killed := time.Now()
	s.kill()
	w.dead.Store(time.Now().UnixNano())
	resumed := w.awaitResumed()
	last := int64(0)
	for i := range w.resumed {
		last = max(last, w.resumed[i].Load())
	}
	return time.Unix(0, last).Sub(killed), errors.Join(w.end(), s.run(), resumed)
}

// writers append through the surviving nodes, several per node. Each writer has one entry in flight.
type writers struct {
	*job
	dead         atomic.Int64   // when the leader was killed, or 0 before that
	resumed      []atomic.Int64 // per survivor, when it first acknowledged a command sent after the kill
	acknowledged atomic.Int64
	stop         chan struct{}
	wg           sync.WaitGroup
	mu           sync.Mutex
	errs         []error
}

const writersEach = 10

var errNotResumed = errors.New("no writes for a minute after the leader's death")

// writeWithout starts writers on all nodes except s, and lets them warm up.
func (j *job) writeWithout(s *server) (*writers, error) {
	rest := slices.DeleteFunc(slices.Clone(j.members), func(m *server) bool { return m == s })
	w := &writers{job: j, resumed: make([]atomic.Int64, len(rest)), stop: make(chan struct{})}
	if err := w.start(rest); err != nil {
		return nil, err
	}
	time.Sleep(500 * time.Millisecond)
	return w, nil
}

func (w *writers) start(survivors []*server) error {
	for i, s := range survivors {
		for range writersEach {
			add, hangUp, err := w.dial(s)
			if err != nil {
				return errors.Join(err, w.end())
			}
			w.wg.Go(func() {
				defer hangUp()
				if err := w.write(i, add); err != nil {
					w.mu.Lock()
					w.errs = append(w.errs, err)
					w.mu.Unlock()
				}
			})
		}
	}
	return nil
}

// natsAckTimeout is how long a NATS client waits before it resends an entry.
const natsAckTimeout = 100 * time.Millisecond

// dial connects to a node, and returns a function that appends an entry and reports whether that was acknowledged.
func (w *writers) dial(s *server) (add func() (bool, error), hangUp func(), err error) {
	if !s.isNATS() {
		c, err := load.Dial(s.addr)
		return func() (bool, error) {
			_, err := c.Do("XADD", w.key, "*", "f", payload.Small())
			return err == nil, err
		}, func() { c.Close() }, err
	}
	nc, err := nats.Connect("nats://" + s.addr)
	if err != nil {
		return nil, nil, err
	}
	js, err := nc.JetStream(nats.MaxWait(natsAckTimeout))
	return func() (bool, error) {
		_, err := js.Publish(w.subject(), []byte(payload.Small()), nats.RetryWait(natsAckTimeout/4))
		return err == nil, nil
	}, nc.Close, err
}

func (w *writers) write(i int, add func() (bool, error)) error {
	for {
		select {
		case <-w.stop:
			return nil
		default:
		}
		after := w.dead.Load() != 0
		added, err := add()
		if err != nil {
			return err
		}
		if added {
			w.acknowledged.Add(1)
		}
		if added && after {
			w.resumed[i].CompareAndSwap(0, time.Now().UnixNano())
		}
	}
}

func (w *writers) awaitResumed() error {
	for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); time.Sleep(time.Millisecond) {
		missing := false
		for i := range w.resumed {
			missing = missing || w.resumed[i].Load() == 0
		}
		if !missing {
			return nil
		}
	}
	return errNotResumed
}

// end stops the writers and waits for them to exit.
func (w *writers) end() error {
	close(w.stop)
	w.wg.Wait()
	return errors.Join(w.errs...)
}
