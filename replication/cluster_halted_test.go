package replication_test

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/replication/raftshim"
	"github.com/millrace-io/millrace/replication/rafttest"
	"github.com/millrace-io/millrace/storage/log"
	"github.com/millrace-io/millrace/storage/vfs"
)

// dropKinds loses the messages of these kinds (group_messages.go), and no others.
func (g *group) dropKinds(kinds string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.copies = func(_, _ uint64, body []byte) int { return 1 - strings.Count(kinds, string(body[:1])) }
}

// halt makes followers halt at an entry that the leader can apply.
func (g *group) halt(followers ...*member) {
	for _, m := range followers {
		m.WithWriteLock(func() { m.lists.lost = os.ErrNotExist })
	}
	g.leader().submit(replication.Change, "COLD").want(g.t, "+OK\r\n")
	time.Sleep(2 * time.Second)
}

// The only healthy replica has the shortest log, so a halted one must win the election first.
func TestHaltedFollowersWithLongerLogsRecover(t *testing.T) {
	for _, voters := range []int{2, 3, 5} {
		t.Run(fmt.Sprint(voters, " voters"), func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				g := newEarlyGroup(t, voters, 0, replication.ReadsLinearizable)
				g.dropKinds("N")
				g.halt(g.others(g.first)...)
				g.pushEarly(g.first)
				disk := g.first.disk.fs.(*vfs.Mem).KillProcess()
				g.isolate(g.first, true)
				g.firstLog.result <- log.ErrNoSpace
				g.first.end()
				g.dropKinds("")
				g.isolate(g.startOn(g.first.node, disk), false)
				g.wantEverywhere("[a b c]")
			})
		})
	}
}

// The new leader has no snapshot, and cannot begin its term unless the halted replica stores entries.
func TestHaltedReplicaAwaitsTheSnapshotOfEachLeader(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		g := newFaultyGroup(t, 3, replication.ReadsLinearizable)
		l := g.leader()
		g.faults[l.node].Inject(rafttest.OpenSnapshot, 1<<20, 1)
		g.halt(g.find(3))
		g.isolate(l, true)
		time.Sleep(20 * time.Second)
		g.find(3).submit(replication.Change, "PUSH", "l", "v").want(t, ":1\r\n")
	})
}

// A commit notification implies that the entry has the leader's term, but a halted leader may have applied no such entry.
func TestHaltedLeaderSendsNoCommitOverANewLink(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(time.Minute) })
		g := &group{t: t, cut: make(map[[2]uint64]bool)}
		g.transport = func(to *raft.InmemTransport) raftshim.Transport { return slowTransfer{to, time.Minute} }
		g.joinOnDisks(3)
		l := g.leader()
		l.WithWriteLock(func() { l.lists.lost = os.ErrNotExist })
		g.find(2).submit(replication.Change, "COLD")
		time.Sleep(100 * time.Millisecond)
		var sent [256]atomic.Bool
		g.mu.Lock()
		g.copies = func(_, _ uint64, body []byte) int {
			sent[body[0]].Store(true)
			return 1
		}
		g.mu.Unlock()
		l.Linked(3, true)
		if !sent['L'].Load() || sent['C'].Load() {
			t.Errorf("it announced its term: %t; it sent a commit: %t", sent['L'].Load(), sent['C'].Load())
		}
	})
}

func TestDivergedLeaderSendsNoSnapshot(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(time.Minute) })
		g := &group{t: t, cut: make(map[[2]uint64]bool), compareEvery: time.Minute}
		g.transport = func(to *raft.InmemTransport) raftshim.Transport { return slowTransfer{to, time.Minute} }
		g.joinOnDisks(3)
		bad := g.leader()
		bad.WithWriteLock(func() { bad.lists.values["l"] = []string{"wrong"} })
		_, err := bad.Snapshot()
		must.OK(t, err)
		_, stores := newDiskStores(t)
		learner := g.startNode(4, 1, stores)
		g.isolate(learner, true)
		must.OK(t, bad.AddLearner(learner.node))
		time.Sleep(10 * time.Second)
		if bad.Differing() != 1 || !bad.Leads() {
			t.Fatalf("%d replicas differ; it leads: %t", bad.Differing(), bad.Leads())
		}
		g.isolate(learner, false)
		time.Sleep(15 * time.Second)
		learner.Inspect(func(replication.StateMachine, int64) {
			if slices.Contains(learner.lists.values["l"], "wrong") {
				t.Error("the learner has the diverged state")
			}
		})
	})
}

// A halted replica keeps the entries after the snapshot that repairs it, so the leader does not resend them.
func TestSnapshotKeepsALaterConfigurationInForce(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		g := newDiskGroup(t, 3)
		halted := g.find(3)
		g.dropKinds("T")
		g.halt(halted)
		must.OK(t, g.leader().Demote(2))
		g.dropKinds("")
		g.wantServing()
		must.OK(t, rafttest.CheckMembers(halted.Partition, halted.stores))
	})
}

// The vote stays open until a new entry is applied, and an idle leader logs none by itself.
func TestRepairedReplicaThatVotedToSkipServesAgain(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		g := &group{t: t, cut: make(map[[2]uint64]bool), knows: 5, skips: map[uint64]replication.StateFile{3: new(replication.MemoryFile)}}
		g.joinOnDisks(3)
		must.OK(t, g.leader().Raise(5))
		g.dropKinds("N")
		m := g.find(3)
		g.halt(m)
		m.end()
		m = g.startNode(m.node, 2, m.stores)
		g.ready(m)
		m.submit(replication.Read, "LEN", "l").want(t, ":0\r\n")
	})
}

func TestReadOnAHaltedReplicaTimesOut(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		g := newDiskGroup(t, 3)
		g.dropKinds("N")
		g.halt(g.find(3))
		g.find(3).submit(replication.Read, "LEN", "l").want(t, string(replication.ReplyTimedOut(true)))
	})
}

// Its own snapshot has the wrong state, the first repair fails, and the next comparison is an hour away.
func TestDivergedReplicaIsRepairedWithoutAnotherComparison(t *testing.T) {
	for name, restarts := range map[string]bool{"it keeps running": false, "it restarts": true} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				g := &group{t: t, cut: make(map[[2]uint64]bool), compareEvery: time.Hour}
				var faults [3]rafttest.Injector
				for i := range faults {
					_, stores := newDiskStores(t)
					g.joinOn(uint64(i+1), faults[i].Stores(stores))
				}
				bad := g.leader()
				bad.WithWriteLock(func() { bad.lists.values["l"] = []string{"wrong"} })
				_, err := bad.Snapshot()
				must.OK(t, err)
				for i := range faults {
					faults[i].Inject(rafttest.CreateSnapshot, 1<<20, 1)
				}
				time.Sleep(time.Hour/24 + 10*time.Second)
				if restarts {
					bad.end()
					saved, _ := g.diverged[bad.node].Read()
					if golden, err := os.ReadFile("testdata/diverged-1.golden"); err != nil || string(saved) != string(golden) {
						t.Errorf("saved %q, want %q: %v", saved, golden, err)
					}
					bad = g.startNode(bad.node, 2, bad.stores)
				}
				for i := range faults {
					faults[i].Heal()
				}
				g.ready(bad)
				bad.submit(replication.Read, "LEN", "l").want(t, ":0\r\n")
				g.wantServing()
				bad.end()
				if saved, _ := g.diverged[bad.node].Read(); saved != nil {
					t.Error("it would be quarantined again")
				}
			})
		})
	}
}

// All replicas may have halted, at different requests, so that none can send a snapshot.
func TestReplicaRestartsWhenItsDiskRespondsAgain(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		g := newDiskGroup(t, 3)
		m := g.find(3)
		m.WithWriteLock(func() { m.lists.lost = os.ErrDeadlineExceeded })
		g.dropKinds("N")
		g.halt()
		if len(m.fatal) == 0 || !errors.Is(<-m.fatal, replication.ErrStartAgain) {
			t.Error("it still waits for a snapshot")
		}
	})
}
