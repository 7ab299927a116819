package routing

import (
	"maps"
	"slices"
	"sync"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/replication"
)

// spread is a scatter-gather request: each partition runs it for its own keys, and the reply is filled when all have replied. A
// blocking request waits in all of them; the first partition that has data unblocks the others.
type spread struct {
	*round
	r       *replication.Request
	of      *commands.Spread
	waiting *waitingSpreads
	blocks  bool // the command may block on a key
}

var _ way = (*spread)(nil)

// spreadByKeys spreads a request with keys in several partitions.
func (r *slotRouter) spreadByKeys(t *table, q *replication.Request, cmd *commands.Command, keys []commands.Key) *spread {
	s := &spread{r: q, of: cmd.Spread, waiting: &r.waiting}
	s.round = newRound(r, q.To, s.answered)
	s.blocks = cmd.MayBlock != nil && cmd.MayBlock(q.Args)
	for _, k := range t.byPartition(r.sharding().Of(q.DB), q, keys) {
		s.add(*q, k.at, k.keys).req.Args = cmd.Spread.Split(q.Args, keys, k.keys)
	}
	return s
}

// addTo implements way.
func (s *spread) addTo(b *bins) {
	if s.blocks {
		s.waiting.add(s)
	}
	s.round.addTo(b)
}

// answered fills the reply when all parts have replied. The reply is empty when the client is gone.
func (s *spread) answered() {
	if s.blocks {
		s.waiting.remove(s)
	}
	if s.isDecided() || !slices.ContainsFunc(s.parts, func(p *spreadPart) bool { return p.outcome == replication.Dropped }) {
		s.r.To.Fill(replication.Ran, s.of.Merge(s.r.Args, s.r.Proto, repliesOf(s.answers())))
	} else {
		s.r.To.Fill(replication.Dropped, nil)
	}
}

// keysAt are keys in one partition, as indexes of the arguments.
type keysAt struct {
	at   *route
	keys []int
}

// byPartition groups keys by their partition. The partitions are in the order of their first keys.
func (t *table) byPartition(mode keyspace.Mode, q *replication.Request, keys []commands.Key) (list []keysAt) {
	index := map[*route]int{}
	for _, k := range keys {
		at := t.ofSlot(mode.Slot(q.Args[k.Index]))
		n, known := index[at]
		if !known {
			n = len(list)
			index[at] = n
			list = append(list, keysAt{at: at})
		}
		list[n].keys = append(list[n].keys, k.Index)
	}
	return list
}

// waitingSpreads is the set of submitted requests that may block in several partitions at once.
type waitingSpreads struct {
	mu  sync.Mutex
	all map[manyWaits]bool
}

// manyWaits is a request that may block in several partitions. waitingParts returns in how many it is blocked now.
type manyWaits interface{ waitingParts() int }

func (w *waitingSpreads) add(s manyWaits) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.all == nil {
		w.all = map[manyWaits]bool{}
	}
	w.all[s] = true
}

func (w *waitingSpreads) remove(s manyWaits) {
	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.all, s)
}

// surplus returns by how much the partitions overcount blocked requests.
func (w *waitingSpreads) surplus() (n int) {
	w.mu.Lock()
	list := slices.Collect(maps.Keys(w.all))
	w.mu.Unlock()
	for _, s := range list {
		n += max(s.waitingParts()-1, 0)
	}
	return n
}
