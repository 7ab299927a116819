package streamstats

import (
	"cmp"
	"math"
	"runtime"
	"slices"
	"strings"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/streams"
)

// Monitoring needs the first streams in some order, out of millions. So each subtree of the keys
// caches a summary of its streams, and a query opens only the subtrees that can affect its result.
// A summary is computed again when a query finds that a key has changed, or that its time has passed.
// Indexes that commands maintain would slow every write, even if nobody read them.

// rank is the position of a stream in an order: by descending value, then by name.
type rank struct {
	value uint64
	name  string
}

func (r rank) compare(o rank) int {
	if r.value != o.value {
		return cmp.Compare(o.value, r.value)
	}
	return strings.Compare(r.name, o.name)
}

func (r *rank) raiseTo(o rank) {
	if o.compare(*r) < 0 {
		*r = o
	}
}

// Flags in the value of a rank by need.
const (
	rankLate   = 1 << 63
	rankWarned = 1 << 62
)

// neverMs is later than all times, and can be added to them without overflow.
const neverMs = math.MaxInt64 / 2

// period is the time in which something that was derived from the state is valid, in Unix ms.
type period struct{ from, until int64 }

func (p period) contains(now int64) bool { return p.from <= now && now < p.until }

// before reports whether the period begins before a time, and if so ends it there.
func (p *period) before(at int64) bool {
	if p.from < at {
		p.until = min(p.until, at)
	}
	return p.from < at
}

// summary describes the streams of a subtree. It is immutable once cached, and nil if there are no
// streams. It uses bounds where exact values would need cold entries.
type summary struct {
	valid period

	// These fields omit topics.
	streams int
	// No stream ranks before best, which is indexed like streamOrders. For ByBehind, the value is
	// neverMs minus the start of the lag.
	best [len(streamOrders)]rank
	// targets names the dead-letter streams of the groups, and the streams that hold dead letters. They
	// have the hash tags of their queues, so a subtree with whole slots resolves them to deadLetters:
	// the newest non-empty ones.
	targets     []string
	deadLetters []rank

	waiting int64 // no entry has awaited delivery since before this time
	lastID  int64 // the highest lastIDTime
	warned  rank  // the first stream with a GroupWarning; the value is 0 if there is none
}

func (s *summary) add(o *summary) {
	s.valid = period{max(s.valid.from, o.valid.from), min(s.valid.until, o.valid.until)}
	switch {
	case s.streams == 0:
		s.best = o.best
	case o.streams > 0:
		for i := range s.best {
			s.best[i].raiseTo(o.best[i])
		}
	}
	s.streams += o.streams
	s.targets = append(s.targets, o.targets...)
	s.deadLetters = append(s.deadLetters, o.deadLetters...)
	s.waiting = min(s.waiting, o.waiting)
	s.lastID = max(s.lastID, o.lastID)
	s.warned.raiseTo(o.warned)
}

// childSummaries is the cache of a subtree that has children.
type childSummaries struct {
	lagSetting string
	level      uint32
	maxBacklog int
	versions   [keyspace.Fanout]uint64
	of         [keyspace.Fanout]*summary
}

// summarizer computes the summaries of one database.
type summarizer struct {
	*stats.StreamOptions
	view *commands.View
	db   int
	keys int // the number of keys visited
}

// subtree is a part of a database that has streams.
type subtree struct {
	keyspace.Subtree
	*summary
	in *summarizer
}

// subtrees returns the databases that have streams.
func (vs Views) subtrees(o *stats.StreamOptions) (all []subtree) {
	for _, v := range vs {
		for db := range v.State().Databases() {
			z, root := &summarizer{StreamOptions: o, view: v, db: db}, v.State().Root(db)
			if s := z.summarize(root); s != nil {
				all = append(all, subtree{root, s, z})
			}
		}
	}
	return all
}

// children iterates over the children that have streams.
func (t subtree) children(yield func(subtree) bool) {
	if t.IsLeaf() {
		return
	}
	for i, s := range t.in.children(t.Subtree) {
		if s != nil && !yield(subtree{t.Child(i), s, t.in}) {
			return
		}
	}
}

// walk calls fn for the keys of all streams, except in the subtrees that opens rejects.
func (t subtree) walk(opens func(*summary) bool, fn func(*keyspace.Key)) {
	if !opens(t.summary) {
		return
	}
	t.in.eachStream(t.Subtree, fn)
	for child := range t.children {
		child.walk(opens, fn)
	}
}

// yieldEvery is the number of keys after which a query yields the CPU, so that it does not delay clients.
const yieldEvery = 1000

// eachStream calls fn for the streams of a leaf that have not expired.
func (z *summarizer) eachStream(t keyspace.Subtree, fn func(*keyspace.Key)) {
	for k := range t.Keys {
		if z.isStream(k) && !k.Expired(z.Now) {
			fn(k)
		}
	}
}

func (z *summarizer) isStream(k *keyspace.Key) bool {
	z.keys++
	if z.keys%yieldEvery == 0 {
		runtime.Gosched()
	}
	return k.Kind() == keyspace.StreamKind
}

func (z *summarizer) summarize(t keyspace.Subtree) (sum *summary) {
	add := func(s *summary) {
		if sum == nil {
			sum = &summary{valid: s.valid, waiting: neverMs}
		}
		sum.add(s)
	}
	for k := range t.Keys {
		if z.isStream(k) {
			s := z.stream(k)
			add(&s)
		}
	}
	for child := range (subtree{Subtree: t, in: z}).children {
		add(child.summary)
	}
	if sum != nil && t.HasWholeSlots() {
		z.resolveTargets(sum)
	}
	return sum
}

func (z *summarizer) resolveTargets(sum *summary) {
	all := sum.deadLetters
	for _, name := range sum.targets {
		if s := z.find(name); s != nil && !s.InTopic() && s.Len() > 0 {
			last, _ := s.LastEntryID()
			all = append(all, rank{last.Ms, name})
		}
	}
	slices.SortFunc(all, rank.compare)
	all = slices.Compact(all)
	sum.targets, sum.deadLetters = nil, slices.Clone(all[:min(len(all), maxDeadLetterStreams)])
}

// find returns a stream, or nil.
func (z *summarizer) find(name string) *keyspace.StreamValue {
	k, _ := z.view.State().DB(z.db).Get([]byte(name), z.Now)
	return streamOf(k)
}

// children returns the summaries of a subtree's children, and updates its cache.
func (z *summarizer) children(t keyspace.Subtree) [keyspace.Fanout]*summary {
	old, _ := t.Cache().Load().(*childSummaries)
	c := childSummaries{lagSetting: z.LagSetting, level: z.view.Level(), maxBacklog: z.view.State().MaxBacklog()}
	usable := old != nil && old.lagSetting == c.lagSetting && old.level == c.level && old.maxBacklog == c.maxBacklog
	worthCaching := false // leaves without streams are cheap to check
	for i := range c.of {
		child := t.Child(i)
		c.versions[i] = child.Version()
		if usable && old.versions[i] == c.versions[i] && (old.of[i] == nil || old.of[i].valid.contains(z.Now)) {
			c.of[i] = old.of[i]
		} else {
			c.of[i] = z.summarize(child)
		}
		worthCaching = worthCaching || c.of[i] != nil || !child.IsLeaf()
	}
	if old == nil && worthCaching || old != nil && *old != c {
		t.Cache().Store(new(c))
	}
	return c.of
}

// streamBounds holds upper bounds of the values by which a stream is ranked.
type streamBounds struct{ need, entries, added, lag, pending, behind, tracking uint64 }

func (z *summarizer) stream(k *keyspace.Key) summary {
	sum := summary{valid: period{z.Now, neverMs}, waiting: neverMs}
	if k.Deadline() != 0 && !sum.valid.before(k.Deadline()) {
		return sum
	}
	sum.lastID = lastIDTime(k)
	var b streamBounds
	if idle := k.IdleStream(); idle != nil {
		b = entryBounds(&sum.valid, idle.Len(), idle.EntriesAdded(), idle.LastID())
	} else {
		s := streamOf(k)
		b = entryBounds(&sum.valid, s.Len(), s.EntriesAdded(), s.LastID())
		if b.added > 0 && timeOfID(s.LastPacked()) < z.Now-recentWindow && !lostRecent(s, z.Now) {
			b.added = addedRecently(z.StreamOptions, z.db, k.Name(), s)
		}
		z.addGroups(&sum, &b, s)
		z.eachWarning(k, endOfTime, func(w stats.GroupWarning) { sum.warned = rank{1, string(w.Stream)} })
		if s.InTopic() {
			return sum
		}
	}
	if holdsDeadLetters(k) {
		sum.targets = append(sum.targets, k.Name())
	}
	sum.streams = 1
	for i, value := range [len(streamOrders)]uint64{0, b.need | b.added, b.entries, b.added, b.lag, b.pending, b.behind, b.tracking} {
		sum.best[i] = rank{value, k.Name()}
	}
	return sum
}

func entryBounds(valid *period, length, addedEver uint64, last streams.ID) streamBounds {
	b := streamBounds{entries: length, tracking: trackingRank(addedEver, last, valid.from)}
	valid.before(timeOfID(last) + trackedFor.Milliseconds())
	if valid.before(timeOfID(last) + recentWindow + 1) {
		b.added = maxAdded(length, addedEver)
	}
	return b
}

func (z *summarizer) addGroups(sum *summary, b *streamBounds, s *keyspace.StreamValue) {
	s.EachGroup(func(name string, g *groups.Group) bool {
		waiting, delivered := waitingSince(s.Stream, g), deliveredSince(g)
		sum.waiting = min(sum.waiting, waiting)
		if s.InTopic() {
			return true
		}
		if !sum.valid.before(lateFrom(z.StreamOptions, name, g, waiting)) {
			b.need |= rankLate
		}
		if !sum.valid.before(longRunFrom(g)) || isWarned(g, z.Now) {
			b.need |= rankWarned
			sum.valid.before(g.TimesOutUntil())
		}
		b.lag = max(b.lag, lagBound(s, g))
		b.pending = max(b.pending, uint64(g.Len()))
		b.behind = max(b.behind, uint64(neverMs-min(waiting, delivered)))
		if to := g.Policy().DeadLetters; to != "" {
			sum.targets = append(sum.targets, to)
		}
		return true
	})
}

// lateFrom returns the earliest time at which isLate can be true. waiting is from waitingSince.
func lateFrom(o *stats.StreamOptions, name string, g *groups.Group, waiting int64) int64 {
	mayLag := o.MayLag(name).Milliseconds()
	mayHold := min(max(mayLag, g.Policy().AckWait), neverMs)
	return max(min(waiting+mayLag, deliveredSince(g)+mayHold)+1, g.Rules().PausedUntil())
}

func timeOfID(id streams.ID) int64 { return int64(min(id.Ms, neverMs)) }

// waitingSince returns the earliest time from which behind can count, or neverMs.
func waitingSince(s *streams.Stream, g *groups.Group) int64 {
	unread, high := commands.NextUnread(s, g)
	if high.Ms >= minTimeID {
		unread.Ms = max(unread.Ms, minTimeID)
	}
	u := g.Unserved(neverMs)
	since := cmp.Or(u.Due, neverMs)
	for _, id := range [...]streams.ID{unread, u.Released, u.Waiting} {
		if id.Ms >= minTimeID {
			since = min(since, timeOfID(id))
		}
	}
	return since
}

// deliveredSince returns the time from which stuck counts, or neverMs.
func deliveredSince(g *groups.Group) int64 {
	if delivered, ok := g.OldestDelivery(); ok {
		return min(max(delivered, 0), neverMs)
	}
	return neverMs
}

func lagBound(s *keyspace.StreamValue, g *groups.Group) uint64 {
	switch last, _ := s.LastEntryID(); {
	case !g.LastID().Less(last):
		return 0
	case g.LastID().Less(s.LastPacked()):
		return s.Len()
	}
	return lagOf(s, g)
}
