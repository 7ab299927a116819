package commands

import (
	"cmp"
	"errors"
	"runtime"
	"slices"
	"strings"

	"github.com/millrace-io/millrace/glob"
	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/streams"
)

// chosenStream is a stream to show, with the values that determine its rank.
type chosenStream struct {
	view  *View
	db    int
	key   *keyspace.Key
	late  bool   // one of its groups lags more than allowed
	added uint64 // entries added within recentWindow
	value uint64 // the sort key
}

// StreamOrder is the sort order of streams. Names sort in ascending order, and everything else in descending order.
type StreamOrder string

// The sort orders. ByNeed lists the streams with lagging groups before the others, and sorts each part by the number of recently added
// entries.
const (
	ByNeed    StreamOrder = ""
	ByName    StreamOrder = "name"
	ByEntries StreamOrder = "entries"
	ByAdded   StreamOrder = "added"
	ByLag     StreamOrder = "lag"
	ByPending StreamOrder = "pending"
	ByBehind  StreamOrder = "behind"
)

var errStreamOrder = errors.New("ERR syntax error: BY must be need, name, entries, added, lag, pending or behind")

// ParseStreamOrder parses the BY option of MILLRACE STREAMS.
func ParseStreamOrder(b []byte) (StreamOrder, error) {
	o := StreamOrder(strings.ToLower(string(b)))
	switch o {
	case "need":
		return ByNeed, nil
	case ByName, ByEntries, ByAdded, ByLag, ByPending, ByBehind:
		return o, nil
	}
	return o, Instead(errStreamOrder, b)
}

// valueOf returns a stream's sort key. For per-group values, it uses the maximum over all groups.
func (o *StreamOptions) valueOf(s *keyspace.StreamValue, added uint64) (value uint64) {
	switch o.By {
	case ByNeed, ByAdded:
		return added
	case ByName:
		return 0
	case ByEntries:
		return s.Len()
	}
	s.EachGroup(func(_ string, g *groups.Group) bool {
		switch o.By {
		case ByLag:
			value = max(value, lagOf(s, g))
		case ByPending:
			value = max(value, uint64(g.Len()))
		case ByBehind:
			value = max(value, uint64(max(behind(s.Stream, g, o.Now), stuck(g, o.Now))))
		}
		return true
	})
	return value
}

// maxValueOf returns an upper bound of valueOf for an idle stream.
func (o *StreamOptions) maxValueOf(s *streams.Idle) uint64 {
	recent := s.LastID().Ms >= uint64(max(o.Now-recentWindow, 0))
	if o.By == ByEntries || recent && (o.By == ByNeed || o.By == ByAdded) {
		return s.Len()
	}
	return 0
}

// yieldEvery is the number of keys after which a scan yields the CPU, so that it does not delay clients.
const yieldEvery = 1000

// recentWindow is how long an entry counts as recently added, in ms.
const recentWindow = 60_000

// compare orders streams as they are shown.
func (s chosenStream) compare(o chosenStream) int {
	if s.late != o.late {
		if s.late {
			return -1
		}
		return 1
	}
	if s.value != o.value {
		return cmp.Compare(o.value, s.value)
	}
	return strings.Compare(s.key.Name(), o.key.Name())
}

// idleFilter reports whether a scan must expand an idle stream. Expanding allocates, and a node can have millions.
type idleFilter func(*keyspace.Key, *streams.Idle) bool

func skipIdle(*keyspace.Key, *streams.Idle) bool { return false }

// walkStreams calls fn for each stream of all databases, except the idle ones that wants rejects.
func walkStreams(views []*View, now int64, wants idleFilter, fn func(v *View, db int, k *keyspace.Key, s *keyspace.StreamValue)) {
	seen := 0
	for _, v := range views {
		for i := range v.state.Databases() {
			v.state.DB(i).Each(func(k *keyspace.Key) bool {
				seen++
				if seen%yieldEvery == 0 {
					runtime.Gosched()
				}
				if idle := k.IdleStream(); k.Expired(now) || idle != nil && !wants(k, idle) {
					return true
				}
				if s, err := k.Stream(); err == nil {
					fn(v, i, k, s)
				}
				return true
			})
		}
	}
}

// chooseStreams returns the streams to show, in order, and the total number of matching streams.
func chooseStreams(views []*View, o StreamOptions) (chosen []chosenStream, all int) {
	c := topStreams{StreamOptions: o, limit: o.Skip + o.Most}
	mayRank := func(k *keyspace.Key, s *streams.Idle) bool {
		if o.Match != "" && !glob.Match(o.Match, k.Name()) {
			return false
		}
		if c.outranks(chosenStream{key: k, value: o.maxValueOf(s)}) {
			all++
			return false
		}
		return true
	}
	walkStreams(views, o.Now, mayRank, func(v *View, db int, k *keyspace.Key, s *keyspace.StreamValue) {
		if inTopic(s) || !o.matches(k.Name(), s) {
			return
		}
		all++
		added := addedRecently(s, o.Now)
		c.add(chosenStream{v, db, k, false, added, o.valueOf(s, added)}, s)
	})
	best := c.best()
	return best[min(o.Skip, len(best)):], all
}

// matches reports whether the name of the stream or of one of its groups matches o.Match.
func (o *StreamOptions) matches(name string, s *keyspace.StreamValue) bool {
	if o.Match == "" || glob.Match(o.Match, name) {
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
	StreamOptions
	limit      int            // number of streams to keep
	candidates []chosenStream // the top streams, followed by up to as many unsorted candidates
	full       bool           // the first limit candidates are the sorted top streams
}

// add adds a candidate. It checks whether the stream's groups lag only if that can affect the result, because the check is expensive.
func (ts *topStreams) add(s chosenStream, value *keyspace.StreamValue) {
	if ts.By == ByNeed {
		s.late = true
		if ts.outranks(s) {
			return
		}
		s.late = hasLate(value, ts.StreamOptions)
	}
	if ts.outranks(s) {
		return
	}
	ts.candidates = append(ts.candidates, s)
	if len(ts.candidates) >= 2*ts.limit {
		ts.candidates, ts.full = ts.best(), ts.limit > 0
	}
}

// outranks reports whether s ranks too low to be among the top streams.
func (ts *topStreams) outranks(s chosenStream) bool {
	return ts.full && s.compare(ts.candidates[ts.limit-1]) >= 0
}

func (ts *topStreams) best() []chosenStream {
	slices.SortFunc(ts.candidates, chosenStream.compare)
	return ts.candidates[:min(len(ts.candidates), ts.limit)]
}

func hasLate(s *keyspace.StreamValue, o StreamOptions) (late bool) {
	s.EachGroup(func(name string, g *groups.Group) bool {
		late = o.isLate(s, name, g)
		return !late
	})
	return late
}

// isLate reports whether a group's time lag exceeds o.MayLag. In a work queue, a consumer may keep an entry unacknowledged for up to
// ACKWAIT before it counts as lag.
func (o *StreamOptions) isLate(s *keyspace.StreamValue, name string, g *groups.Group) bool {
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

func addedRecently(s *keyspace.StreamValue, now int64) uint64 {
	since := streams.ID{Ms: uint64(max(now-recentWindow, 0))}
	switch {
	case s.LastID().Less(since):
		return 0
	case since.Less(s.FirstID()):
		return s.Len()
	}
	return countAfter(s, since)
}

// MergeStreams merges per-partition results into what StreamStats would return for all partitions. Each part must hold the first
// Skip+Most streams of its partitions, or the result of WholeTopics.
func MergeStreams(parts []stats.Streams, o StreamOptions) (f stats.Streams) {
	for _, p := range parts {
		f.Shown, f.NotShown = append(f.Shown, p.Shown...), f.NotShown+p.NotShown
	}
	slices.SortStableFunc(f.Shown, func(a, b stats.Stream) int {
		return cmp.Or(cmp.Compare(Yes(b.Late), Yes(a.Late)), cmp.Compare(b.Rank, a.Rank), strings.Compare(a.Name, b.Name))
	})
	all := len(f.Shown)
	f.Shown = f.Shown[min(o.Skip, all):min(o.Skip+o.Most, all)]
	f.NotShown += all - len(f.Shown)
	capacity := o.capacity(len(f.Shown))
	limits := streamReporter{o, capacity, capacity, maxShownConsumers}
	for i := range f.Shown {
		if f.Shown[i].Topic != nil {
			limits.truncate(&f.Shown[i])
		}
	}
	return f
}
