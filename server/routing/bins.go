package routing

import "github.com/millrace-io/millrace/replication"

// bins hold requests that are about to be submitted, one list for each place, in the order in which the places came up.
type bins struct {
	router *slotRouter
	all    []bin
	index  []int // in all, by partition; it may be of an earlier use
	// after is called when all are submitted. It has what answers requests, or submits them anew, and so must not overtake others.
	after []func()
}

type bin struct {
	place *place
	reqs  []*replication.Request
}

// add puts a request that was routed into its bin, or its parts into theirs.
func (b *bins) add(q *replication.Request) {
	switch w := q.Way.(type) {
	case *place:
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

// addAnew is add for a request whose place was replaced.
func (b *bins) addAnew(q *replication.Request) {
	if part, ok := q.To.(*spreadPart); ok && part.round.whole {
		b.after = append(b.after, func() { part.Fill(replication.Elsewhere, nil) })
		return
	}
	again, err := b.router.routeAnew(q)
	if err != nil {
		b.after = append(b.after, func() { refuse(q, err) })
		return
	}
	if w, several := again.Way.(way); several && again.Abandoned() {
		w.cancel()
	}
	b.add(again)
}

func (b *bins) of(p *place) *bin {
	id := int(p.ID + 1) // the place of a router without a table has replication.Meta
	if id >= len(b.index) {
		b.index = append(b.index, make([]int, id+1-len(b.index))...)
	}
	if i := b.index[id]; i < len(b.all) && b.all[i].place == p {
		return &b.all[i]
	}
	n := len(b.all)
	if n < cap(b.all) {
		b.all = b.all[:n+1] // with the list of an earlier use
	} else {
		b.all = append(b.all, bin{})
	}
	b.index[id], b.all[n].place = n, p
	return &b.all[n]
}

// give gives each place all its requests in one call, and empties the bins.
func (b *bins) give(how func(Partition, []*replication.Request)) {
	for i := range b.all {
		in := &b.all[i]
		if len(in.reqs) > 0 && !in.place.give(in.reqs, how) {
			b.router.distribute(in.reqs, how)
		}
		clear(in.reqs)
		*in = bin{reqs: in.reqs[:0]}
	}
	after := b.after
	b.all, b.after = b.all[:0], nil
	for _, call := range after {
		call()
	}
	if len(after) > 0 {
		b.router.Flush()
	}
}
