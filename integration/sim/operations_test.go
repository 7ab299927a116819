package sim

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/millrace-io/millrace/integration/chaos/workload"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/storage/vfs"
)

// inCluster runs steps in a cluster with one partition. prepare may be nil.
func inCluster(t *testing.T, prepare func(w *world), live func(w *world) []func() error) {
	suite.Heavy(t, suite.Gate, "a further simulation; see TestSim and TestPartitionsChangeUnderFaults")
	t.Parallel()
	simulateWith(t, 1, func(w *world) []string {
		w.compareEvery = time.Hour
		if prepare != nil {
			prepare(w)
		}
		defer w.end()
		return steps(append([]func() error{w.form}, live(w)...)...)
	})
}

// finishes returns a step that starts a partition operation, which must complete within the given time.
func (w *world) finishes(within time.Duration, order ...string) func() error {
	return func() error {
		if _, err := w.admin(0, order...); err != nil {
			return err
		}
		return w.until(within, func() error {
			time.Sleep(2 * time.Second) // the overview can be up to a second stale
			r, err := w.overview(0)
			for _, l := range r.Leaders {
				if l.Gives != nil || l.Moves != nil || l.Slots == "" && l.Partition != 0 {
					return fmt.Errorf("%v has not ended: partition %d %s", order, l.Partition, l.State(r.Addr))
				}
			}
			return err
		})
	}
}

// manyKeys adds enough keys for a split to take several batches.
func (w *world) manyKeys() error {
	args := []string{"MSET"}
	for i := range 20_000 {
		args = append(args, fmt.Sprint("k", i), "v")
	}
	_, err := w.ask(0, args...)
	return err
}

// during repeats a check on each node while a step runs.
func (w *world) during(step func() error, check func(c workload.Conn) error) func() error {
	return func() error {
		over, errs := make(chan struct{}), make([]error, w.nodes)
		var checking sync.WaitGroup
		for node := range w.nodes {
			checking.Go(func() {
				errs[node] = w.with(node, func(c workload.Conn) (err error) {
					for ; err == nil && !isClosed(over); time.Sleep(5 * time.Millisecond) {
						err = check(c)
					}
					return err
				})
			})
		}
		err := step()
		close(over)
		checking.Wait()
		return errors.Join(err, errors.Join(errs...))
	}
}

// slowLinks slows the links, so that the batches of a migration take measurable time.
func (w *world) slowLinks() error {
	for i, m := range w.members {
		for _, other := range w.members[:i] {
			w.network.Delay(m.bus, other.bus, 5*time.Millisecond)
		}
	}
	return nil
}

func TestSplitDoesNotWaitForClocks(t *testing.T) {
	inCluster(t, nil, func(w *world) []func() error {
		return []func() error{func() error {
			for i, m := range w.members {
				m.clock.Store(int64(time.Duration(i+1) * time.Hour))
			}
			_, err := w.ask(0, "SET", "k", "v", "EX", "600")
			return err
		}, w.finishes(10*time.Second, "SPLIT", "0", "4000"), func() error { return w.has("k", "v") }}
	})
}

func TestMergeEndsBetweenMachinesWhoseClocksDiffer(t *testing.T) {
	inCluster(t, func(w *world) { w.parts = 3 }, func(w *world) []func() error {
		return []func() error{func() error {
			for i, m := range w.members {
				m.clock.Store(int64(time.Duration(i) * 2 * time.Second))
			}
			return nil
		}, sleep(2 * time.Minute), w.finishes(time.Minute, "MERGE", "2")}
	})
}

// The clocks differ by too little to delay the merge. Afterwards, the later clock applies to the jobs of both partitions.
func TestMergeNeitherShortensNorRestartsAckWait(t *testing.T) {
	const ackWait = 5 * time.Second
	for name, skew := range map[string]time.Duration{"source ahead": 900 * time.Millisecond, "target ahead": -900 * time.Millisecond} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, threePartitions, func(w *world) []func() error {
				skewSource := func() error {
					r, err := w.overview(0)
					for _, m := range w.members {
						if err == nil && m.addr == r.Addr(r.Leaders[2].Node) {
							m.clock.Store(int64(skew))
						}
					}
					return err
				}
				all := []func() error{sleep(time.Minute), skewSource, sleep(time.Minute)}
				for _, key := range []string{"c", "a"} { // in the partitions 1 and 2
					all = append(all,
						w.expect(0, "XADD "+key+" 1-0 f v", "1-0"),
						w.expect(0, "XGROUP CREATE "+key+" g 0", "OK"),
						w.expect(0, fmt.Sprintf("XQ.SET %s GROUP g ACKWAIT %d EXCLUSIVE", key, ackWait.Milliseconds()), "OK"),
						w.expect(0, "XREADGROUP GROUP g owner STREAMS "+key+" >", "[["+key+" [[1-0 [f v]]]]]"))
				}
				return append(all, func() error {
					delivered := time.Now()
					time.Sleep(ackWait * 3 / 10)
					if err := w.finishes(ackWait, "MERGE", "2")(); err != nil {
						return err
					}
					for jobs := 0; jobs < 2; {
						reply, err := w.ask(0, "XREADGROUP", "GROUP", "g", "standby", "BLOCK", "3000", "STREAMS", "c", "a", ">", ">")
						queues, _ := reply.([]any)
						after := time.Since(delivered)
						if len(queues) == 0 || after < ackWait*88/100 || after > ackWait*115/100 { // a clock may run 10% fast or slow
							return fmt.Errorf("the standby received %v (%v) after %v", reply, err, after)
						}
						jobs += len(queues)
					}
					return nil
				})
			})
		})
	}
}

// The leader keeps running with a log entry that it cannot commit. A minute later it wins the election, and applies that old entry.
func TestClockIsRightAfterAnOutage(t *testing.T) {
	inCluster(t, nil, func(w *world) []func() error {
		leader := 0
		outage := func() error {
			leader = w.leader()
			w.members[(leader+1)%3].kill((*vfs.Mem).KillProcess)
			w.members[(leader+2)%3].kill((*vfs.Mem).KillProcess)
			_, _ = w.ask(leader, "SET", "k", "v") // fails without a quorum
			time.Sleep(time.Minute)
			w.members[(leader+1)%3].start()
			return w.until(resumeIn, func() error {
				_, err := w.ask(leader, "SET", "k", "v")
				return err
			})
		}
		clockIsRight := func() error {
			id, err := w.ask(leader, "XADD", "s", "*", "f", "v")
			if err != nil {
				return err
			}
			var ms int64
			_, err = fmt.Sscanf(fmt.Sprint(id), "%d-", &ms)
			if lag := time.Since(time.UnixMilli(ms)); err == nil && lag > time.Second {
				return fmt.Errorf("the partition's clock is %v behind", lag)
			}
			return err
		}
		return []func() error{w.setting("before"), outage, clockIsRight}
	})
}

func redirecting(w *world) { w.tune = func(c *config.Config) { c.Routing = config.RoutingRedirect } }

func TestClusterSlotsIsAlwaysComplete(t *testing.T) {
	complete := func(c workload.Conn) error {
		reply, err := workload.One(c, "CLUSTER", "SLOTS")
		ranges, _ := reply.([]any)
		slots := int64(0)
		for _, r := range ranges {
			slots += r.([]any)[1].(int64) - r.([]any)[0].(int64) + 1
		}
		if err == nil && slots != keyspace.Slots {
			err = fmt.Errorf("CLUSTER SLOTS has %d slots: %v", slots, reply)
		}
		return err
	}
	inCluster(t, nil, func(w *world) []func() error {
		return []func() error{w.manyKeys, func() error {
			w.end()
			redirecting(w)
			return w.heal()
		}, w.slowLinks, w.during(w.finishes(time.Minute, "SPLIT", "0"), complete), w.during(w.finishes(time.Minute, "MERGE", "2"), complete)}
	})
}

func TestNodeScopeCountsEachKeyOnce(t *testing.T) {
	inCluster(t, func(w *world) {
		w.parts = 3
		redirecting(w)
	}, func(w *world) []func() error {
		return []func() error{sleep(30 * time.Second), func() error {
			return w.with(0, func(c workload.Conn) error {
				commands := [][]string{{"MILLRACE", "PROXY"}}
				for i := range 20 {
					commands = append(commands, []string{"SET", fmt.Sprint("k", i), "v"})
				}
				replies, err := c.Do(append(commands, []string{"DBSIZE"})...)
				if err == nil && replies[len(replies)-1] != int64(20) {
					err = fmt.Errorf("with PROXY: %v", replies)
				}
				return err
			})
		}, func() error {
			var size int64
			var keys, scanned []any
			for node := range w.nodes {
				n, _ := w.ask(node, "DBSIZE")
				names, _ := w.ask(node, "KEYS", "*")
				size, keys = size+n.(int64), append(keys, names.([]any)...)
				for cursor := ""; cursor != "0"; {
					page, _ := w.ask(node, "SCAN", "0"+cursor, "COUNT", "3")
					cursor, scanned = page.([]any)[0].(string), append(scanned, page.([]any)[1].([]any)...)
				}
			}
			if size != 20 || len(keys) != 20 || len(scanned) != 20 {
				return fmt.Errorf("for 20 keys DBSIZE sums to %d, KEYS to %d, SCAN to %d", size, len(keys), len(scanned))
			}
			return nil
		}}
	})
}

// keyIn returns a key in a range of slots.
func keyIn(first, end uint16) string {
	for i := 0; ; i++ {
		if slot := keyspace.Slot(fmt.Append(nil, "in", i)); first <= slot && slot < end {
			return fmt.Sprint("in", i)
		}
	}
}

func TestKeysThatMoveTogetherNeverGetCrossSlot(t *testing.T) {
	a, b := keyIn(8200, 8500), keyIn(16000, 16384)
	inCluster(t, nil, func(w *world) []func() error {
		return []func() error{w.manyKeys, w.slowLinks, w.during(w.finishes(time.Minute, "SPLIT", "0", "8192"), func(c workload.Conn) error {
			replies, err := c.Do([]string{"MSET", a, "1", b, "1"}, []string{"MULTI"}, []string{"INCR", a}, []string{"INCR", b}, []string{"EXEC"})
			if text := fmt.Sprint(replies); err == nil && strings.Contains(text, "CROSSSLOT") {
				err = errors.New(text)
			}
			return err
		})}
	})
}

func TestAutomaticSplitKeepsTheKeysOfAScriptTogether(t *testing.T) {
	declared, other := keyIn(3000, 3500), keyIn(11000, 11500)
	script := func(c workload.Conn) error {
		time.Sleep(500 * time.Millisecond)
		_, err := workload.One(c, "EVAL", "redis.call('incr', KEYS[1]) return redis.call('incr', ARGV[1])", "1", declared, other)
		return err
	}
	inCluster(t, func(w *world) {
		w.tune = func(c *config.Config) { c.AutoPartitions = true }
	}, func(w *world) []func() error {
		return []func() error{w.manyKeys, w.slowLinks, w.said("automatic splits are deferred"), sleep(2 * time.Second),
			w.during(func() error {
				return errors.Join(sleep(2*time.Second)(), w.finishes(time.Minute, "SPLIT", "0", "12000")())
			}, script)}
	})
}

// ids returns the IDs of the given nodes.
func (w *world) ids(nodes ...int) (ids []string) {
	for _, i := range nodes {
		id, _ := w.nodeID(i) // on error, the operation that uses the ID fails
		ids = append(ids, id)
	}
	return ids
}

// placing moves all slots to partition 1, and places that partition on the first three nodes.
func (w *world) placing() error {
	return workload.InOrder(w.finishes(time.Minute, "SPLIT", "0", "0"), w.finishes(time.Minute, append([]string{"PLACE", "1"}, w.ids(0, 1, 2)...)...), sleep(5*time.Second))
}

// A node without a replica loses its link to the leader after a forwarded write has executed, but before the reply has arrived.
func TestForwardedWritesRunOnce(t *testing.T) {
	inCluster(t, func(w *world) { w.grow(4) }, func(w *world) []func() error {
		return []func() error{w.placing, func() error {
			for want := int64(1); want <= 3; want++ {
				r, err := w.overview(0)
				if err != nil {
					return err
				}
				forwarder, leader := w.members[3], w.members[slices.Index(w.ids(0, 1, 2), r.Leaders[1].Node)]
				w.network.Delay(forwarder.bus, leader.bus, 50*time.Millisecond)
				time.AfterFunc(75*time.Millisecond, func() { w.network.Crash(leader.bus) })
				if got, err := w.ask(3, "INCR", "forwarded"); got != want {
					return fmt.Errorf("forwarded INCR number %d replies %v, %v", want, got, err)
				}
				leader.kill(w.crash)
				if err := errors.Join(w.heal(), w.truth().Healed()); err != nil {
					return err
				}
			}
			return nil
		}}
	})
}

// Each split is immediately followed by an operation that moves both partitions. No client of any node may get an error.
func TestPlaceDuringASplitIsUnnoticed(t *testing.T) {
	keys := []string{keyIn(0, 100), keyIn(8000, 8100), keyIn(16300, 16384)}
	write := func(c workload.Conn) (err error) {
		time.Sleep(20 * time.Millisecond)
		for _, key := range keys {
			_, failed := workload.One(c, "INCR", key)
			err = errors.Join(err, failed)
		}
		return err
	}
	inCluster(t, func(w *world) { w.grow(5) }, func(w *world) []func() error {
		place := func(partition string, nodes ...int) func() error {
			return w.finishes(time.Minute, append([]string{"PLACE", partition}, w.ids(nodes...)...)...)
		}
		return []func() error{w.placing, w.manyKeys, w.slowLinks, func() error {
			return w.during(func() error {
				return workload.InOrder(w.adminStep("SPLIT", "1"), place("1", 0, 3, 4), place("2", 0, 1, 2), w.adminStep("MERGE", "2"), place("1", 2, 3, 1))
			}, write)()
		}}
	})
}

func TestMovesOntoASmallDiskAreRefused(t *testing.T) {
	inCluster(t, func(w *world) { w.grow(4) }, func(w *world) []func() error {
		return []func() error{w.placing, func() (err error) {
			for i := range 32 {
				err = errors.Join(err, w.set(fmt.Sprint("large", i), filler))
			}
			w.members[3].disk.SetLimit(w.members[3].disk.Used() + 6<<20)
			return err
		}, func() error {
			return w.adminFails("not enough space for partition", append([]string{"PLACE", "1"}, w.ids(0, 1, 3)...)...)()
		}, func() error {
			return w.adminFails("not enough space for partition", "REMOVE", w.ids(2)[0])()
		}, w.adminFails("not enough space for partition", "MERGE", "1")}
	})
}

func TestFlushChangesNothingWhileAPartitionIsDown(t *testing.T) {
	inCluster(t, func(w *world) { w.parts = 3 }, func(w *world) []func() error {
		return []func() error{
			func() error { return w.finishes(time.Minute, "PLACE", "2", w.ids(2)[0])() }, // it has the key a
			w.expect(0, "FLUSHALL", "OK"),
			w.expect(0, "SET b 1", "OK"),
			func() error { return w.kill(2) },
			w.expect(0, "FLUSHALL", "CLUSTERDOWN"),
			w.expect(0, "GET b", "1"),
			w.expect(0, "DEL a b", "UNCERTAIN"),
			w.heal,
		}
	})
}

func TestLogIsTruncatedAfterAReplicaWasDropped(t *testing.T) {
	inCluster(t, func(w *world) { w.parts = 3 }, func(w *world) []func() error {
		return []func() error{func() error { return w.writeEverywhere(0) }, w.finishes(time.Minute, "MERGE", "2"), sleep(2 * time.Second),
			func() error { return errors.Join(w.kill(0, 1, 2), w.heal()) }, w.truth().LogIsBounded}
	})
}

func TestLeaderIsRemovedWhileItsPartitionMoves(t *testing.T) {
	inCluster(t, func(w *world) { w.grow(4) }, func(w *world) []func() error {
		return []func() error{w.placing, func() error {
			ids, m := w.ids(0, 1, 2, 3), w.members[2]
			m.process.doomed.Store(true)
			w.network.Delay(m.bus, w.members[3].bus, 100*time.Millisecond) // the new replica is still a learner at the removal
			return workload.InOrder(
				w.adminStep("TRANSFER", "1", ids[2]),
				w.adminStep("PLACE", "1", ids[1], ids[2], ids[3]),
				w.adminStep("REMOVE", ids[2]),
				m.wipe)
		}}
	})
}

func TestRemovalOfTheOnlyReplicaIsRefused(t *testing.T) {
	inCluster(t, func(w *world) { w.grow(4) }, func(w *world) []func() error {
		return []func() error{w.placing, func() error {
			id := w.ids(2)[0]
			return workload.InOrder(w.finishes(time.Minute, "PLACE", "1", id), w.adminFails("the only replica of partition 1", "REMOVE", id))
		}}
	})
}

// Only the leaving node has the latest entries of a partition.
func TestLeavingNodeThatRestartsAsLeaderHandsOver(t *testing.T) {
	inCluster(t, func(w *world) { w.grow(4) }, func(w *world) []func() error {
		return []func() error{w.placing, func() error {
			id, m := w.ids(2)[0], w.members[2]
			w.members[3].stop()
			m.process.doomed.Store(true)
			_, _ = w.ask(2, "MILLRACE", "REMOVE", id) // the node itself replies before it has left
			time.Sleep(300 * time.Millisecond)        // until it no longer votes in the meta group
			w.members[1].stop()
			if err := w.set("last", "1"); err != nil {
				return err
			}
			err := w.kill(0, 2)
			w.members[1].start()
			m.start()
			m.process.doomed.Store(true)
			time.Sleep(5 * time.Second) // only the leaving node can win the election
			w.members[0].start()
			w.members[3].start()
			return errors.Join(err, m.wipe())
		}}
	})
}

func TestFullDiskIsReportedWithSmallSegments(t *testing.T) {
	inCluster(t, (*world).makeStandalone, func(w *world) []func() error {
		return []func() error{sleep(time.Second), func() error {
			w.members[0].disk.SetLimit(1)
			_, refused := w.ask(0, "SET", "k", "v")
			r, err := w.overview(0)
			if err == nil && (refused != nil) != r.Nodes[0].Writes.Refused() {
				err = fmt.Errorf("a write gets %v, and health says: %v", refused, r.Nodes[0].Writes)
			}
			return err
		}}
	})
}

// showsLeadersFor returns an error if any node reports a missing leader during d.
func (w *world) showsLeadersFor(d time.Duration) error {
	for i, began := 0, time.Now(); time.Since(began) < d; i++ {
		r, err := w.overview(i % w.nodes)
		if err != nil {
			return err
		}
		for _, l := range r.Leaders {
			if state := l.State(r.Addr); strings.Contains(state+r.Sentence, "no leader") {
				return fmt.Errorf("partition %d is shown as %q: %s", l.Partition, state, r.Sentence)
			}
		}
		time.Sleep(20 * time.Millisecond)
	}
	return nil
}

func TestStatusDuringASplit(t *testing.T) {
	inCluster(t, nil, func(w *world) []func() error {
		return []func() error{w.manyKeys, w.slowLinks, sleep(5 * time.Second), w.during(func() error {
			_, _ = w.overview(0) // this cached overview must not be served after the operation starts
			_, err := w.admin(0, "SPLIT", "0")
			if r, _ := w.overview(0); err == nil && r.Leaders[0].Gives == nil {
				return fmt.Errorf("right after the order partition 0 is %s", r.Leaders[0].State(r.Addr))
			}
			return errors.Join(err, w.showsLeadersFor(3*time.Second), w.atRest())
		}, func(c workload.Conn) error {
			reply, err := workload.One(c, "MILLRACE", "NODES")
			rows, _ := reply.([]any)
			if slices.ContainsFunc(rows, func(n any) bool { return workload.Pairs(n)["voter"] != int64(1) }) {
				return fmt.Errorf("a healthy node does not vote: %v", reply)
			}
			return err
		})}
	})
}

func TestGroupThatOrderBlocksIsLate(t *testing.T) {
	inCluster(t, func(w *world) {
		w.makeStandalone()
		time.Sleep(2 * 365 * 24 * time.Hour) // IDs from the year 2000 are too low to be interpreted as timestamps
	}, func(w *world) []func() error {
		return []func() error{func() error {
			_, err := w.ask(0, "XGROUP", "CREATE", "jobs", "crew", "0", "MKSTREAM")
			for _, line := range []string{"XQ.SET jobs GROUP crew ACKWAIT 3600000 ORDERBY k", "XADD jobs * k a", "XADD jobs * k a"} {
				_, failed := w.ask(0, strings.Fields(line)...)
				err = errors.Join(err, failed)
			}
			for range 8 * 6 {
				_, failed := w.ask(0, "XREADGROUP", "GROUP", "crew", "ann", "STREAMS", "jobs", ">")
				err = errors.Join(err, failed)
				time.Sleep(10 * time.Second)
			}
			r, failed := w.overview(0)
			if len(r.Findings) != 1 || !strings.Contains(r.Findings[0].Text, "is 8 minutes behind") || !strings.Contains(r.Findings[0].Text, "ORDERBY") {
				return fmt.Errorf("a job has waited for 8 minutes: %s %v", r.Sentence, r.Findings)
			}
			return errors.Join(err, failed)
		}}
	})
}

// A replica cannot be deleted while the disk is full. Until it is deleted, its entries keep the shared log from being truncated.
func TestLogIsTruncatedAfterAReplicaWasDroppedOnAFullDisk(t *testing.T) {
	inCluster(t, func(w *world) { w.parts = 3 }, func(w *world) []func() error {
		fillBeforeTheDrop := func() error {
			for !w.trace.contains(`msg="snapshot taken" on=1 partition=1`) { // this snapshot contains the migrated keys
				time.Sleep(100 * time.Microsecond)
			}
			w.members[1].disk.SetLimit(1)
			return nil
		}
		return []func() error{func() error { return w.writeEverywhere(0) }, w.adminStep("MERGE", "2"), fillBeforeTheDrop,
			w.said("cannot delete a replica that was moved off this node"), w.heal, w.truth().LogIsBounded}
	})
}
