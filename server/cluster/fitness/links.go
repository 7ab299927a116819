package fitness

import (
	"cmp"
	"time"
)

const (
	// brokenAfter is how long both ends of a failed link must outlive it. The links to a dying node
	// fail one by one, and so do the two directions of each, which oneWayAfter allows for.
	brokenAfter = 750 * time.Millisecond
	oneWayAfter = 2 * time.Second
	// reconnectWithin is how long the links of a returning node may take to come up.
	reconnectWithin = 7 * time.Second
	// reportedWithin is how long after an interruption both ends have reported their delays.
	reportedWithin = 750 * time.Millisecond
	// attributeAfter is how long a link must be slow or flapping before leaders move. By then it is
	// known whether the other links of one end are too.
	attributeAfter = 2 * time.Second
	// A link flaps from its third interruption in one probation until flapsFor after the last one.
	minFlaps = 3
	flapsFor = 20 * time.Second
	// It also flaps if it stays connected through an interruption of unsteadyFor, as when large packets are lost.
	unsteadyFor = 6 * time.Second
)

// Pair names the link between two nodes. A is less than B.
type Pair struct{ A, B uint64 }

// PairOf returns the name of the link between two nodes.
func PairOf(a, b uint64) Pair { return Pair{min(a, b), max(a, b)} }

// Link is the state of the connections between two nodes.
type Link struct {
	Condition    Condition
	FromA, FromB bool          // the connection that this node dials is up
	RoundTrip    time.Duration // 0 if unknown
	OnProbation  bool

	current    time.Duration // the longer of the two nodes' latest or pending round trips
	responsive bool
	reported   bool // by at least one end
	upSince    time.Time
	wasUp      bool      // for reportedWithin, since both ends have started; until then, their reports can disagree
	lastGood   time.Time // when it was last responsive
	degraded   time.Time // since when it has been slow or flapping
	oneWay     time.Time // since when only one direction has been up
	// The interruption that has not been counted yet: its longest round trip, and whether the link went down.
	longest       time.Duration
	wentDown      bool
	unsteady      time.Time // since when it has lasted, without the time in which the link stayed down
	lastBad       time.Time
	interruptions int
	probation     probation
	blamesBoth    time.Time // until when it counts against both ends, whatever their other links do
}

// Up reports whether both nodes can send to each other.
func (l Link) Up() bool { return l.FromA && l.FromB }

func (a *Assessment) assessLinks(previous Assessment, in *Input) {
	restarted := func(id uint64) bool { return previous.Nodes[id].boot != a.Nodes[id].boot }
	connected := map[uint64]bool{}
	fastest := time.Duration(0)
	for i, one := range in.Nodes {
		for _, other := range in.Nodes[:i] {
			p := PairOf(one, other)
			l := previous.Links[p]
			if restarted(one) || restarted(other) {
				l = Link{}
			}
			l.measure(p, in)
			if l.responsive {
				connected[one], connected[other] = true, true
				fastest = shorter(fastest, l.current)
			}
			a.Links[p] = l
		}
	}
	for id, n := range a.Nodes {
		n.connected = since(n.connected, connected[id], in.Now)
		a.Nodes[id] = n
	}
	for p, l := range a.Links {
		l.countInterruption(a.Nodes[p.A], a.Nodes[p.B], in)
		l.judge(a.Nodes[p.A], a.Nodes[p.B], fastest, in.Now)
		a.Links[p] = l
	}
}

// since returns from when on a state has lasted, or zero if it has ended.
func since(began time.Time, lasts bool, now time.Time) time.Time {
	if !lasts {
		return time.Time{}
	}
	return cmp.Or(began, now)
}

// shorter is like min, but ignores a duration that is unknown.
func shorter(a, b time.Duration) time.Duration { return cmp.Or(min(a, b), a, b) }

// measure combines the reports of both ends.
func (l *Link) measure(p Pair, in *Input) {
	a, reachesA := in.Reports[p.A]
	b, reachesB := in.Reports[p.B]
	ab, hasA := a.Links[p.B]
	ba, hasB := b.Links[p.A]
	switch {
	case !hasA && !hasB:
		l.FromA, l.FromB = reachesA && reachesB, reachesA && reachesB
	case !hasB || p.A == in.Self: // the peer's report may be older
		l.FromA, l.FromB = ab.Out, ab.In
	case !hasA || p.B == in.Self:
		l.FromA, l.FromB = ba.In, ba.Out
	default:
		l.FromA, l.FromB = ab.Out && ba.In, ba.Out && ab.In
	}
	l.reported = hasA || hasB
	l.upSince = since(l.upSince, l.reported && l.Up(), in.Now)
	l.wasUp = l.wasUp || in.Now.Sub(cmp.Or(l.upSince, in.Now)) >= reportedWithin
	l.RoundTrip = shorter(ab.Sustained, ba.Sustained)
	l.current = max(ab.current(), ba.current())
	l.responsive = l.Up() && l.current < l.tolerance(in)
	l.oneWay = since(l.oneWay, l.FromA != l.FromB, in.Now)
}

// tolerance returns the round trip from which the link counts as interrupted.
func (l *Link) tolerance(in *Input) time.Duration { return in.ElectionTimeout/2 + 2*l.RoundTrip }

// countInterruption judges an interruption when it is over: only then can a node report that its own
// process was delayed.
func (l *Link) countInterruption(a, b Node, in *Input) {
	if l.responsive || !l.reported {
		l.lastGood = in.Now
	} else if !l.lastGood.IsZero() {
		l.lastBad = in.Now
		l.longest = max(l.longest, l.current)
		l.wentDown = l.wentDown || l.wasUp && !l.Up() && a.boot != 0 && b.boot != 0 // otherwise it may be a restart
	}
	if a.presumed {
		return
	}
	if starvation(a, b) > 0 {
		l.longest, l.wentDown, l.unsteady = 0, false, time.Time{}
	}
	if l.probation.lasts(in.Now) && l.wentDown {
		l.probation.restart(in.Now)
	}
	lasts := in.Now.Sub(l.lastBad) < reportedWithin
	counts := l.wentDown || l.longest >= l.tolerance(in)+delayFactor*max(a.delay, b.delay)
	l.unsteady = since(l.unsteady, lasts && (l.Up() || in.Now.Sub(l.lastGood) < unsteadyFor/2), in.Now)
	if counts && l.Up() && in.Now.Sub(cmp.Or(l.unsteady, in.Now)) >= unsteadyFor {
		l.interruptions = max(l.interruptions, minFlaps)
		l.probation.restart(in.Now)
	}
	if lasts {
		return
	}
	if !l.probation.lasts(in.Now) {
		l.interruptions = 0
	}
	if counts {
		l.interruptions++
		l.probation.restart(in.Now)
	}
	l.longest, l.wentDown = 0, false
}

func (l *Link) judge(a, b Node, fastest time.Duration, now time.Time) {
	switch {
	case !l.reported:
		l.Condition = Healthy
	case l.isBroken(a, b, now):
		l.Condition = Broken
		l.probation.restartUnlessStarved(now, a, b)
		if !a.connected.IsZero() && !b.connected.IsZero() {
			l.blamesBoth = l.probation.until
		}
	case !l.Up() && (a.connected.IsZero() || b.connected.IsZero()):
		l.Condition = Down
	case l.interruptions >= minFlaps && now.Sub(l.lastBad) < flapsFor:
		l.Condition = Flapping
	case isSlow(l.RoundTrip, fastest, max(a.usualDelay, b.usualDelay), l.Condition):
		l.Condition = Slow
		l.probation.restartUnlessStarved(now, a, b)
	case !l.responsive || l.probation.lasts(now) || now.Sub(l.lastBad) < reportedWithin:
		l.Condition = Recovering
	default:
		l.Condition = Healthy
	}
	l.degraded = since(l.degraded, l.Condition == Slow || l.Condition == Flapping, now)
	l.OnProbation = l.probation.lasts(now)
}

func (l *Link) isBroken(a, b Node, now time.Time) bool {
	now = now.Add(-starvation(a, b))
	switch {
	case l.Up():
		return false
	case a.connected.IsZero() || b.connected.IsZero():
		oneWay := now.Sub(cmp.Or(l.oneWay, now))
		return oneWay >= reconnectWithin || oneWay >= oneWayAfter && !l.lastGood.IsZero()
	case l.Condition == Broken && l.oneWay.IsZero():
		return true
	case l.lastGood.Before(a.connected) || l.lastGood.Before(b.connected):
		return min(now.Sub(a.connected), now.Sub(b.connected)) >= reconnectWithin
	}
	return now.Sub(l.lastGood) > brokenAfter+max(a.delay, b.delay)
}
