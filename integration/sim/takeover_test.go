package sim

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/millrace-io/millrace/integration/chaos/workload"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/storage/vfs"
)

// switched is a connection to the cluster that was primary when it was opened. The operator closes it before the other cluster is
// promoted.
type switched struct {
	*conn
	to    *world
	leads *atomic.Pointer[world]
}

func (s switched) Do(commands ...[]string) ([]any, error) {
	replies, err := s.conn.Do(commands...)
	if s.leads.Load() != s.to {
		return nil, errors.New("the side was demoted")
	}
	return replies, err
}

// underFaults runs an admin operation while faults are injected into the cluster.
func (w *world) underFaults(order func() error) error {
	ordered := make(chan error, 1)
	wait := time.Duration(w.rng.Int64N(int64(2 * time.Second)))
	go func() {
		time.Sleep(wait)
		ordered <- order()
	}()
	if w.standalone {
		w.wait(0, 10*time.Second)
		return errors.Join(w.unplug(0), w.heal(), <-ordered)
	}
	var of []fault // a replaced node, or a gap caused by a full disk, would need operator action between demote and promote
	for _, f := range steady() {
		if !f.whole && !strings.Contains(f.name, "full") {
			of = append(of, f)
		}
	}
	return errors.Join(w.injectFaults(of, 1), <-ordered)
}

// Clients that follow the primary across switchovers see a single history, even if nodes fail during a switchover and partitions
// change in between.
func TestSwitchesLoseNothing(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further simulation of a takeover")
	eachSize(t, func(w *world) []string {
		w.archives(func(c *config.Config) { c.BackupLogWithin = 30 * time.Second * time.Duration(w.seed%2) })
		s := w.standby("s", nodes)
		defer w.end()
		defer s.end()
		if found := steps(w.form, w.backedUp, s.form); found != nil {
			return found
		}
		var leads atomic.Pointer[world]
		leads.Store(w)
		clients := w.clients()
		clients.Jumps, clients.Connect = true, func(rng *rand.Rand) (workload.Conn, error) {
			to := leads.Load()
			if to == nil {
				return nil, errors.New("no side leads")
			}
			node := rng.IntN(to.nodes)
			if info, err := to.ask(node, "INFO", "persistence"); err != nil || strings.Contains(fmt.Sprint(info), "archive_role:follows") {
				return nil, errors.New("the node has not heard of the takeover, so its reads are those of a standby")
			}
			c, err := to.connect(node)
			return switched{c, to, &leads}, err
		}
		w.load = workload.New(clients)
		if err := w.with(0, w.load.MakeGroups); err != nil {
			return []string{err.Error()}
		}
		w.load.Start()
		hand := func(from, to *world) func() error {
			return func() error {
				err := from.withPacks(func() error { return from.withMoves(func() error { w.wait(time.Second, 4*time.Second); return nil }) })
				if err == nil {
					err = from.underFaults(func() error { return from.retryAdmin("already a standby", "DEMOTE") })
				}
				leads.Store(nil)
				if err != nil {
					return err
				}
				return errors.Join(to.underFaults(func() error {
					defer leads.Store(to)
					return errors.Join(to.retryAdmin("already the primary", "PROMOTE"), to.set("promoted", "1"))
				}), to.resumed(), from.refuses(resumeIn, "standby"))
			}
		}
		found := steps(hand(w, s), hand(s, w), func() error { time.Sleep(3 * time.Second); return nil })
		w.ops = w.load.Stop()
		if found != nil {
			return found
		}
		return append(w.check(), steps(func() error { return same(resumeIn, w, s) }, func() error { _, err := w.bucket.heads(); return err })...)
	})
}

const witnessEvery = 200 * time.Millisecond

// witness sends writes to all nodes of a cluster, and records the send times of the accepted writes.
type witness struct {
	mu       sync.Mutex
	accepted []time.Time
	over     chan struct{}
	running  sync.WaitGroup
}

func (w *world) witness() *witness {
	x := &witness{over: make(chan struct{})}
	for i := range w.nodes {
		x.running.Go(func() {
			for ; !isClosed(x.over); time.Sleep(witnessEvery) {
				sent := time.Now()
				if _, err := w.ask(i, "INCR", "witness"); err == nil {
					x.mu.Lock()
					x.accepted = append(x.accepted, sent)
					x.mu.Unlock()
				}
			}
		})
	}
	return x
}

// writesSince returns the period in which the cluster accepted writes from a time on. If it rejected writes at that time, the period
// begins when it resumed.
func (w *witness) writesSince(t time.Time) (from, to time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	slices.SortFunc(w.accepted, time.Time.Compare)
	at, _ := slices.BinarySearchFunc(w.accepted, t, time.Time.Compare)
	if at == len(w.accepted) {
		return t, t
	}
	if resumed := w.accepted[at].Add(-witnessEvery); resumed.After(t) {
		t = resumed
	}
	return t, w.accepted[len(w.accepted)-1]
}

func (w *witness) stop() {
	close(w.over)
	w.running.Wait()
}

// A region is cut off from the bucket while its clients keep writing, and reconnects at an arbitrary step of the takeover. The new
// primary has everything that the last archive file covers and is causally consistent, and the old primary accepts no write once the
// new one does.
func TestNoSplitBrain(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further simulation; see TestSim and the shorter archive tests")
	const within = 6 * time.Second
	eachSeed(t, 2, func(t *testing.T, seed uint64) {
		simulateWith(t, seed, func(w *world) []string {
			w.parts, w.compareEvery = 3, time.Minute
			w.archives(func(c *config.Config) { c.BackupLogWithin = within })
			s := w.standby("s", int(seed%2)*nodes)
			defer w.end()
			defer s.end()
			if found := steps(w.form, w.backedUp, s.form); found != nil {
				return found
			}
			c, stop := w.startChains(4, 40*time.Millisecond)
			defer stop()
			old := w.witness()
			defer old.stop()
			w.bucket.set(true, nil)
			w.wait(3*time.Second, 10*time.Second)
			w.bucketDown.Store(true)
			back := time.AfterFunc(time.Duration(w.rng.Int64N(int64(4*within))), func() { w.bucketDown.Store(false) })
			defer back.Stop()
			var first time.Time // when the new primary first accepted a write
			return append(steps(
				func() error {
					return s.underFaults(func() error {
						err := errors.Join(s.retryAdmin("already the primary", "PROMOTE", "FORCE"), s.set("promoted", "1"))
						first = time.Now()
						return err
					})
				},
				func() error { return w.refuses(resumeIn, "replaced by cluster") },
				func() error {
					w.bucket.set(false, nil)
					stop()
					return s.hasAllOfTheLastFile(c, old.writesSince, first, within)
				},
				func() error {
					w.bucketDown.Store(true)
					return errors.Join(w.unplug(0, 1, 2), w.heal(), w.refuses(0, "replaced"))
				},
			), c.found...)
		})
	})
}

// hasAllOfTheLastFile checks a newly promoted primary. writesSince describes the old primary, like the method of a witness.
func (w *world) hasAllOfTheLastFile(c *chains, writesSince func(time.Time) (from, to time.Time), first time.Time, within time.Duration) error {
	heads, err := w.bucket.heads()
	if err != nil {
		return err
	}
	took := heads[len(heads)-1].Takeover
	from, last := writesSince(took.Has)
	if took.Count != 1 || !last.Before(first) || last.Sub(from) > within+clockSlack {
		return fmt.Errorf("the old side has taken a change at %v, the new one at %v, after %+v", last, first, took)
	}
	return w.until(resumeIn, func() error {
		states, err := w.backUp(0)
		if err == nil {
			c.check(states, c.before(took.Has.Add(-clockSlack)))
		}
		return err
	})
}

// A region is lost while its partitions split and merge. The standby takes over, and its partitions then change again.
func TestTakeoverWhilePartitionsChange(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further simulation of changing partitions; see TestPartitionsChangeUnderFaults")
	eachSize(t, func(w *world) []string {
		w.parts = 3
		w.archives(nil)
		s := w.standby("s", nodes)
		defer w.end()
		defer s.end()
		if found := steps(w.form, w.backedUp, s.form); found != nil {
			return found
		}
		c, stop := w.startChains(4, 40*time.Millisecond)
		defer stop()
		var lost time.Time
		return append(steps(
			func() error {
				moves, err := workload.StartMoves(w.movers(), w.nodes > nodes)
				if err != nil {
					return err
				}
				defer moves.Stop()
				return w.withPacks(func() error {
					w.wait(8*time.Second, 16*time.Second)
					lost = time.Now()
					return w.kill(w.rng.Perm(w.nodes)...)
				})
			},
			func() error {
				return s.underFaults(func() error { return s.retryAdmin("already the primary", "PROMOTE") })
			},
			s.resumed,
			func() error {
				stop()
				untilLost := func(t time.Time) (from, to time.Time) { return t, lost }
				return s.hasAllOfTheLastFile(c, untilLost, time.Now(), 12*time.Second)
			},
			func() error { return errors.Join(s.unplug(0, 1, 2), s.heal(), s.resumed()) },
			func() error {
				return errors.Join(s.withMoves(func() error { time.Sleep(4 * time.Second); return nil }), same(resumeIn, s))
			},
			func() error { return errors.Join(w.heal(), w.refuses(0, "replaced by cluster")) },
		), c.found...)
	})
}

// The store writes a file immediately, but its response arrives only after a standby has taken over from that file. The late response
// does not grant a lease to accept writes.
func TestLateReplyGivesNoLease(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further simulation of the archive")
	simulateWith(t, 1, func(w *world) []string {
		w.makeStandalone()
		w.archives(func(c *config.Config) { c.BackupLogWithin = 6 * time.Second })
		s := w.standby("s", 0)
		defer w.end()
		defer s.end()
		return steps(w.form, w.backedUp, s.form, func() error {
			old := w.witness()
			defer old.stop()
			var slow atomic.Bool
			w.bucket.set(false, func(op vfs.Op) {
				if op.Kind == vfs.OpSyncDir && !slow.Swap(true) {
					time.Sleep(30 * time.Second)
					w.bucketDown.Store(true)
				}
			})
			time.Sleep(5 * time.Second)
			err := errors.Join(s.retryAdmin("already the primary", "PROMOTE", "FORCE"), s.set("promoted", "1"))
			first := time.Now()
			time.Sleep(time.Minute)
			if _, last := old.writesSince(time.Time{}); !last.Before(first) {
				return fmt.Errorf("the old side has taken a change at %v, the new one at %v", last, first)
			}
			return err
		})
	})
}
