package streamstats

import (
	"cmp"
	"container/heap"
	"slices"
	"strings"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/glob"
	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/streams"
)

// chosenStream is a stream to show, with the values that determine its rank.
type chosenStream struct {
	view  *commands.View
	db    int
	key   *keyspace.Key
	late  bool   // one of its groups lags more than allowed
	added uint64 // entries added within recentWindow
	value uint64 // the sort key
}

const byTracking stats.StreamOrder = "tracking" // see trackingRank

// streamOrders lists the orders of a summary.
var streamOrders = [...]stats.StreamOrder{stats.ByName, stats.ByNeed, stats.ByEntries, stats.ByAdded, stats.ByLag, stats.ByPending, stats.ByBehind, byTracking}

// valueOf returns a stream's sort key. For per-group values, it uses the maximum over all groups.
func valueOf(o *stats.StreamOptions, s *keyspace.StreamValue, added uint64) (value uint64) {
	switch o.By {
	case stats.ByNeed:
		value = added
	case stats.ByAdded:
		return added
	case byTracking:
		return trackingRank(s.EntriesAdded(), s.LastID(), o.Now)
	case stats.ByName:
		return 0
	case stats.ByEntries:
		return s.Len()
	}
	s.EachGroup(func(_ string, g *groups.Group) bool {
		switch o.By {
		case stats.ByNeed:
			if isWarned(g, o.Now) {
				value |= rankWarned
			}
		case stats.ByLag:
			value = max(value, lagOf(s, g))
		case stats.ByPending:
			value = max(value, uint64(g.Len()))
		case stats.ByBehind:
			value = max(value, uint64(max(behind(s.Stream, g, o.Now), stuck(g, o.Now))))
		}
		return true
	})
	return value
}

// maxValueOf returns an upper bound of valueOf for an idle stream.
func maxValueOf(o *stats.StreamOptions, s *streams.Idle) uint64 {
	if o.By == byTracking {
		return trackingRank(s.EntriesAdded(), s.LastID(), o.Now)
	}
	recent := s.LastID().Ms >= uint64(max(o.Now-recentWindow, 0))
	if recent && (o.By == stats.ByNeed || o.By == stats.ByAdded) {
		return maxAdded(s.Len(), s.EntriesAdded())
	}
	if o.By == stats.ByEntries {
		return s.Len()
	}
	return 0
}

// isWarned reports whether a group has jobs that time out, keep failing, run long or are parked.
func isWarned(g *groups.Group, now int64) bool {
	fails := g.Tally().Redeliveries > 0 && repeated(g).Times > 0
	return fails || now < g.TimesOutUntil() || g.Parked() > 0 || longRun(g, now).ID != ""
}

func (s chosenStream) rank() rank {
	if s.late {
		return rank{s.value | rankLate, s.key.Name()}
	}
	return rank{s.value, s.key.Name()}
}

// compare orders streams as they are shown.
func (s chosenStream) compare(o chosenStream) int {
	return cmp.Or(s.rank().compare(o.rank()), cmp.Compare(s.db, o.db))
}

// bound returns a rank that no stream of the subtree precedes.
func (t subtree) bound() rank {
	best := t.best[max(slices.Index(streamOrders[:], t.in.By), 0)]
	if t.in.By != stats.ByBehind {
		return best
	}
	best.value = uint64(age(neverMs-int64(best.value), t.in.Now))
	if best.value == 0 {
		return t.best[0] // all streams are tied, so their names decide
	}
	return best
}

// boundedSubtree is a subtree with its bound.
type boundedSubtree struct {
	subtree
	first rank
}

// subtreeHeap implements heap.Interface. It yields the subtree with the best bound first.
type subtreeHeap []*boundedSubtree

func (h subtreeHeap) Len() int           { return len(h) }
func (h subtreeHeap) Less(i, j int) bool { return h[i].first.compare(h[j].first) < 0 }
func (h subtreeHeap) Swap(i, j int)      { h[i], h[j] = h[j], h[i] }
func (h *subtreeHeap) Push(t any)        { *h = append(*h, t.(*boundedSubtree)) }

func (h *subtreeHeap) Pop() any {
	last := (*h)[len(*h)-1]
	*h = (*h)[:len(*h)-1]
	return last
}

// chooseStreams returns the streams to show, in order, and the total number of matching streams.
func chooseStreams(views Views, o stats.StreamOptions) (chosen []chosenStream, all int) {
	top := topStreams{StreamOptions: o, limit: o.Skip + o.Most}
	if strings.Trim(o.Match, "*") == "" {
		all = top.addBest(views.subtrees(&o))
	} else {
		all = top.addMatching(views.subtrees(&o))
	}
	best := top.best()
	return best[min(o.Skip, len(best)):], all
}

// addBest opens the subtrees that can have top streams. It returns the number of all streams.
func (ts *topStreams) addBest(roots []subtree) (all int) {
	var unopened subtreeHeap
	push := func(t subtree) {
		if first := t.bound(); t.streams > 0 && !ts.outranks(first) {
			heap.Push(&unopened, &boundedSubtree{t, first})
		}
	}
	for _, t := range roots {
		all += t.streams
		push(t)
	}
	for len(unopened) > 0 && !ts.outranks(unopened[0].first) {
		t := heap.Pop(&unopened).(*boundedSubtree)
		for child := range t.children {
			push(child)
		}
		t.in.eachStream(t.Subtree, func(k *keyspace.Key) {
			if !ts.outranks(rank{t.first.value, k.Name()}) {
				ts.add(t.in, k)
			}
		})
	}
	return all
}

// addMatching adds the streams that match the pattern, and returns their number.
func (ts *topStreams) addMatching(roots []subtree) (all int) {
	for _, t := range roots {
		t.walk(func(s *summary) bool { return s.streams > 0 }, func(k *keyspace.Key) {
			if matches(&ts.StreamOptions, k) {
				all++
				ts.add(t.in, k)
			}
		})
	}
	return all
}

// matches reports whether a stream is not part of a topic, and its name or that of one of its groups matches o.Match.
func matches(o *stats.StreamOptions, k *keyspace.Key) bool {
	if k.IdleStream() != nil {
		return glob.Match(o.Match, k.Name())
	}
	s := streamOf(k)
	if s.InTopic() {
		return false
	}
	if glob.Match(o.Match, k.Name()) {
		return true
	}
	found := false
	s.EachGroup(func(group string, _ *groups.Group) bool {
		found = glob.Match(o.Match, group)
		return !found
	})
	return found
}

// topStreams keeps the highest-ranked of the streams that are added to it.
type topStreams struct {
	stats.StreamOptions
	limit      int            // number of streams to keep
	candidates []chosenStream // the top streams, followed by up to as many unsorted candidates
	full       bool           // the first limit candidates are the sorted top streams
}

// add adds a candidate. It checks whether the stream's groups lag only if that can affect the result, because the check is expensive.
func (ts *topStreams) add(in *summarizer, k *keyspace.Key) {
	if idle := k.IdleStream(); idle != nil && ts.outranks(rank{maxValueOf(&ts.StreamOptions, idle), k.Name()}) {
		return // expanding an idle stream allocates
	}
	value := streamOf(k)
	if value.InTopic() {
		return
	}
	s := chosenStream{view: in.view, db: in.db, key: k}
	if ts.By != byTracking {
		s.added = addedRecently(&ts.StreamOptions, in.db, k.Name(), value)
	}
	s.value = valueOf(&ts.StreamOptions, value, s.added)
	if ts.By == stats.ByNeed {
		s.late = true
		if ts.outranks(s.rank()) {
			return
		}
		s.late = hasLate(value, ts.StreamOptions)
	}
	if ts.outranks(s.rank()) {
		return
	}
	ts.candidates = append(ts.candidates, s)
	if len(ts.candidates) >= 2*ts.limit {
		ts.candidates, ts.full = ts.best(), true
	}
}

// outranks reports whether r is too low to be among the top streams.
func (ts *topStreams) outranks(r rank) bool {
	return ts.limit == 0 || ts.full && r.compare(ts.candidates[ts.limit-1].rank()) > 0
}

func (ts *topStreams) best() []chosenStream {
	slices.SortFunc(ts.candidates, chosenStream.compare)
	return ts.candidates[:min(len(ts.candidates), ts.limit)]
}

func hasLate(s *keyspace.StreamValue, o stats.StreamOptions) (late bool) {
	s.EachGroup(func(name string, g *groups.Group) bool {
		late = isLate(&o, s, name, g)
		return !late
	})
	return late
}

// isLate reports whether a group's time lag exceeds o.MayLag. In a work queue, a consumer may keep an entry unacknowledged for up to
// ACKWAIT before it counts as lag.
func isLate(o *stats.StreamOptions, s *keyspace.StreamValue, name string, g *groups.Group) bool {
	if g.Rules().Paused(o.Now) {
		return false
	}
	mayLag := o.MayLag(name)
	// Fast path: undelivered entries are newer than the last-delivered ID, which is usually recent enough.
	if int64(g.LastID().Ms) < o.Now-mayLag.Milliseconds() && unreadBetween(s.Stream, g, o.Now, mayLag, mayLag) > mayLag {
		return true
	}
	return unserved(g, o.Now) > mayLag || g.DeliveredBefore(o.Now-max(mayLag.Milliseconds(), g.Policy().AckWait))
}

// MergeStreams merges per-partition results into what List would return for all partitions. Each part must hold the first
// Skip+Most streams of its partitions, or the result of WholeTopics.
func MergeStreams(parts []stats.Streams, o stats.StreamOptions) (f stats.Streams) {
	for _, p := range parts {
		f.Shown, f.NotShown = append(f.Shown, p.Shown...), f.NotShown+p.NotShown
	}
	slices.SortStableFunc(f.Shown, func(a, b stats.Stream) int {
		return cmp.Or(cmp.Compare(commands.Yes(b.Late), commands.Yes(a.Late)), cmp.Compare(b.Rank, a.Rank), strings.Compare(a.Name, b.Name))
	})
	all := len(f.Shown)
	f.Shown = f.Shown[min(o.Skip, all):min(o.Skip+o.Most, all)]
	f.NotShown += all - len(f.Shown)
	capacity := capacityFor(&o, len(f.Shown))
	limits := streamReporter{o, capacity, capacity, maxShownConsumers}
	for i := range f.Shown {
		if f.Shown[i].Topic != nil {
			limits.truncate(&f.Shown[i])
		}
	}
	return f
}
