package routing

import (
	"sync"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/replication"
)

// slotRouter takes requests to the partitions of their keys. A request with keys in several
// partitions is spread over them, or refused.
type slotRouter struct {
	Options
	slots   *Slots
	bins    sync.Pool // *bins
	waiting waitingSpreads
}

// bins hold requests that are about to be submitted, one list for each partition.
type bins [][]*replication.Request

func newSlotRouter(o Options) *slotRouter {
	r := &slotRouter{Options: o, slots: NewSlots(len(o.Partitions))}
	r.bins.New = func() any { b := make(bins, len(o.Partitions)); return &b }
	return r
}

// Route implements resp.Router.
func (r *slotRouter) Route(q *replication.Request) error {
	r.foresee(q) // first: the parts of a spread request are copies of it
	return r.route(q)
}

func (r *slotRouter) route(q *replication.Request) error {
	if q.Exec != nil {
		return r.routeExec(q)
	}
	cmd, _ := q.Op.(*commands.Command)
	keys := KeysOf(q)
	switch {
	case len(keys) > 0:
		return r.routeKeys(q, cmd, keys)
	case cmd.ScansSlots():
		return r.routeScan(q)
	case cmd.Spread != nil:
		q.Way = r.spreadToAll(q, cmd)
	}
	return nil // it has no keys, so any partition can answer with its error
}

// KeysOf returns the keys of the command in q.
func KeysOf(q *replication.Request) []commands.Key {
	cmd, _ := q.Op.(*commands.Command)
	known, _ := q.Keys.(*commands.Keys)
	return known.Of(cmd, q.Args)
}

// routeKeys routes a command that has keys.
func (r *slotRouter) routeKeys(q *replication.Request, cmd *commands.Command, keys []commands.Key) error {
	q.Partition = r.slots.OfKey(q.Args[keys[0].Index])
	for _, k := range keys[1:] {
		if r.slots.OfKey(q.Args[k.Index]) == q.Partition {
			continue
		}
		switch {
		case cmd.Spread == nil:
			return commands.ErrCrossSlot
		case cmd.Spread.InRounds():
			return r.routeInRounds(q, cmd, keys)
		}
		q.Way = r.spreadByKeys(q, cmd, keys)
		return nil
	}
	return nil
}

// routeExec routes a transaction. The keys of its commands and the keys that it watches must all be
// in one partition. A command that runs in all partitions is refused.
func (r *slotRouter) routeExec(q *replication.Request) error {
	known := false
	at := func(id replication.PartitionID) error {
		if known && id != q.Partition {
			return commands.ErrCrossSlot
		}
		q.Partition, known = id, true
		return nil
	}
	for _, c := range q.Exec {
		if err := r.route(c); err != nil {
			return err
		}
		if c.Way != nil {
			return commands.ErrCrossSlot
		}
		if len(KeysOf(c)) == 0 { // a command without keys, or with wrong arguments
			continue
		}
		if err := at(c.Partition); err != nil {
			return err
		}
	}
	for i := range q.Watch {
		if err := at(r.slots.OfKey(q.Watch[i].Key)); err != nil {
			return err
		}
	}
	return nil
}

// ReadNow implements resp.Router. A spread request must be submitted.
func (r *slotRouter) ReadNow(qs []*replication.Request) (taken int, later bool) {
	for taken < len(qs) && wayOf(qs[taken]) == nil {
		first, end := qs[taken], taken+1
		for end < len(qs) && qs[end].Partition == first.Partition && wayOf(qs[end]) == nil {
			end++
		}
		n, later := r.at(first).ReadNow(qs[taken:end])
		if taken += n; later || taken < end {
			return taken, later // no read may overtake one that runs later
		}
	}
	return taken, false
}

// Submit implements resp.Router.
func (r *slotRouter) Submit(qs []*replication.Request) { r.distribute(qs, Partition.Submit) }

// Queue implements resp.Router.
func (r *slotRouter) Queue(qs []*replication.Request) { r.distribute(qs, Partition.Queue) }

// Help implements resp.Router. Each partition makes one log entry of its requests. These entries
// share a write and a sync.
func (r *slotRouter) Help() bool { return r.Solo != nil && r.Solo.Help() }

// distribute gives each partition all its requests in one call, in their order.
func (r *slotRouter) distribute(qs []*replication.Request, give func(Partition, []*replication.Request)) {
	if len(qs) == 1 && wayOf(qs[0]) == nil {
		give(r.at(qs[0]), qs)
		return
	}
	b := r.bins.Get().(*bins)
	for _, q := range qs {
		if w := wayOf(q); w != nil {
			w.addTo(*b)
		} else {
			(*b)[q.Partition] = append((*b)[q.Partition], q)
		}
	}
	for i, list := range *b {
		if len(list) > 0 {
			give(r.Partitions[i], list)
			clear(list)
			(*b)[i] = list[:0]
		}
	}
	r.bins.Put(b)
}

// Busy implements resp.Router. In a cluster it returns false even when a partition is busy. An
// event loop can't hold back requests for one partition only, so the requests for the other
// partitions would wait, too (measured with 4 partitions at depth 1: a sixth more syncs for the
// same entries).
func (r *slotRouter) Busy() bool { return r.Solo != nil && r.Solo.Busy() }

// Cancel implements resp.Router.
func (r *slotRouter) Cancel(q *replication.Request) {
	if w := wayOf(q); w != nil {
		w.cancel()
		return
	}
	r.at(q).Cancel(q)
}

// Unblock implements resp.Router.
func (r *slotRouter) Unblock(q *replication.Request, withError bool, done func(bool)) {
	if w := wayOf(q); w != nil {
		w.unblock(withError, done)
		return
	}
	r.at(q).Unblock(q, withError, done)
}

// Waits implements resp.Router.
func (r *slotRouter) Waits(q *replication.Request) bool {
	if w := wayOf(q); w != nil {
		return w.waits()
	}
	return r.at(q).Waits(q)
}

// Full implements resp.Router.
func (r *slotRouter) Full() bool { return r.IsFull() }

// Surplus implements Router.
func (r *slotRouter) Surplus() int { return r.waiting.surplus() }

func (r *slotRouter) at(q *replication.Request) Partition { return r.Partitions[q.Partition] }

// way is the state of a request that is cut into several requests, as Request.Way keeps it.
type way interface {
	addTo(bins)
	cancel()
	unblock(withError bool, done func(bool))
	waits() bool
}

// wayOf returns nil for a request that goes to one partition as it is.
func wayOf(q *replication.Request) way {
	w, _ := q.Way.(way)
	return w
}
