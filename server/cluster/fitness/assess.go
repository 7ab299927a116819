package fitness

import (
	"maps"
	"slices"
	"time"
)

// Condition is the state of a disk or a link.
type Condition string

// The conditions.
const (
	Healthy    Condition = ""
	Recovering Condition = "recovering" // on probation, or interrupted too briefly to judge
	Slow       Condition = "slow"
	Stalled    Condition = "stalled"  // a disk has not finished a write
	Flapping   Condition = "flapping" // a link is interrupted repeatedly
	Broken     Condition = "broken"   // a link between two running nodes is down in one direction or both
	Down       Condition = "down"     // a link leads to a node that is dead or fully isolated
)

// IsFault reports whether the condition needs an operator's attention. A node that is down is reported
// as such, and not by its links.
func (c Condition) IsFault() bool { return c != Healthy && c != Recovering && c != Down }

const (
	// A write that takes minPause, and pauseFactor times the reference, is like an interruption of a link.
	minPause    = 750 * time.Millisecond
	pauseFactor = 10
	// Slow means slowFactor times the reference plus slowMargin. It ends at half of that.
	slowFactor = 3
	slowMargin = 20 * time.Millisecond
	// delayFactor times a process's delay is attributed to overload: an operation is scheduled several times.
	delayFactor = 4

	// Disks that have stalled together may resume this far apart.
	resumeWithin = time.Second

	// A probation is four times as long as the previous one if that ended within maxProbation.
	minProbation = 45 * time.Second
	maxProbation = 12 * time.Minute
)

// StallAfter returns the age from which a write is stalled.
func StallAfter(electionTimeout time.Duration) time.Duration {
	return 2 * max(time.Second, electionTimeout)
}

// Input is what one node knows at one time.
type Input struct {
	Now             time.Time
	ElectionTimeout time.Duration
	Self            uint64
	Nodes           []uint64          // including Self
	Reports         map[uint64]Report // the recent ones, including that of Self
}

// Assessment is the state of all disks and links. It is immutable, and its zero value is valid.
type Assessment struct {
	Nodes map[uint64]Node
	Links map[Pair]Link
}

// Node is the state of a node and its disk.
type Node struct {
	Disk      Condition
	Full      bool
	Low       bool          // see DiskReport
	CopySpace int64         // see DiskReport
	Latency   time.Duration // of its latest log writes, or of a read that hangs; 0 if unknown
	Pending   time.Duration // the age of its unfinished log write

	OnProbation bool // because of its disk

	boot              uint64
	delay, usualDelay time.Duration
	peak              peak
	starved           time.Duration // see observeDelays
	presumed          bool          // no report has confirmed starved
	stalled           time.Time     // when its disk was last stalled
	resuming          bool          // that was less than resumeWithin ago
	probation         probation
	pauses            pauses
	connected         time.Time // since when it has had a responsive link; zero if it has none
	servable          bool      // some other node could serve its clients
	unjudged          bool      // one of its links may be about to turn out broken
	faultyLinks       int
	cost              cost
}

// pauses are the single writes that take much longer than those of the peers.
type pauses struct {
	count  int
	last   time.Time
	length time.Duration // of the last one
}

// observe is called with the age of the unfinished write. It reports whether pauses keep recurring.
func (p *pauses) observe(pending, reference time.Duration, now time.Time) bool {
	if now.Sub(p.last) > flapsFor {
		p.count = 0
	}
	if reference > 0 && pending >= max(minPause, pauseFactor*reference) {
		if now.Sub(p.last) > pending {
			p.count++
		}
		p.last, p.length = now, pending
	}
	return p.count >= minFlaps
}

// probation is the time after a fault in which a node receives no leadership.
type probation struct {
	until  time.Time
	length time.Duration
}

func (p *probation) restart(now time.Time) {
	switch {
	case now.Sub(p.until) > maxProbation:
		p.length = minProbation
	case !p.lasts(now):
		p.length = min(4*p.length, maxProbation)
	}
	p.until = now.Add(p.length)
}

func (p *probation) restartUnlessStarved(now time.Time, nodes ...Node) {
	if !slices.ContainsFunc(nodes, func(n Node) bool { return n.starved > 0 }) {
		p.restart(now)
	}
}

func (p probation) lasts(now time.Time) bool { return now.Before(p.until) }

// Assess returns the assessment that follows the previous one.
func Assess(previous Assessment, in Input) Assessment {
	a := Assessment{Nodes: make(map[uint64]Node, len(in.Nodes)), Links: make(map[Pair]Link, len(previous.Links))}
	for _, id := range in.Nodes {
		a.Nodes[id] = previous.Nodes[id]
		if boot := in.Reports[id].Boot; boot != 0 && boot != previous.Nodes[id].boot {
			a.Nodes[id] = Node{boot: boot}
		}
	}
	a.observeDelays(&in)
	for id, n := range a.Nodes {
		a.Nodes[id] = in.assessDisk(id, n)
	}
	a.assessLinks(previous, &in)
	a.addCosts(in.Now)
	return a
}

func (in *Input) assessDisk(id uint64, n Node) Node {
	r := in.Reports[id]
	n.Full, n.Latency, n.Pending = r.Disk.Full, r.Disk.Latest, r.Disk.Pending
	n.Low, n.CopySpace = r.Disk.Low, r.Disk.CopySpace
	n.servable, n.unjudged, n.faultyLinks, n.cost = false, false, 0, cost{}
	reference := in.diskOfPeers(id)
	keepsPausing := n.pauses.observe(n.Pending-delayFactor*n.delay, reference, in.Now)
	if keepsPausing {
		n.Latency = n.pauses.length
	}
	// A read that hangs does not stall the node, which can still commit if no other node is better.
	readHangs := r.Disk.Read-delayFactor*n.delay >= StallAfter(in.ElectionTimeout)
	if readHangs {
		n.Latency = max(n.Latency, r.Disk.Read)
	}
	switch {
	case n.Pending-max(n.delay, delayFactor*n.starved) >= StallAfter(in.ElectionTimeout):
		n.Disk, n.stalled = Stalled, in.Now
		if isSlow(n.Pending, reference, n.delay, Healthy) {
			n.probation.restartUnlessStarved(in.Now, n)
		}
	case keepsPausing, readHangs, isSlow(r.Disk.Sustained, reference, n.usualDelay, n.Disk):
		n.Disk = Slow
		n.probation.restartUnlessStarved(in.Now, n)
	case n.probation.lasts(in.Now):
		n.Disk = Recovering
	default:
		n.Disk = Healthy
	}
	n.resuming = in.Now.Sub(n.stalled) < resumeWithin
	n.OnProbation = n.probation.lasts(in.Now)
	return n
}

// diskOfPeers returns the upper median of the other nodes' write latencies, or 0 if none is known.
func (in *Input) diskOfPeers(id uint64) time.Duration {
	var known []time.Duration
	for peer, r := range in.Reports {
		if d := r.Disk.current(); peer != id && d > 0 {
			known = append(known, d)
		}
	}
	if len(known) == 0 {
		return 0
	}
	slices.Sort(known)
	return known[len(known)/2]
}

func isSlow(d, reference, delay time.Duration, was Condition) bool {
	limit := slowFactor*reference + slowMargin
	if was == Slow {
		return reference > 0 && d > limit/2
	}
	return reference > 0 && d > limit+delayFactor*delay
}

// EndProbation returns the assessment without the past faults of a node and its links, as the
// previous one for Assess.
func (a Assessment) EndProbation(id uint64) Assessment {
	a = Assessment{maps.Clone(a.Nodes), maps.Clone(a.Links)}
	if n, ok := a.Nodes[id]; ok {
		n.probation, n.pauses = probation{}, pauses{}
		a.Nodes[id] = n
	}
	maps.DeleteFunc(a.Links, func(p Pair, l Link) bool { return (p.A == id || p.B == id) && l.Up() })
	return a
}
