package sim

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/storage/vfs"
)

var faultFor = flag.Duration("fault-for", 0, "how long a node stays faulty, if longer than its case needs")

// grayFailure is a fault that leaves a node running.
type grayFailure struct {
	name   string
	inject func(*faultyNode)
	// From within until lasts, the clients of healthy nodes are served at the normal speed. A cluster
	// that is slow as a whole has no within, and must only return no errors.
	within, lasts time.Duration
	changes       int  // the most leader changes of a group
	servesAll     bool // the faulty node's clients are served too
	bypassed      bool // the faulty node must fail the commands of its clients, also blocked ones
	unpinned      bool // a pinned leader would stay
	archives      bool // the cluster takes consistent cuts
	quick         bool // it runs in every suite
}

var grayFailures = []grayFailure{
	{name: "disk hangs", inject: diskAt(hang), within: 5 * time.Second, lasts: 16 * time.Second, changes: 1, quick: true},
	{name: "disk at 100 ms", inject: diskAt(100 * time.Millisecond), within: 15 * time.Second, lasts: 18 * time.Second, changes: 1},
	{name: "disk at 400 ms", inject: diskAt(400 * time.Millisecond), within: 15 * time.Second, lasts: 18 * time.Second, changes: 1},
	{name: "disk at 3 s", inject: diskAt(3 * time.Second), within: 15 * time.Second, lasts: 20 * time.Second, changes: 1},
	{name: "disk pauses", inject: (*faultyNode).pauseDisk, within: 15 * time.Second, lasts: 22 * time.Second, changes: 1},
	{name: "all disks at 1 s", inject: allDisksAt(time.Second, hang), lasts: 20 * time.Second},
	{name: "all disks at 400 ms", inject: allDisksAt(400*time.Millisecond, hang), lasts: 20 * time.Second},
	{name: "all disks hang for 6 s", inject: allDisksAt(hang, 6*time.Second), within: 7 * time.Second, lasts: 12 * time.Second, servesAll: true},
	{name: "one link", inject: (*faultyNode).cutLink, within: 5 * time.Second, lasts: 12 * time.Second, changes: 1, servesAll: true, quick: true},
	{name: "dials over one link", inject: (*faultyNode).blockLink, within: 5 * time.Second, lasts: 12 * time.Second, changes: 1, servesAll: true},
	{name: "inbound dials", inject: (*faultyNode).blockInbound, bypassed: true, within: 5 * time.Second, lasts: 16 * time.Second, changes: 1},
	{name: "outbound dials", inject: (*faultyNode).blockOutbound, bypassed: true, within: 5 * time.Second, lasts: 16 * time.Second, changes: 1},
	{name: "all links but one", inject: (*faultyNode).keepOneLink, within: 5 * time.Second, lasts: 16 * time.Second, changes: 2},
	{name: "slow links", inject: (*faultyNode).slowLinks, unpinned: true, within: 15 * time.Second, lasts: 18 * time.Second, changes: 1},
	{name: "one link flaps", inject: flapping((*faultyNode).cutLink), within: 35 * time.Second, lasts: 45 * time.Second, changes: 2, servesAll: true},
	{name: "all links flap", inject: flapping((*faultyNode).isolate), within: 15 * time.Second, lasts: 45 * time.Second, changes: 2},
	{name: "returns with slow links", inject: returning((*faultyNode).slowLinks), unpinned: true, within: 5 * time.Second, lasts: 20 * time.Second, changes: 1},
	{name: "returns with a slow disk", inject: returning(diskAt(100 * time.Millisecond)), within: 5 * time.Second, lasts: 25 * time.Second, changes: 1},
	{name: "returns with a cut link", inject: returning((*faultyNode).cutLink), within: 5 * time.Second, lasts: 20 * time.Second, changes: 2},
	{name: "disk hangs while archiving", inject: diskAt(hang), archives: true, within: 5 * time.Second, lasts: 10 * time.Second, changes: 1},
}

// While a quorum has working disks and is connected, it serves every command. The faulty node leads a
// partition, the meta group, or both.
func TestQuorumServesBesideAFaultyNode(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "TestEachBugIsFound runs two of its cases with -race")
	for i, f := range grayFailures {
		t.Run(f.name, func(t *testing.T) {
			if !f.quick {
				suite.Heavy(t, suite.Gate, "a further fault")
			}
			t.Parallel()
			eachSeed(t, 1, func(t *testing.T, seed uint64) {
				simulateWith(t, seed, func(w *world) []string {
					w.rng = rand.New(rand.NewPCG(seed, uint64(i))) // the cases get different clusters
					if (seed+uint64(i))%3 == 0 {
						w.grow(5)
					}
					return f.run(w)
				})
			})
		})
	}
}

func (f *grayFailure) run(w *world) []string {
	defer w.end()
	n, err := newFaultyNode(w, f)
	if err != nil {
		return []string{err.Error()}
	}
	clients := startProbes(w)
	if f.bypassed {
		clients.block(n.i)
	}
	w.wait(time.Second, 2*time.Second)
	w.trace.fault(fmt.Sprintf("%s, on node %d of %d with %d partitions", f.name, n.i, w.nodes, w.parts))
	began, before := time.Now(), w.leaderChanges()
	f.inject(n)
	time.Sleep(time.Until(began.Add(max(f.lasts, *faultFor))))
	var found []string
	for group, count := range w.leaderChanges() {
		if changes := count - before[group]; changes > f.changes {
			found = append(found, fmt.Sprintf("the leader of %s has changed %d times", group, changes))
		}
	}
	for i := range w.nodes {
		if i != n.i || f.servesAll {
			found = append(found, clients.served(i, began, f.within)...)
		}
	}
	if f.bypassed && w.nodes == nodes { // a node without a replica waits for the request timeout
		found = append(found, clients.answered(n.i, f.within+2*time.Second)...) // they have blocked up to 2 s before the fault
	}
	if f.within > 0 {
		found = append(found, w.servesOtherCommands(n.neighbor().i)...)
	}
	if f.name == "outbound dials" && w.trace.contains("millrace recover") {
		found = append(found, "a node advises a recovery beside a quorum")
	}
	close(n.over)
	n.running.Wait()
	found = append(found, steps(w.heal)...)
	time.Sleep(3 * time.Second) // a stalled write returns, beside readers
	return append(found, clients.stop()...)
}

// No write has revealed the stall yet.
func TestRestartIsRejectedBesideAnIdleStalledDisk(t *testing.T) {
	simulateWith(t, 1, func(w *world) []string {
		defer w.end()
		w.compareEvery = time.Hour
		return steps(w.form, sleep(5*time.Second), func() error {
			w.members[1].diskDelay.Store(int64(hang))
			defer w.members[1].diskDelay.Store(0)
			return w.adminFails("has a stalled disk", "RESTART")()
		})
	})
}

// No node has noticed the cut yet. On an overloaded machine, that can take any time.
func TestRestartAndRemovalNeedLinksThatRespond(t *testing.T) {
	for _, operation := range []string{"RESTART", "REMOVE"} {
		simulateWith(t, 1, func(w *world) []string {
			defer w.end()
			w.compareEvery = time.Hour
			return steps(w.form, sleep(5*time.Second), func() error {
				self := w.ids(0)[0]
				w.network.Cut(w.members[1].bus, w.members[2].bus)
				return w.adminFails("the link between", operation, self)()
			})
		})
	}
}

// As after the restart of another node, the link is down for a moment, and the assessment does not know it.
func TestRemovalWaitsForALinkThatIsReconnecting(t *testing.T) {
	simulateWith(t, 1, func(w *world) []string {
		defer w.end()
		w.compareEvery = time.Hour
		return steps(w.form, sleep(5*time.Second), func() error {
			self := w.ids(0)[0]
			w.network.Delay(w.members[1].bus, w.members[2].bus, 20*time.Millisecond)
			w.network.Reset(w.members[1].bus, w.members[2].bus)
			return w.adminStep("REMOVE", self)()
		})
	})
}

func TestStallOutsideTheLogIsDetected(t *testing.T) {
	simulateWith(t, 1, func(w *world) []string {
		defer w.end()
		w.compareEvery = time.Hour
		return steps(w.form, w.expect(0, "SET k v", "OK"), sleep(5*time.Second), func() error {
			w.members[1].diskDelay.Store(int64(hang))
			defer w.members[1].diskDelay.Store(0)
			_, err := w.ask(1, "BGSAVE")
			time.Sleep(5 * time.Second)
			if !w.trace.contains("cluster-disk-fault") {
				return fmt.Errorf("no node has reported the stalled snapshot (%v)", err)
			}
			return nil
		})
	})
}

// Heartbeats pass, but the node could not replicate a large write.
func TestRestartIsRejectedBesideANodeThatLosesLargePackets(t *testing.T) {
	simulateWith(t, 1, func(w *world) []string {
		defer w.end()
		w.compareEvery = time.Hour
		return steps(w.form, sleep(5*time.Second), func() error {
			for _, peer := range []int{0, 2} {
				w.network.DropLarge(w.members[1].bus, w.members[peer].bus, 8000)
			}
			time.Sleep(25 * time.Second)
			return w.adminFails("is flapping", "RESTART")()
		})
	})
}

// leaderChanges counts how often each group has got another leader so far.
func (w *world) leaderChanges() map[string]int {
	changes, leaders := map[string]int{}, map[string]string{}
	for _, m := range w.trace.matches(`became partition leader" on=(\S+) (partition=\S+)`) {
		if node, group := m[1], m[2]; leaders[group] != node {
			leaders[group] = node
			changes[group]++
		}
	}
	return changes
}

// servesOtherCommands checks the commands that need the meta group, all partitions or all nodes.
func (w *world) servesOtherCommands(node int) (found []string) {
	for _, args := range [][]string{
		{"DBSIZE"}, {"PUBLISH", "news", "x"}, {"PUBSUB", "NUMSUB", "news"}, {"SCRIPT", "LOAD", "return 1"}, {"INFO"},
		{"ACL", "SETUSER", "ann"}, {"CONFIG", "SET", "stream-node-max-entries", "50"}, {"XQ.TOPIC", "topic"}, {"SWAPDB", "1", "2"},
		{"MILLRACE", "NODES"}, {"MILLRACE", "OVERVIEW"},
	} {
		began := time.Now()
		if _, err := w.ask(node, args...); err != nil || time.Since(began) > 3*time.Second {
			found = append(found, fmt.Sprintf("%v on node %d took %v: %v", args, node, time.Since(began), err))
		}
	}
	return found
}

// faultyNode is the member that has a grayFailure.
type faultyNode struct {
	*member
	over    chan struct{} // closed when the fault ends
	running sync.WaitGroup
}

// newFaultyNode starts a cluster with random settings, and selects a leader.
func newFaultyNode(w *world, f *grayFailure) (*faultyNode, error) {
	w.parts, w.compareEvery = 1+3*w.rng.IntN(2), time.Minute
	if f.archives {
		w.parts = 4
	}
	if w.rng.IntN(2) == 0 {
		w.tune = func(c *config.Config) { c.Reads = config.ReadsLease }
	}
	if f.archives || *seeds+int(*seed) != 0 && w.rng.IntN(3) == 0 && f.within > 0 { // the fixed seed skips this, to save time
		w.trace.fault("writes depend on the archive")
		w.archives(func(c *config.Config) { c.BackupLogWithin = 15 * time.Second })
	}
	if err := w.form(); err != nil {
		return nil, err
	}
	if w.nodes > nodes && w.parts > 1 {
		for p := 1; p < w.parts; p++ {
			place := append([]string{"PLACE", fmt.Sprint(p)}, w.ids(p, p+1, (p+2)%w.nodes)...)
			if err := w.finishes(time.Minute, place...)(); err != nil {
				return nil, err
			}
		}
		time.Sleep(10 * time.Second)
	}
	w.wait(5*time.Second, 6*time.Second) // leaders are balanced
	n := &faultyNode{member: w.members[w.leader()], over: make(chan struct{})}
	if w.rng.IntN(3) == 0 {
		n.member = w.members[0] // it leads the meta group
	}
	if w.rng.IntN(3) > 0 || f.unpinned {
		return n, nil
	}
	w.trace.fault("partition 0 is pinned")
	_, err := w.admin(0, "TRANSFER", "0", w.ids(n.i)[0])
	return n, err
}

func (n *faultyNode) neighbor() *member { return n.w.members[(n.i+1)%n.w.nodes] }

func (n *faultyNode) eachPeer(fn func(own, peer string)) {
	for _, m := range slices.Delete(slices.Clone(n.w.members), n.i, n.i+1) {
		fn(n.bus, m.bus)
	}
}

// sleep returns false if the fault ends first.
func (n *faultyNode) sleep(d time.Duration) bool {
	select {
	case <-n.over:
		return false
	case <-time.After(d):
		return true
	}
}

func (n *faultyNode) cutLink()       { n.w.network.Cut(n.bus, n.neighbor().bus) }
func (n *faultyNode) blockLink()     { n.w.network.BlockDials(n.neighbor().bus, n.bus) }
func (n *faultyNode) isolate()       { n.eachPeer(n.w.network.Cut) }
func (n *faultyNode) blockOutbound() { n.eachPeer(n.w.network.BlockDials) }

func (n *faultyNode) blockInbound() {
	n.eachPeer(func(own, peer string) { n.w.network.BlockDials(peer, own) })
}

func (n *faultyNode) keepOneLink() {
	n.isolate()
	n.w.network.Heal(n.bus, n.neighbor().bus)
}

func (n *faultyNode) slowLinks() {
	n.eachPeer(func(own, peer string) { n.w.network.Delay(own, peer, 25*time.Millisecond) })
}

func diskAt(delay time.Duration) func(*faultyNode) {
	return func(n *faultyNode) { n.diskDelay.Store(int64(delay)) }
}

func (n *faultyNode) pauseDisk() {
	n.running.Go(func() {
		for more := true; more; more = n.sleep(2 * time.Second) {
			n.diskDelay.Store(int64(hang))
			n.sleep(1800 * time.Millisecond)
			n.diskDelay.Store(0)
		}
	})
}

func allDisksAt(delay, lasts time.Duration) func(*faultyNode) {
	return func(n *faultyNode) {
		for _, m := range n.w.members {
			m.diskDelay.Store(int64(delay))
			n.running.Go(func() {
				n.sleep(lasts + time.Duration(m.i)*150*time.Millisecond)
				m.diskDelay.Store(0)
			})
		}
	}
}

func flapping(cut func(*faultyNode)) func(*faultyNode) {
	return func(n *faultyNode) {
		down := time.Second + time.Duration(n.w.rng.Int64N(int64(5*time.Second)))
		up := time.Second/2 + time.Duration(n.w.rng.Int64N(int64(10*time.Second)))
		n.w.trace.fault(fmt.Sprintf("down for %v, up for %v", down, up))
		n.running.Go(func() {
			for more := true; more; more = n.sleep(up) {
				cut(n)
				n.sleep(down)
				n.w.network.HealAll()
			}
		})
	}
}

func returning(with func(*faultyNode)) func(*faultyNode) {
	return func(n *faultyNode) {
		n.kill((*vfs.Mem).KillProcess)
		time.Sleep(2 * time.Second)
		with(n)
		n.start()
	}
}
