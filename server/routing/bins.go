package routing

import "github.com/millrace-io/millrace/replication"

// bins groups requests by route before they are submitted. The routes are in order of first use.
type bins struct {
	router *slotRouter
	all    []bin
	index  []int // indexes into all, by partition; may be stale from an earlier use
	// after holds functions to call once all requests are submitted. They answer or resubmit requests, which must not overtake the
	// others.
	after []func()
	// ordered is set if the requests include a write to all partitions of a standalone node.
	ordered bool
}

type bin struct {
	route *route
	reqs  []*replication.Request
}

// add appends a routed request to the batch for its route. For a request that spans partitions, it adds each part.
func (b *bins) add(q *replication.Request) {
	switch w := q.RouteState.(type) {
	case *route:
		if w.replaced.Load() {
			b.addAnew(q)
		} else {
			in := b.of(w)
			in.reqs = append(in.reqs, q)
		}
	case way:
		w.addTo(b)
	}
}

// addAnew reroutes and adds a request whose route was replaced.
func (b *bins) addAnew(q *replication.Request) {
	if q.Run != nil { // its keys may be in different partitions now
		for _, part := range q.Split() {
			b.addAnew(part)
		}
		return
	}
	if again := b.router.routeToSuccessor(q); again != nil {
		b.add(again)
		return
	}
	if isPinned(q) {
		b.after = append(b.after, func() { q.To.Fill(replication.Elsewhere, nil) })
		return
	}
	again, err := b.router.routeAnew(q)
	if err != nil {
		b.after = append(b.after, func() { refuse(q, err) })
		return
	}
	if w, several := again.RouteState.(way); several && again.Abandoned() {
		w.cancel()
	}
	b.add(again)
}

func (b *bins) of(p *route) *bin {
	id := int(p.ID + 1) // add 1, because an unowned route has the ID replication.Meta
	if id >= len(b.index) {
		b.index = append(b.index, make([]int, id+1-len(b.index))...)
	}
	if i := b.index[id]; i < len(b.all) && b.all[i].route == p {
		return &b.all[i]
	}
	n := len(b.all)
	if n < cap(b.all) {
		b.all = b.all[:n+1] // reuses the slice from an earlier use
	} else {
		b.all = append(b.all, bin{})
	}
	b.index[id], b.all[n].route = n, p
	return &b.all[n]
}

// dispatch passes each route all its requests in one call, and empties the bins.
func (b *bins) dispatch(how func(Partition, []*replication.Request)) {
	if b.ordered {
		b.router.ordering.Lock()
	}
	for i := range b.all {
		in := &b.all[i]
		if len(in.reqs) > 0 && !in.route.dispatch(in.reqs, how) {
			b.router.distribute(in.reqs, how)
		}
		clear(in.reqs)
		*in = bin{reqs: in.reqs[:0]}
	}
	if b.ordered {
		b.router.ordering.Unlock()
	}
	after := b.after
	b.all, b.after, b.ordered = b.all[:0], nil, false
	for _, call := range after {
		call()
	}
	if len(after) > 0 {
		b.router.Flush()
	}
}
