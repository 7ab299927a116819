package main

import (
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/millrace-io/millrace/bench/load"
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

// failover kills the leader while clients append through the other nodes, and starts it again when
// these clients have their replies. Then it checks that exactly the acknowledged entries are there.
func (j *job) failover() (time.Duration, error) {
	if err := j.settled(); err != nil {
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
	gap, err := w.outlive(leader)
	if err := errors.Join(err, j.settled()); err != nil {
		return 0, err
	}
	return gap, j.expectOnEach(int(w.acknowledged.Load()), "XLEN", j.key)
}

// failoverNATS does the same to the leader of a stream. Its clients send again when they get no answer.
func (j *job) failoverNATS() (time.Duration, error) {
	nc, js, err := j.stream()
	if err != nil {
		return 0, err
	}
	defer nc.Close()
	addrs, err := j.natsEntrances(js)
	if err != nil {
		return 0, err
	}
	leader := j.members[slices.IndexFunc(j.members, func(s *server) bool { return s.addr == addrs[0] })]
	w, err := j.writeWithout(leader)
	if err != nil {
		return 0, err
	}
	gap, err := w.outlive(leader)
	return gap, errors.Join(err, j.elected())
}

// outlive kills a node, and returns how long it takes until writers of each survivor get answers. Then it ends the
// writers, and starts the node again.
func (w *writers) outlive(s *server) (time.Duration, error) {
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

// writers append through the surviving nodes, several through each. Each writer sends an entry when
// the one before is acknowledged.
type writers struct {
	*job
	dead         atomic.Int64   // time of the leader's death, 0 before
	resumed      []atomic.Int64 // for each survivor, when it first answered a command sent after that
	acknowledged atomic.Int64
	stop         chan struct{}
	wg           sync.WaitGroup
	mu           sync.Mutex
	errs         []error
}

const writersEach = 10

var errNotResumed = errors.New("no writes for a minute after the leader's death")

// writeWithout starts writers that use all nodes but one, and gives them time to begin.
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

// natsPatience is how long a client of NATS waits before it sends an entry again.
const natsPatience = 100 * time.Millisecond

// dial connects to a node, and returns a function that appends an entry and reports whether that was acknowledged.
func (w *writers) dial(s *server) (add func() (bool, error), hangUp func(), err error) {
	if !s.isNATS() {
		c, err := load.Dial(s.addr)
		command := load.Command("XADD", w.key, "*", "f", payload)
		return func() (bool, error) {
			_, err := c.Call(command)
			return err == nil, err
		}, func() { c.Close() }, err
	}
	nc, err := nats.Connect("nats://" + s.addr)
	if err != nil {
		return nil, nil, err
	}
	js, err := nc.JetStream(nats.MaxWait(natsPatience))
	return func() (bool, error) {
		_, err := js.Publish(w.subject(), []byte(payload), nats.RetryWait(natsPatience/4))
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

// end stops the writers and waits for them.
func (w *writers) end() error {
	close(w.stop)
	w.wg.Wait()
	return errors.Join(w.errs...)
}
