package sim

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/integration/chaos/workload"
	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/internal/testing/suite"
)

// askIn runs a command in a database.
func (w *world) askIn(node, db int, line string) (reply any, err error) {
	err = w.with(node, func(c workload.Conn) error {
		_, err = workload.One(c, "SELECT", fmt.Sprint(db))
		if err == nil {
			reply, err = workload.One(c, strings.Fields(line)...)
		}
		return err
	})
	return reply, err
}

// expectIn is like expect, for a database and on every node that is given.
func (w *world) expectIn(db int, line, want string, nodes ...int) func() error {
	return func() error {
		for _, node := range nodes {
			reply, err := w.askIn(node, db, line)
			if err == nil && fmt.Sprint(reply) != want || err != nil && !strings.Contains(err.Error(), want+" ") {
				return fmt.Errorf("node %d, database %d: %s: got %v (%v), want %s", node, db, line, reply, err, want)
			}
		}
		return nil
	}
}

// The keys a, b and c are in the slots 15495, 3300 and 7365: one in each of three partitions.
func TestUnshardedDatabaseIsUnaffectedBySplitsAndMerges(t *testing.T) {
	inCluster(t, nil, func(w *world) []func() error {
		together := func(c workload.Conn) error {
			replies, err := c.Do([]string{"SELECT", "1"}, []string{"MSET", "a", "1", "b", "2"},
				[]string{"EVAL", "redis.call('set', 'a', 1) return redis.call('get', 'c')", "1", "b"}, []string{"SCAN", "0", "MATCH", "c"})
			if got := fmt.Sprint(replies); err == nil && got != "[OK OK 3 [0 [c]]]" {
				err = errors.New(got)
			}
			return err
		}
		const warning = `[A client recently ran MSET on "b" and "a" in database 1, which will fail after the split. Give the keys the same ` +
			"{hash tag}, or use an unsharded database: MILLRACE DATABASE <index> UNSHARDED.]"
		return []func() error{
			w.slowLinks,
			w.expectIn(1, "MSET a 1 b 2 c 3", "OK", 2),
			w.expect(0, "MILLRACE CHECKSPLIT 0 8000", warning),
			w.expect(0, "MILLRACE CHECKSPLIT 0 3300", "[]"),
			w.expectIn(3, "MSET a 1 b 2", "OK", 2),
			w.during(w.expect(1, "MILLRACE DATABASE 1 UNSHARDED", "OK"), together),
			w.expect(0, "MILLRACE CHECKSPLIT 0 8000", strings.Replace(warning, "database 1", "database 3", 1)),
			w.during(w.finishes(time.Minute, "SPLIT", "0", "8000"), together),
			w.expectIn(0, "MSET a 1 b 2", "CROSSSLOT", 0),
			w.expect(0, "MILLRACE DATABASE 1 SHARDED", "ERR"),
			w.expect(0, "MILLRACE DATABASE 2 UNSHARDED", "OK"), // partition 0 now has no slots
			w.expectIn(2, "MSET a 4 b 5", "OK", 0, 1, 2),
			w.during(w.finishes(time.Minute, "MERGE", "1"), together),
			w.expectIn(2, "MGET a b", "[4 5]", 0, 1, 2),
			w.converged,
		}
	})
}

// The coordinator loses power at each step in turn. Without any request, the other nodes agree on one mode, and serve all keys.
func TestModeChangeIsFinishedAfterAKill(t *testing.T) {
	var observers []*topicSteps
	prepare := func(w *world) {
		threePartitions(w)
		for _, m := range w.members {
			s := observeTopicSteps(m)
			s.observe(m.table.Routed(commands.ModeSet))
			observers = append(observers, s)
		}
	}
	inCluster(t, prepare, func(w *world) (all []func() error) {
		const steps = 9 // a read, and twice partition 0 followed by all three
		outcomes := map[any]bool{}
		for step := 1; step <= steps; step++ {
			all = append(all, w.unevenLinks, func() error {
				victim, db := w.leader(), fmt.Sprint(step)
				others := []int{(victim + 1) % nodes, (victim + 2) % nodes}
				observers[victim].left.Store(int64(step))
				go func() { _, _ = w.ask(victim, "MILLRACE", "DATABASE", db, "UNSHARDED") }() // the kill ends it
				select {
				case <-observers[victim].reached:
				case <-time.After(resumeIn):
					return fmt.Errorf("step %d was not reached", step)
				}
				w.members[victim].kill(w.crash)
				time.Sleep(15 * time.Second)
				mode, err := w.ask(others[0], "MILLRACE", "DATABASE", db)
				outcomes[mode] = true
				want := map[any]string{"unsharded": "OK", "sharded": "CROSSSLOT"}[mode]
				return errors.Join(err, w.expectIn(step, "DEL a b c", "0", others...)(), w.expectIn(step, "MSET a 1 b 2", want, others...)())
			}, w.heal, w.converged)
		}
		return append(all, func() error {
			if len(outcomes) != 2 {
				return fmt.Errorf("the only outcome was %v", outcomes)
			}
			return nil
		})
	})
}

// The databases of withModes.
const (
	unshardedDB = 8
	changingDB  = 9
)

// unshardedKeys holds the acknowledged keys of unshardedDB.
type unshardedKeys []string

// withModes runs happens while one client writes to an unsharded database, and two operators keep changing the mode of another
// one, in which a second client creates and deletes keys.
func (w *world) withModes(acked *unshardedKeys, happens func() error) error {
	if err := w.retryAdmin("OK", "DATABASE", fmt.Sprint(unshardedDB), "UNSHARDED"); err != nil {
		return err
	}
	var running sync.WaitGroup
	ctx, stop := context.WithCancel(context.Background())
	repeat := func(stream uint64, step func(rng *rand.Rand)) {
		running.Go(func() {
			for rng := rand.New(rand.NewPCG(w.seed, stream)); syncx.Sleep(ctx, time.Duration(rng.IntN(400))*time.Millisecond); {
				step(rng)
			}
		})
	}
	var rejected, lost error
	repeat(20, func(rng *rand.Rand) {
		a, b := fmt.Sprint(rng.Uint64()), fmt.Sprint(rng.Uint64())
		if _, err := w.askIn(rng.IntN(w.nodes), unshardedDB, "MSET "+a+" v "+b+" v"); err == nil {
			*acked = append(*acked, a, b)
		} else if strings.Contains(err.Error(), "CROSSSLOT") {
			rejected = err
		}
	})
	repeat(21, func(rng *rand.Rand) { lost = errors.Join(lost, w.createsAndDeletes(rng)) })
	for operator := range uint64(2) {
		repeat(22+operator, func(rng *rand.Rand) {
			_, _ = w.ask(rng.IntN(w.nodes), "MILLRACE", "DATABASE", fmt.Sprint(changingDB), []string{"SHARDED", "UNSHARDED"}[rng.IntN(2)]) // may be refused
		})
	}
	err := happens()
	stop()
	running.Wait()
	return errors.Join(err, rejected, lost, w.hasUnshardedKeys(*acked))
}

func (w *world) hasUnshardedKeys(acked unshardedKeys) error {
	return w.until(resumeIn, w.expectIn(unshardedDB, "EXISTS "+strings.Join(acked, " "), fmt.Sprint(len(acked)), 0, w.nodes-1))
}

// createsAndDeletes returns an error if an acknowledged key of changingDB is missing.
func (w *world) createsAndDeletes(rng *rand.Rand) error {
	key := fmt.Sprint(rng.Uint64())
	_, unacked := w.askIn(rng.IntN(w.nodes), changingDB, "SET "+key+" v")
	time.Sleep(100 * time.Millisecond)
	deleted, err := w.askIn(rng.IntN(w.nodes), changingDB, "DEL "+key)
	if unacked == nil && err == nil && fmt.Sprint(deleted) != "1" {
		return fmt.Errorf("key %s of database %d is lost", key, changingDB)
	}
	for tries := 0; err != nil && tries < 20; tries++ { // a key that stays would prevent all further changes
		time.Sleep(time.Second)
		_, err = w.askIn(rng.IntN(w.nodes), changingDB, "DEL "+key)
	}
	return nil
}

func TestModesChangeWhilePartitionsChange(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further simulation of changing partitions")
	eachSize(t, func(w *world) []string {
		return w.play(func() error { return w.withModes(new(unshardedKeys), w.injectDuringMoves) })
	})
}
