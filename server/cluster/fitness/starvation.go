package fitness

import "time"

// starvedFor is how long a delay is remembered: until the links that it has broken are up and judged.
const starvedFor = reconnectWithin + 3*time.Second

// peak is the longest recent delay of a node's process.
type peak struct {
	delay time.Duration
	at    time.Time
}

func (p peak) observe(delay time.Duration, now time.Time) peak {
	if delay >= p.delay || now.Sub(p.at) > starvedFor+p.delay {
		return peak{delay, now}
	}
	return p
}

// observeDelays records how late the timers of each node are.
//
// A node that pauses alone is faulty, and the others should lead. If several do, they lack CPU time, and
// moving leaders would only add work. Their interruptions then do not count, and their longest delay is
// allowed for in all other verdicts. The delay of this node counts for all, because it receives their reports late.
// A delayed node without any report cannot tell the two cases apart, so it presumes starvation until one arrives.
func (a *Assessment) observeDelays(in *Input) {
	isDelayed := func(p peak) bool { return p.delay >= in.ElectionTimeout/2 }
	delayed := 0
	heard := false
	for id, n := range a.Nodes {
		n.peak = n.peak.observe(in.Reports[id].Delay, in.Now)
		if isDelayed(n.peak) {
			delayed++
		}
		heard = heard || id != in.Self && in.Reports[id].Boot != 0
		a.Nodes[id] = n
	}
	own := a.Nodes[in.Self].peak
	for id, n := range a.Nodes {
		n.starved = 0
		n.presumed = delayed == 1 && isDelayed(own) && !heard && len(a.Nodes) > 1
		if n.presumed || delayed > 1 && (isDelayed(n.peak) || isDelayed(own)) {
			n.starved = max(n.peak.delay, own.delay)
		}
		n.delay, n.usualDelay = max(in.Reports[id].Delay, n.starved), max(in.Reports[id].UsualDelay, n.starved)
		a.Nodes[id] = n
	}
}

// starvation returns how much longer two nodes may take to reconnect for lack of CPU time, or 0.
func starvation(a, b Node) time.Duration { return delayFactor * max(a.starved, b.starved) }
