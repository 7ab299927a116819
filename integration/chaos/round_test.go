package chaos

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/millrace-io/millrace/integration/chaos/history"
	"github.com/millrace-io/millrace/integration/chaos/workload"
)

const (
	minOps         = 300
	faultsPerRound = 4                // faults per round
	resumeIn       = 2 * time.Minute  // time within which a healed cluster must accept writes
	checkTimeout   = 20 * time.Second // timeout for the linearizability check of one key
)

// round is one run of all clients under faults, with its own keys.
type round struct {
	t       *testing.T
	cluster *cluster
	seed    uint64
	name    string // prefix of its keys
	load    *workload.Workload
	events  []string        // descriptions of the injected faults
	ops     []history.Op    // set after the clients have stopped
	away    int             // the node that clients avoid, or -1 for none
	jumps   bool            // clocks jump, so idle times are not checked
	changes bool            // nodes join and leave during the faults
	topics  bool            // the clients also use a topic
	topic   *workload.Topic // set by startTopic
	before  func() error    // runs under load, before the random faults; may be nil

	maxPause   time.Duration // between two operations of a client
	pipeliners int           // the number of clients that send deep pipelines
}

func newRound(t *testing.T, c *cluster, seed uint64) *round {
	return &round{
		t: t, cluster: c, seed: seed, name: fmt.Sprint("r", seed), away: -1, topics: *withTopics,
		maxPause: 12 * time.Millisecond, pipeliners: 2,
	}
}

// begin starts the clients.
func (r *round) begin() error {
	r.load = workload.New(workload.Options{
		Seed: r.seed, Prefix: r.name + ":",
		Streams: 3, Producers: 4, Workers: 2, Readers: 2, Setters: 3, Counters: 2,
		Pipeliners: r.pipeliners, Topics: r.topics,
		MinPause: time.Millisecond, MaxPause: r.maxPause, Pipeline: 21, Operations: 200,
		Block: 200 * time.Millisecond, Era: 2 * time.Second, Hard: 100, Jumps: r.jumps,
		Connect: r.connect,
	})
	c := r.cluster.connect(0)
	defer c.Close()
	if err := r.load.MakeGroups(c); err != nil {
		return fmt.Errorf("create the groups: %w", err)
	}
	r.load.Start()
	return nil
}

func (r *round) connect(rng *rand.Rand) (workload.Conn, error) {
	return r.cluster.connect(r.pickNode(rng)), nil
}

// drain waits until the clients of a work queue or a topic have processed everything.
func (r *round) drain(drained func(workload.Conn) error) error {
	c := r.cluster.connect(0)
	defer c.Close()
	return r.cluster.until(func() error { return drained(c) })
}

// run runs the round and returns the violations.
func (r *round) run() []string {
	r.chooseKind()
	if err := r.begin(); err != nil {
		return []string{err.Error()}
	}
	q := &workload.Queue{Seed: r.seed, Prefix: r.name, AckWait: time.Second, Jumps: r.jumps, Connect: r.connect}
	c := r.cluster.connect(0)
	defer c.Close()
	if err := q.Create(c); err != nil {
		return []string{err.Error()}
	}
	if _, err := workload.One(c, "CONFIG", "SET", "stream-node-max-entries", "7"); err != nil {
		return []string{err.Error()}
	}
	stopTopic, err := r.startTopic(c)
	if err != nil {
		return []string{err.Error()}
	}
	stopMoves, err := r.keepMoving(c)
	if err != nil {
		return []string{errors.Join(err, stopTopic()).Error()}
	}
	q.Start()
	saved, watching := newBackups(r), newWitnesses(r)
	stopPacking := r.keepPacking()
	if r.before != nil {
		err = r.before()
	}
	if err == nil {
		err = r.injectWithBackups(saved)
	}
	err = errors.Join(err, stopPacking(), stopMoves())
	var resumed time.Duration
	if err == nil {
		resumed, err = r.resumed()
	}
	if err == nil {
		err = r.drain(q.Drain)
	}
	q.Stop()
	err = errors.Join(err, stopTopic())
	r.ops = r.load.Stop()
	untrue := watching.end()
	if err != nil {
		return append(untrue, err.Error())
	}
	found := append(untrue, r.check()...)
	at := r.cluster.connect(0)
	defer at.Close()
	lost, err := q.Check(at)
	if err != nil {
		lost = append(lost, err.Error())
	}
	found = append(found, lost...)
	if *withBackups {
		found = append(found, saved.check()...)
	}
	f := history.Count(r.ops)
	r.t.Logf("-seed %d: %v; %v; writes resumed after %v", r.seed, r.events, f, resumed.Round(time.Millisecond))
	return found
}

// chooseKind randomly selects the kind of round.
func (r *round) chooseKind() {
	rng := rand.New(rand.NewPCG(r.seed, 1))
	r.jumps = rng.IntN(3) == 0 && r.cluster.faulty
	r.changes = rng.IntN(2) == 0 && r.cluster.spare != nil && !r.cluster.moves
}

// injectWithBackups runs injectFaults, with concurrent backups if -backups is set.
func (r *round) injectWithBackups(b *backups) error {
	if !*withBackups {
		return r.injectFaults()
	}
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	taken := make(chan error, 1)
	go func() { taken <- b.run(ctx) }()
	err := r.injectFaults()
	stop()
	return errors.Join(err, <-taken)
}

// injectFaults injects faults for a while, and then heals the cluster. In some rounds, nodes join and leave at the same time.
func (r *round) injectFaults() error {
	without := needs(0)
	if !r.jumps {
		without |= clocks
	}
	if r.changes {
		without |= members
	}
	n := newNemesis(r.cluster, r.seed, *longest, without)
	s := &membership{cluster: r.cluster, rng: rand.New(rand.NewPCG(r.seed, 2))}
	stop := make(chan struct{})
	changed := make(chan error, 1) // receives the result of the membership changes
	if r.changes {
		go func() { changed <- s.during(stop) }()
	} else {
		changed <- nil
	}
	err := n.injectFaults(faultsPerRound)
	close(stop)
	if err != nil {
		err = errors.Join(err, r.cluster.heal()) // so that the current membership change can finish
	}
	err = errors.Join(err, <-changed)
	r.events = append(n.events, s.events...)
	if err != nil {
		return err
	}
	if r.jumps {
		for _, m := range r.cluster.members {
			if _, err := m.inject(injectClock + "0s"); err != nil {
				return err
			}
		}
	}
	return r.cluster.heal()
}

// pickNode returns a random node for a client.
func (r *round) pickNode(rng *rand.Rand) int {
	for {
		if i := rng.IntN(len(r.cluster.members)); i != r.away {
			return i
		}
	}
}

// check compares the clients' replies with the final state.
func (r *round) check() []string {
	if digests, same := r.awaitConverged(); !same {
		return append(history.Equal(digests), "the state of the nodes does not come to rest")
	}
	final, err := r.final()
	if err != nil {
		return []string{fmt.Sprint("read the final state: ", err)}
	}
	found, undecided := history.CheckAll(r.ops, final, checkTimeout)
	found = append(found, r.checkTopic()...)
	found = append(found, r.checkPipelines()...)
	if undecided > 0 {
		r.t.Logf("-seed %d: %d histories of keys were not decided within %v", r.seed, undecided, checkTimeout)
	}
	return found
}

// checkPipelines returns the first violation in the deep pipelines.
func (r *round) checkPipelines() []string {
	c := r.cluster.connect(0)
	defer c.Close()
	if err := r.load.CheckPipelines(c); err != nil {
		return []string{err.Error()}
	}
	r.t.Logf("-seed %d: %s", r.seed, r.load.PipelineSummary())
	return nil
}

// save writes all data needed to debug a failure to dir.
func (r *round) save(dir string, found []string) error {
	return errors.Join(history.Save(dir, r.seed, r.ops, r.events, found), r.cluster.writeLogs(dir))
}
