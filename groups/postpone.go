package groups

// HasTimeouts reports whether Postpone can change the group.
func (g *Group) HasTimeouts() bool { return g.Policy().Queue() || g.Policy().LongestAway() > 0 }

// Postponement converts the times from which timeouts count to another clock.
type Postponement struct {
	Began int64 // as in Group.NextDue, by the old clock
	By    int64 // how far the new clock is ahead, in ms; not negative
}

// Of returns the converted time.
func (p Postponement) Of(ms int64) int64 { return saturatingAdd(max(ms, p.Began), p.By) }

// Postpone converts the times from which AckWait, ConsumerIdle and GroupIdle count, so that each timeout keeps its remaining
// duration. It visits every entry in flight, and preserves their order.
func (g *Group) Postpone(p Postponement) {
	if g.Policy().Queue() {
		g.postponeDeliveries(p)
	}
	if r := g.rules; r.Owner() != NoOwner {
		r.renewed = p.Of(r.renewed)
	}
	if g.Policy().LongestAway() > 0 {
		g.postponeConsumers(p)
	}
}

func (g *Group) postponeDeliveries(p Postponement) {
	if p.By == 0 && !g.DeliveredBefore(p.Began) {
		return
	}
	inFlight := make([]Pending, 0, g.owned())
	g.pel.byTime.ascend(key{1}, func(r *row) bool {
		one, _ := g.Get(r.id(timeMs))
		inFlight = append(inFlight, one)
		return true
	})
	for _, one := range inFlight {
		one.Time = p.Of(one.Time)
		g.Put(one)
	}
}

func (g *Group) postponeConsumers(p Postponement) {
	g.See(p.Of(g.seen))
	for _, id := range g.consumerIDs() {
		g.Touch(id, p.Of(g.SeenTime(id)))
	}
}
