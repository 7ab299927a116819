package fitness_test

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/millrace-io/millrace/server/cluster/fitness"
)

const ms = time.Millisecond

// world holds the reports of the nodes 1 to n, as node 1 receives them.
type world struct {
	fitness.Assessment
	in fitness.Input
}

func newWorld(n uint64) *world {
	w := &world{in: fitness.Input{Now: time.Unix(1e9, 0), ElectionTimeout: 500 * ms, Self: 1, Reports: map[uint64]fitness.Report{}}}
	for id := range n {
		w.in.Nodes = append(w.in.Nodes, id+1)
		w.in.Reports[id+1] = fitness.Report{Boot: 1, Links: map[uint64]fitness.LinkReport{}}
	}
	return w.heal().pass(time.Second)
}

func (w *world) heal() *world {
	for _, id := range w.in.Nodes {
		w.disk(ms, id).links(ms, id, w.in.Nodes[:id-1]...)
	}
	return w
}

func (w *world) edit(change func(*fitness.Report), ids ...uint64) *world {
	for _, id := range ids {
		r := w.in.Reports[id]
		change(&r)
		w.in.Reports[id] = r
	}
	return w
}

func (w *world) disk(d time.Duration, ids ...uint64) *world {
	return w.edit(func(r *fitness.Report) { r.Disk.Timing = fitness.Timing{Sustained: d, Latest: d} }, ids...)
}

func (w *world) pending(d time.Duration, ids ...uint64) *world {
	return w.edit(func(r *fitness.Report) { r.Disk.Pending = d }, ids...)
}

// links sets the round trips between a node and others. 0 cuts the links.
func (w *world) links(d time.Duration, id uint64, others ...uint64) *world {
	for _, other := range others {
		l := fitness.LinkReport{Timing: fitness.Timing{Sustained: d, Latest: d}, Out: d > 0, In: d > 0}
		w.in.Reports[id].Links[other], w.in.Reports[other].Links[id] = l, l
	}
	return w
}

func (w *world) pass(d time.Duration) *world {
	for range d / (250 * ms) {
		w.in.Now = w.in.Now.Add(250 * ms)
		w.Assessment = fitness.Assess(w.Assessment, w.in)
	}
	return w
}

// String has a letter for each node: Sidelined, Evicted, Keeps its leadership, or Receives more.
func (w *world) String() (s string) {
	all := w.in.Nodes
	candidates := slices.DeleteFunc(slices.Clone(all), func(id uint64) bool { return w.Sidelined(id, all) })
	for _, id := range all {
		switch {
		case !slices.Contains(candidates, id):
			s += "S"
		case len(w.Successors(id, candidates)) > 0:
			s += "E"
		case slices.Contains(w.Best(candidates), id) && w.Sound(id):
			s += "R"
		default:
			s += "K"
		}
	}
	return s
}

func TestWhoMayLead(t *testing.T) {
	const s = time.Second
	overloaded := func(r *fitness.Report) { r.Delay, r.UsualDelay = 200*ms, 50*ms }
	starved := func(r *fitness.Report) { r.Delay = 4 * s }
	fed := func(r *fitness.Report) { r.Delay = 0 }
	silent := func(r *fitness.Report) { *r = fitness.Report{} }
	for _, row := range []struct {
		name, want string
		w          *world
	}{
		{"stalled disk", "SRR", newWorld(3).pending(2*s, 1)},
		{"stalled disk beside nodes without reports", "SRR", newWorld(3).pending(2*s, 1).edit(silent, 2, 3)},
		{"all disks stall, one after another", "KRR", newWorld(3).pending(2*s, 1).pending(s, 2, 3)},
		{"the last quorum has a stalled disk", "KRR", newWorld(3).pending(9*s, 1).links(0, 3, 1, 2)},
		{"the others need a full disk", "KRK", newWorld(3).pending(9*s, 1).edit(func(r *fitness.Report) { r.Disk.Full = true }, 3)},
		{"its only quorum has a stalled disk", "SSKKK", newWorld(5).pending(9*s, 2).links(0, 1, 3, 4, 5)},
		{"a read hangs", "ERR", newWorld(3).edit(func(r *fitness.Report) { r.Disk.Read = 2 * s }, 1)},
		{"a read takes long", "RRR", newWorld(3).edit(func(r *fitness.Report) { r.Disk.Read = s }, 1)},
		{"all reads hang", "KKK", newWorld(3).edit(func(r *fitness.Report) { r.Disk.Read = 9 * s }, 1, 2, 3)},
		{"slow disk", "ERR", newWorld(3).disk(100*ms, 1)},
		{"two slow disks of five", "EERRR", newWorld(5).disk(100*ms, 1, 2)},
		{"all disks are slow", "RRR", newWorld(3).disk(400*ms, 1).disk(200*ms, 2, 3)},
		{"overload", "RRR", newWorld(3).disk(100*ms, 1).links(100*ms, 1, 2, 3).edit(overloaded, 1)},
		{"all are starved", "RRR", newWorld(3).links(0, 1, 2, 3).edit(starved, 1, 2, 3).pass(5*s).heal().edit(fed, 1, 2, 3)},
		{"starved nodes reconnect slowly", "RRR", newWorld(3).links(0, 1, 2).edit(starved, 1, 2, 3).pass(9*s).heal().edit(fed, 1, 2, 3)},
		{"a starved node writes slowly", "RRR", newWorld(3).disk(s, 1).edit(starved, 1, 2, 3)},
		{"a node freezes alone", "RRK", newWorld(3).links(0, 3, 1, 2).pass(s).heal().edit(starved, 3)},
		{"a link is cut between starved nodes", "EER", newWorld(3).links(0, 1, 2).edit(starved, 1, 2, 3).pass(25 * s)},
		{"a disk stalls on a starved node", "SRR", newWorld(3).pending(20*s, 1).edit(starved, 1, 2, 3)},
		{"a link is cut after starvation", "EER", newWorld(3).edit(starved, 1, 2, 3).pass(s).edit(fed, 1, 2, 3).pass(15*s).links(0, 1, 2)},
		{"one late timer", "ERR", newWorld(3).disk(100*ms, 1).edit(func(r *fitness.Report) { r.Delay = 200 * ms }, 1)},
		{"below the threshold", "RRR", newWorld(3).disk(15*ms, 1)},
		{"hysteresis", "ERR", newWorld(3).disk(100*ms, 1).pass(s).disk(15*ms, 1)},
		{"probation", "KRR", newWorld(3).disk(100*ms, 1).pass(s).heal().pass(30 * s)},
		{"after the probation", "RRR", newWorld(3).disk(100*ms, 1).pass(s).heal().pass(50 * s)},
		{"relapse", "KRR", newWorld(3).disk(100*ms, 1).pass(s).heal().pass(50*s).disk(100*ms, 1).pass(s).heal().pass(150 * s)},
		{"one link", "EER", newWorld(3).links(0, 1, 2)},
		{"one link of five nodes", "REERR", newWorld(5).links(0, 2, 3)},
		{"a hiccup after a broken link", "KKR", newWorld(3).links(0, 1, 2).pass(3*s).heal().pass(s).links(0, 1, 3).pass(250 * ms).heal()},
		{"a ring", "KEEE", newWorld(4).links(0, 1, 3).links(0, 2, 4)},
		{"dead node", "RRS", newWorld(3).links(0, 3, 1, 2)},
		{"a node reconnects slowly", "KRK", newWorld(3).links(0, 3, 1, 2).pass(s).links(ms, 3, 2).edit(func(r *fitness.Report) { r.Boot++ }, 3)},
		{"back from isolation", "RRK", newWorld(3).links(0, 3, 1, 2).pass(s).heal()},
		{"back from a restart", "RRR", newWorld(3).links(0, 3, 1, 2).pass(s).heal().edit(func(r *fitness.Report) { r.Boot++ }, 3)},
		{"slow links", "ERR", newWorld(3).links(100*ms, 1, 2, 3)},
		{"three regions", "RRR", newWorld(3).links(100*ms, 1, 2, 3).links(60*ms, 2, 3)},
	} {
		if got := row.w.pass(3 * s).String(); got != row.want {
			t.Errorf("%s: got %s, want %s", row.name, got, row.want)
		}
	}
}

// After an outage of shared storage, the disks do not resume at the same instant.
func TestLastDiskToResumeGetsASecond(t *testing.T) {
	w := newWorld(3).pending(6*time.Second, 1, 2, 3).pass(time.Second).disk(ms, 2, 3)
	if w.pass(750*ms).Sidelined(1, w.in.Nodes) {
		t.Error("the node is sidelined right after the other disks have resumed")
	}
	if !w.pass(250*ms).Sidelined(1, w.in.Nodes) {
		t.Error("the node is not sidelined a second later")
	}
}

func TestLinkThatNeverCalmsDownIsFlapping(t *testing.T) {
	w := newWorld(3)
	w.in.Reports[1].Links[2] = fitness.LinkReport{Timing: fitness.Timing{Sustained: ms, Pending: 2 * time.Second}, Out: true, In: true}
	if got := w.pass(10 * time.Second).String(); got != "EER" || w.Links[fitness.PairOf(1, 2)].Condition != fitness.Flapping {
		t.Errorf("got %s with %+v", got, w.Links)
	}
}

// Under severe starvation, a node's connections come up one by one, and no report arrives for many seconds.
func TestDelayedNodeWithoutReportsAwaitsThem(t *testing.T) {
	for peersDelay, want := range map[time.Duration]bool{8 * time.Second: false, 0: true} {
		w := newWorld(3).links(0, 1, 2, 3).edit(func(r *fitness.Report) { r.Delay = 8 * time.Second }, 1)
		reports := maps.Clone(w.in.Reports)
		w.in.Reports[1].Links[2] = fitness.LinkReport{In: true}
		w.edit(func(r *fitness.Report) { *r = fitness.Report{} }, 2, 3).pass(20 * time.Second)
		if l := w.Links[fitness.PairOf(1, 2)]; l.OnProbation || l.Condition.IsFault() {
			t.Errorf("without reports, the link is %+v", l)
		}
		w.in.Reports = reports
		w.heal().edit(func(r *fitness.Report) { r.Delay = peersDelay }, 2, 3).pass(3 * time.Second)
		if got := w.Links[fitness.PairOf(1, 2)].OnProbation; got != want {
			t.Errorf("after peers have reported a delay of %v, OnProbation is %v", peersDelay, got)
		}
	}
}

// A new node reports before it knows all other nodes, and knows them before its links are up.
func TestLinkThatIsStillConnectingStartsNoProbation(t *testing.T) {
	w := newWorld(3)
	w.in.Nodes = append(w.in.Nodes, 4)
	w.in.Reports[4] = fitness.Report{Boot: 1, Links: map[uint64]fitness.LinkReport{}}
	w.disk(ms, 4).links(ms, 4, 1, 2).pass(250*ms).links(0, 4, 3).pass(500 * ms)
	w.heal().pass(250*ms).links(0, 4, 3).pass(250 * ms) // an older report of one end follows that of the other
	if l := w.heal().pass(2 * time.Second).Links[fitness.PairOf(3, 4)]; l.OnProbation {
		t.Errorf("the link is %+v", l)
	}
}

// The round trips of a link are known after four ticks.
func TestNewProcessOnABusyMachineStartsNoProbation(t *testing.T) {
	var delays fitness.Delays
	for range len(fitness.Samples{}) {
		delays.Add(30 * ms)
	}
	report := func(r *fitness.Report) { r.UsualDelay, r.Delay = delays.Summary() }
	w := newWorld(3).edit(report, 2, 3).links(60*ms, 2, 3).pass(time.Second)
	if l := w.Links[fitness.PairOf(2, 3)]; l.OnProbation || l.Condition.IsFault() {
		t.Errorf("with late timers, the link is %+v", l)
	}
	for range 12 {
		delays.Add(0)
	}
	if l := w.edit(report, 2, 3).pass(time.Second).Links[fitness.PairOf(2, 3)]; l.Condition != fitness.Slow {
		t.Errorf("with punctual timers, the link is %+v", l)
	}
}

func TestLinkBetweenUnreachableNodesIsNoFault(t *testing.T) {
	w := newWorld(5).links(0, 1, 2, 3)
	delete(w.in.Reports, 2)
	delete(w.in.Reports, 3)
	if got := w.pass(10 * time.Second).Links[fitness.PairOf(2, 3)].Condition; got.IsFault() {
		t.Errorf("the link is %s", got)
	}
}

func TestFlappingNodeNeverReceivesLeadership(t *testing.T) {
	for _, up := range []time.Duration{time.Second, 10 * time.Second, 40 * time.Second} {
		w := newWorld(3)
		for range 5 {
			w.links(0, 3, 1, 2).pass(2 * time.Second).heal()
			for range up / time.Second {
				if got := w.pass(time.Second).String(); got != "RRK" && got != "RRE" || w.Sound(3) {
					t.Fatalf("up for %v: got %s", up, got)
				}
			}
		}
		w.Assessment = w.EndProbation(3)
		if got := w.pass(time.Second).String(); got != "RRR" {
			t.Errorf("after EndProbation: got %s", got)
		}
	}
}

func TestWhoYieldsInAnElection(t *testing.T) {
	const s = time.Second
	recovered := func(ids ...uint64) *world { return newWorld(3).disk(100*ms, ids...).pass(s).heal().pass(10 * s) }
	for _, row := range []struct {
		name string
		w    *world
		want []uint64
	}{
		{"healthy", newWorld(3), nil},
		{"healthy, and the first to lose the leader", newWorld(3).links(0, 1, 3).pass(s), nil},
		{"healthy beside a dead leader", newWorld(3).links(0, 3, 1, 2).pass(s), nil},
		{"on probation", recovered(1), []uint64{2, 3}},
		{"slow disk", newWorld(3).disk(100*ms, 1).pass(s), []uint64{2, 3}},
		{"after the probation", recovered(1).pass(40 * s), nil},
		{"another node is on probation", recovered(2), nil},
	} {
		if got := row.w.PreferredTo(1, row.w.in.Nodes); !slices.Equal(got, row.want) {
			t.Errorf("%s: node 1 yields to %v, want %v", row.name, got, row.want)
		}
	}
	w := recovered(1).links(0, 3, 1, 2).pass(500 * ms)
	if got := w.PreferredTo(1, w.in.Nodes); !slices.Contains(got, 2) {
		t.Errorf("on probation beside a dead leader: node 1 yields to %v", got)
	}
}

// The model tries every subset of the nodes for a quorum that has working disks and is connected.
func TestHealthyQuorumKeepsALeader(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := newWorld(rapid.Uint64Range(1, 5).Draw(t, "nodes"))
		all := w.in.Nodes
		for _, id := range all {
			w.disk(rapid.SampledFrom([]time.Duration{ms, 100 * ms}).Draw(t, "disk"), id)
			w.pending(rapid.SampledFrom([]time.Duration{0, 0, 0, time.Minute}).Draw(t, "pending"), id)
			for _, other := range all[:id-1] {
				w.links(rapid.SampledFrom([]time.Duration{ms, ms, 100 * ms, 0}).Draw(t, "link"), id, other)
			}
		}
		verdicts := w.pass(3 * time.Second).String()
		for set := range 1 << len(all) {
			quorum := slices.DeleteFunc(slices.Clone(all), func(id uint64) bool { return set>>(id-1)&1 == 0 })
			if len(quorum) > len(all)/2 && w.isHealthy(quorum) {
				if err := w.checkBeside(quorum, verdicts); err != nil {
					t.Fatalf("%s with the healthy quorum %v: %v", verdicts, quorum, err)
				}
			}
		}
	})
}

func (w *world) isHealthy(ids []uint64) bool {
	return !slices.ContainsFunc(ids, func(id uint64) bool {
		r := w.in.Reports[id]
		return r.Disk.Pending > 0 || slices.ContainsFunc(ids, func(other uint64) bool { return other != id && !r.Links[other].Out })
	})
}

func (w *world) checkBeside(quorum []uint64, verdicts string) error {
	for _, id := range w.in.Nodes {
		reached := slices.DeleteFunc(slices.Clone(w.in.Nodes), func(other uint64) bool { return !w.isHealthy([]uint64{id, other}) })
		if commits := len(reached) > len(w.in.Nodes)/2; commits == (verdicts[id-1] == 'S') {
			return fmt.Errorf("node %d reaches %v", id, reached)
		}
		for _, next := range w.Successors(id, quorum) {
			if len(w.Successors(next, quorum)) > 0 {
				return fmt.Errorf("leadership moves on from node %d", next)
			}
		}
	}
	return nil
}
