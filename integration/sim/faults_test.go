package sim

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/millrace-io/millrace/integration/chaos/workload"
	"github.com/millrace-io/millrace/storage/vfs"
)

// longest is the default maximum duration of a fault.
const longest = 4 * time.Second

// fault is one way to break a cluster. inject blocks for the duration of the fault. Any remaining damage is healed after this fault or
// only after the next one, because overlapping faults are common in practice.
type fault struct {
	name   string
	inject func(*world) error
	whole  bool // requires a cluster without other faults
}

var faults = []fault{
	{name: "the leader is killed", inject: func(w *world) error { return w.kill(w.leader()) }},
	{name: "a follower is killed", inject: func(w *world) error { return w.kill(w.follower()) }},
	{name: "a majority is killed", inject: func(w *world) error { return w.kill(w.majority()...) }},
	{name: "all are killed", inject: func(w *world) error { return w.kill(w.rng.Perm(w.nodes)...) }},
	{name: "the leader loses power", inject: func(w *world) error { return w.unplug(w.leader()) }},
	{name: "a follower loses power", inject: func(w *world) error { return w.unplug(w.follower()) }},
	{name: "a majority loses power", inject: func(w *world) error { return w.unplug(w.majority()...) }},
	{name: "all lose power", inject: func(w *world) error { return w.unplug(w.rng.Perm(w.nodes)...) }},
	{name: "power comes and goes", inject: (*world).flicker},
	{name: "the leader is alone", inject: func(w *world) error { return w.isolate(w.leader()) }},
	{name: "a majority and a minority", inject: func(w *world) error { return w.isolate(w.majority()...) }},
	{name: "nobody hears the leader", inject: func(w *world) error { return w.cutOneWay(w.leader(), true) }},
	{name: "the leader hears nobody", inject: func(w *world) error { return w.cutOneWay(w.leader(), false) }},
	{name: "links come and go", inject: (*world).flap},
	{name: "slow links", inject: (*world).slow},
	{name: "nobody can dial the leader", inject: func(w *world) error { return w.sicken(w.leader(), (*faultyNode).blockInbound) }},
	{name: "a link of the leader is cut", inject: func(w *world) error { return w.sicken(w.leader(), (*faultyNode).cutLink) }},
	{name: "the leader's disk hangs", inject: func(w *world) error { return w.sicken(w.leader(), diskAt(hang)) }},
	{name: "the leader's disk is slow", inject: func(w *world) error { return w.sicken(w.leader(), diskAt(200*time.Millisecond)) }},
	{name: "the leader's disk is full", inject: func(w *world) error { return w.fill(w.leader()) }},
	{name: "a follower's disk is full", inject: func(w *world) error { return w.fill(w.follower()) }},
	{name: "all disks are full", inject: func(w *world) error { return w.fill(w.rng.Perm(w.nodes)...) }},
	{name: "an fsync of the leader fails", inject: func(w *world) error { return w.failSync(w.leader()) }, whole: true},
	{name: "an fsync of a follower fails", inject: func(w *world) error { return w.failSync(w.follower()) }, whole: true},
	{name: "a clock jumps", inject: (*world).jump},
	{name: "leaders hand over", inject: (*world).transfer},
	{name: "rolling restart", inject: (*world).rollingRestart, whole: true},
	{name: "killed behind a snapshot", inject: (*world).killDuringSnapshot},
	{name: "the leader dies when a node has just come back", inject: (*world).killLeaderAfterRejoin, whole: true},
	{name: "a follower is left behind", inject: func(w *world) error { w.leaveBehind(); return nil }, whole: true},
	{name: "a node is killed while a follower fetches packs", inject: (*world).breakFetching, whole: true},
	{name: "a dead node is replaced", inject: (*world).replace, whole: true},
	{name: "the leader is removed", inject: (*world).removeLeader, whole: true},
}

// injectFaults injects n faults in sequence, and then heals the cluster.
func (w *world) injectFaults(of []fault, n int) error {
	broken := false
	for i := range n {
		f := of[w.rng.IntN(len(of))]
		if broken && f.whole {
			if err := w.heal(); err != nil {
				return fmt.Errorf("before %q: %w", f.name, err)
			}
			broken = false
		}
		w.wait(200*time.Millisecond, time.Second) // lets the clients work
		w.trace.fault(f.name)
		if err := f.inject(w); err != nil {
			return fmt.Errorf("%s: %w", f.name, err)
		}
		broken = w.rng.IntN(3) == 0 && i < n-1
		if broken {
			continue
		}
		if err := w.heal(); err != nil {
			return fmt.Errorf("after %q: %w", f.name, err)
		}
	}
	return nil
}

// hold sleeps for the duration of a fault.
func (w *world) hold() { w.wait(50*time.Millisecond, longest) }

// leadersSeenBy returns a node's index for each partition that it leads, or nil if the asked node does not reply.
func (w *world) leadersSeenBy(node int) (leaders []int) {
	reply, _ := w.ask(node, "MILLRACE", "NODES")
	all, _ := reply.([]any)
	for _, n := range all {
		n := workload.Pairs(n)
		leads, _ := n["leads"].([]any)
		if j := slices.IndexFunc(w.members, func(m *member) bool { return n["cluster-addr"] == m.bus }); j >= 0 {
			leaders = append(leaders, slices.Repeat([]int{j}, len(leads))...)
		}
	}
	return leaders
}

// leader returns the index of the node that the cluster reports as the leader of a random partition. If there is no leader, it returns
// a random node.
func (w *world) leader() int {
	dice := w.rng.IntN(1 << 10)
	for _, i := range w.rng.Perm(w.nodes) {
		if leaders := w.leadersSeenBy(i); len(leaders) > 0 {
			return leaders[dice%len(leaders)]
		}
	}
	return w.rng.IntN(w.nodes)
}

func (w *world) follower() int { return (w.leader() + 1 + w.rng.IntN(w.nodes-1)) % nodes }

func (w *world) majority() []int { return w.rng.Perm(w.nodes)[:w.nodes/2+1] }

// kill kills the processes of some nodes. Their disks keep all written data, synced or not.
func (w *world) kill(which ...int) error {
	for _, i := range which {
		w.members[i].kill((*vfs.Mem).KillProcess)
	}
	w.hold()
	return nil
}

// crash returns a copy of a disk after a power loss: it has all synced data, and some or none of the rest.
func (w *world) crash(m *vfs.Mem) *vfs.Mem {
	if w.rng.IntN(2) == 0 {
		return m.CrashKeepNothing()
	}
	return m.Crash(w.rng)
}

func (w *world) unplug(which ...int) error {
	for _, i := range which {
		w.members[i].kill(w.crash)
	}
	w.hold()
	return nil
}

// flicker cuts the power of one machine after another, sometimes while its node is starting.
func (w *world) flicker() error {
	for range 4 {
		m := w.members[w.rng.IntN(w.nodes)]
		m.kill(w.crash)
		w.wait(0, 300*time.Millisecond)
		m.start()
		w.wait(0, 2*time.Second)
	}
	return nil
}

// isolate partitions the given nodes from all others.
func (w *world) isolate(which ...int) error {
	for i := range w.nodes {
		for j := range i {
			if slices.Contains(which, i) != slices.Contains(which, j) {
				w.cut(i, j)
			}
		}
	}
	w.hold()
	return nil
}

// cut breaks a link in one of two ways: bytes are silently dropped, or connections are reset first.
func (w *world) cut(i, j int) {
	a, b := w.members[i].bus, w.members[j].bus
	w.network.Cut(a, b)
	if w.rng.IntN(3) == 0 {
		w.network.Reset(a, b)
	}
}

// cutOneWay cuts one direction between a node and all others: traffic from the node if outbound is true, otherwise traffic to it.
func (w *world) cutOneWay(node int, outbound bool) error {
	for i := range w.nodes {
		switch {
		case i == node:
		case outbound:
			w.network.OneWay(w.members[node].bus, w.members[i].bus)
		default:
			w.network.OneWay(w.members[i].bus, w.members[node].bus)
		}
	}
	w.hold()
	return nil
}

// sicken applies a grayFailure for about as long as its detection takes, or longer than a request waits.
func (w *world) sicken(node int, inject func(*faultyNode)) error {
	inject(&faultyNode{member: w.members[node]})
	w.wait(time.Second, time.Duration(4+10*w.rng.IntN(2))*time.Second)
	w.members[node].diskDelay.Store(0)
	return nil
}

// flap repeatedly cuts and heals a random link.
func (w *world) flap() error {
	for range 5 + w.rng.IntN(10) {
		two := w.rng.Perm(w.nodes)[:2]
		w.cut(two[0], two[1])
		w.wait(20*time.Millisecond, 600*time.Millisecond)
		w.network.HealAll()
		w.wait(20*time.Millisecond, 200*time.Millisecond)
	}
	return nil
}

// slow makes the links of one node slow, or all links.
func (w *world) slow() error {
	w.brake()
	w.hold()
	return nil
}

func (w *world) brake() {
	one, all := w.rng.IntN(w.nodes), w.rng.IntN(2) == 0
	d := 5*time.Millisecond + time.Duration(w.rng.Int64N(int64(95*time.Millisecond)))
	for i, m := range w.members {
		for j, n := range w.members[:i] {
			if all || i == one || j == one {
				w.network.Delay(m.bus, n.bus, d)
				w.network.Rate(m.bus, n.bus, 1_000_000)
			}
		}
	}
}

// failoverTimeout is the time within which the remaining nodes must accept a write, over slow links.
const failoverTimeout = 8 * time.Second

// killLeaderAfterRejoin kills the leader just after another node has restarted. The two remaining nodes are a quorum, so they must
// recover without help.
func (w *world) killLeaderAfterRejoin() error {
	back := w.follower()
	w.members[back].kill(w.crash)
	for range 2 { // the node misses these terms, so it requests votes with a stale term
		_, err := w.ask((back+1)%w.nodes, "MILLRACE", "TRANSFER")
		w.trace.note("transfer: %v", err)
		w.wait(0, time.Second)
	}
	w.brake()
	w.members[back].start()
	if err := w.members[back].ready(); err != nil {
		return err
	}
	if err := w.awaitVoter(back); err != nil {
		return err
	}
	w.wait(0, longest)
	lags := (back + 1 + w.rng.IntN(w.nodes-1)) % w.nodes
	dies := w.nodes - back - lags
	w.cut(dies, lags) // later writes reach the restarted node, but not the third node
	w.wait(0, 400*time.Millisecond)
	w.members[dies].kill((*vfs.Mem).KillProcess)
	w.network.HealAll()
	began := time.Now()
	if err := w.writeEverywhere((dies + 1) % w.nodes); err != nil {
		return fmt.Errorf("with a majority: %w", err)
	}
	if took := time.Since(began); took > failoverTimeout {
		return fmt.Errorf("a majority took no writes for %v", took)
	}
	return nil
}

// fill fills the disks of some nodes.
func (w *world) fill(which ...int) error {
	for _, i := range which {
		w.members[i].disk.SetLimit(1)
	}
	w.hold()
	return nil
}

// failSync makes a node's syncs fail, up to the next one of its log. The node must exit by then. It
// may survive an earlier failure, such as that of a snapshot, by discarding the file.
func (w *world) failSync(i int) error {
	p := w.members[i].process
	p.doomed.Store(true)
	p.failNextSync.Store(true)
	if w.nodes > nodes { // the node may host only the partition that stores the users
		_, _ = w.ask((i+1)%w.nodes, "ACL", "SETUSER", fmt.Sprint("rot", w.rng.Uint64()))
	}
	select {
	case <-p.Done:
	case <-time.After(time.Minute):
		return fmt.Errorf("node %d still runs a minute after a sync failed", i)
	}
	if p.Err == nil {
		return fmt.Errorf("node %d ended without an error after a sync failed", i)
	}
	w.members[i].kill(w.crash)
	return nil
}

// jump sets a clock an hour ahead, an hour back, or to the correct time.
func (w *world) jump() error {
	if !w.jumps {
		return nil
	}
	m := w.members[w.rng.IntN(w.nodes)]
	m.clock.Store(int64(time.Hour) * int64(w.rng.IntN(3)-1))
	w.hold()
	return nil
}

// transfer transfers the leadership of all partitions.
func (w *world) transfer() error {
	for range 3 {
		_, err := w.ask(w.rng.IntN(w.nodes), "MILLRACE", "TRANSFER")
		w.trace.note("transfer: %v", err)
		w.wait(0, time.Second)
	}
	return nil
}

// rollingRestart gracefully stops and restarts each node in turn.
func (w *world) rollingRestart() error {
	for _, i := range w.rng.Perm(w.nodes) {
		w.members[i].stop()
		w.members[i].start()
		if err := w.members[i].ready(); err != nil {
			return err
		}
	}
	return nil
}

// killDuringSnapshot triggers a snapshot on one node, and kills the node during or right after it.
func (w *world) killDuringSnapshot() error {
	i := w.rng.IntN(w.nodes)
	_, err := w.ask(i, "BGSAVE")
	w.trace.note("snapshot: %v", err)
	w.wait(0, 10*time.Millisecond)
	if w.rng.IntN(2) == 0 {
		return w.kill(i)
	}
	return w.unplug(i)
}

// replace kills a node and removes it from the cluster. A node with an empty data directory replaces it.
func (w *world) replace() error {
	i := w.follower()
	id, err := w.nodeID(i)
	if err != nil {
		return err
	}
	w.members[i].kill(w.crash)
	w.wait(0, time.Second)
	return w.rejoin(i, (i+1)%w.nodes, id)
}

// removeLeader makes the leader remove itself from the cluster and rejoin as a new node.
func (w *world) removeLeader() error {
	i := w.leader()
	id, err := w.nodeID(i)
	if err != nil {
		return err
	}
	return w.rejoin(i, i, id)
}

// rejoin removes node i with a command sent to the node with index by. A new node replaces it.
func (w *world) rejoin(i, by int, id string) error {
	m := w.members[i]
	if m.process != nil {
		m.process.doomed.Store(true)
	}
	err := w.until(startTimeout, func() error {
		_, err := w.ask(by, "MILLRACE", "REMOVE", id)
		if err != nil && by == i && m.process != nil {
			select {
			case <-m.process.Done: // the node exited before it could reply
				return nil
			default:
			}
		}
		if err != nil && strings.Contains(err.Error(), "removed") && !strings.Contains(err.Error(), "not removed") {
			return nil
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("remove node %d: %w", i, err)
	}
	if err := m.wipe(); err != nil {
		return err
	}
	m.start()
	if err := m.ready(); err != nil {
		return err
	}
	return w.awaitVoter(i)
}

// writeEverywhere writes to all partitions through a node.
func (w *world) writeEverywhere(i int) error {
	c, err := w.connect(i)
	if err != nil {
		return err
	}
	defer c.Close()
	var sets [][]string
	for key := range 20 { // enough keys to cover every partition
		sets = append(sets, []string{"SET", fmt.Sprint("everywhere:", key), "1"})
	}
	replies, err := c.Do(sets...)
	for _, r := range replies {
		if r != "OK" {
			return fmt.Errorf("a write got %v", r)
		}
	}
	return err
}

// nodeID returns the ID of a node.
func (w *world) nodeID(i int) (id string, err error) {
	err = w.until(startTimeout, func() error {
		reply, err := w.ask(i, "MILLRACE", "NODES")
		if err != nil {
			return err
		}
		for _, n := range reply.([]any) {
			if n := workload.Pairs(n); n["self"] == int64(1) {
				id = n["id"].(string)
			}
		}
		return nil
	})
	return id, err
}

// awaitVoter waits until a node is a voter in all partitions. Until then, losing another node could cost the cluster its quorum.
func (w *world) awaitVoter(i int) error {
	return w.until(startTimeout, func() error {
		reply, err := w.ask((i+1)%w.nodes, "MILLRACE", "NODES")
		if err != nil {
			return err
		}
		for _, n := range reply.([]any) {
			if n := workload.Pairs(n); n["cluster-addr"] == w.members[i].bus && n["voter"] == int64(1) && n["state"] == "up" {
				return nil
			}
		}
		return fmt.Errorf("node %d does not vote: %v", i, reply)
	})
}
