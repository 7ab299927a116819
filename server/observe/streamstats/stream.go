package streamstats

import (
	"cmp"
	"math"
	"math/bits"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/streams"
)

// Views holds the views of distinct partitions.
type Views []*commands.View

// streamOf returns the stream at a key, or nil. k may be nil.
func streamOf(k *keyspace.Key) (s *keyspace.StreamValue) {
	if k != nil {
		s, _ = k.Stream()
	}
	return s
}

// capacityFor returns the limit on all groups, and on all consumers, of that many streams.
func capacityFor(o *stats.StreamOptions, shown int) int {
	if o.FixedLimits {
		shown = o.Most
	}
	return maxShownPerStream * shown
}

const (
	// maxShownConsumers limits the consumers shown per group. maxShownSingleStream limits both the groups and the total consumers when a
	// single stream is shown.
	maxShownConsumers    = 100
	maxShownSingleStream = 5000
	// maxShownPerStream, multiplied by the number of streams shown, limits the total groups and the total consumers shown. The limit
	// is needed because a single stream may have a million of them.
	maxShownPerStream = 10
)

// List returns the statistics of the streams in the views.
func List(views Views, o stats.StreamOptions) (f stats.Streams) {
	chosen, all := chooseStreams(views, o)
	f.TopicParts = views.TopicParts(o, 0)
	f.NotShown = all - len(chosen)
	f.Shown = make([]stats.Stream, len(chosen))
	capacity := capacityFor(&o, len(chosen))
	r := streamReporter{o, capacity, capacity, maxShownConsumers}
	for i, c := range chosen {
		f.Shown[i] = r.stream(c)
		f.Shown[i].Late, f.Shown[i].Rank = c.late, c.value
		runtime.Gosched() // do not delay clients
	}
	return f
}

// streamReporter builds stream statistics, up to a limit on the number of groups and consumers.
type streamReporter struct {
	stats.StreamOptions
	groups, consumers int // how many more groups and consumers may be shown
	perGroup          int // maximum consumers per group
}

func (r *streamReporter) stream(c chosenStream) stats.Stream {
	s, _ := c.key.Stream()
	f := stats.Stream{Database: c.db, Name: c.key.Name(), Length: s.Len(), Added: c.added, AddedEver: s.EntriesAdded(), Bytes: s.EntryBytes(), OnDisk: s.Packed().Entries, BytesOnDisk: s.Packed().Bytes, LastOnDisk: s.LastPacked().Ms,
		First: s.FirstID().Ms, Groups: s.NumGroups(), Level: c.view.Level(),
		Scheduled: s.NumScheduled(), Dependents: s.Workflows().Len(), Settings: commands.RetentionArgs(s.Retention())}
	if x := s.Index(); x != nil {
		f.Keys = new(stats.Keys(x.Stats(s.Stream)))
	}
	if last, ok := s.LastEntryID(); ok {
		f.Last = last.Ms
	}
	if s.NumGroups() <= r.groups {
		r.addGroups(&f, c, s, func(string, *groups.Group) bool { return true })
		return f
	}
	for _, late := range []bool{true, false} { // lagging groups first, so that they are not the ones omitted
		r.addGroups(&f, c, s, func(name string, g *groups.Group) bool { return isLate(&r.StreamOptions, s, name, g) == late })
	}
	return f
}

// addGroups adds the groups that wants selects, until the limit on groups is reached.
func (r *streamReporter) addGroups(f *stats.Stream, c chosenStream, s *keyspace.StreamValue, wants func(string, *groups.Group) bool) {
	s.EachGroup(func(name string, g *groups.Group) bool {
		if r.groups > 0 && wants(name, g) {
			r.groups--
			f.Shown = append(f.Shown, r.group(c, s, name, g))
		}
		return r.groups > 0
	})
}

func (r *streamReporter) group(c chosenStream, s *keyspace.StreamValue, name string, g *groups.Group) stats.Group {
	f := stats.Group{
		Name: name, Pending: g.Len(), LastDelivered: g.LastID().Ms, EntriesRead: g.EntriesRead(), Lag: int64(lagOf(s, g)), Consumers: g.Consumers(),
		Behind: behind(s.Stream, g, r.Now), Stuck: stuck(g, r.Now), Repeated: repeated(g), Unfinished: unfinished(g, r.Now), Done: done(g),
	}
	f.Queue = stats.Queue{
		Settings: commands.PolicyArgs(g.Policy()), InFlight: g.InFlight(), Held: g.HeldAt(r.Now), Waiting: g.Waiting(), Parked: g.Parked(),
		LagBlocked: min(int64(g.Blocked()), f.Lag), Blocked: isBlocked(s.Stream, g, f.Lag, r.Now),
		Runnable: groups.Runnable(g, s.Stream, r.Now, f.Lag), LongRun: longRun(g, r.Now),
		Types: commands.RunnableByType(g, r.Now), UnservedType: unservedType(g, r.Now, unservedCause),
		TimesOut: r.Now < g.TimesOutUntil(), Blocker: blockerStats(g, g.OldestBlocker()), HoldsRetention: heldLimit(c.view, s, g) != "",
		Dependents: s.Workflows().Group(name).Jobs, BlockedJobs: s.Workflows().Group(name).Blocked,
	}
	f.Late, f.Rules = isLate(&r.StreamOptions, s, name, g), ruleStats(s, g, r.Now)
	g.EachConsumer(func(id groups.ConsumerID) bool {
		if r.consumers == 0 || len(f.Shown) == r.perGroup {
			return false
		}
		r.consumers--
		member := g.Name(id)
		seen := c.view.SeenTime(c.db, c.key.Name(), name, member, g.SeenTime(id))
		shown := stats.Consumer{Name: member, Pending: g.PendingOf(id), Idle: age(seen, r.Now), Inactive: -1}
		if active := g.ActiveTime(id); active >= 0 {
			shown.Inactive = age(active, r.Now)
		}
		f.Shown = append(f.Shown, shown)
		return true
	})
	return f
}

const (
	// minRepeated is the delivery count at which a pending entry is reported as repeatedly delivered.
	minRepeated = 5
	// maxRepeatedScan limits how many pending entries are checked, oldest first. An entry on which consumers keep failing stays
	// pending while others are acknowledged, so it soon becomes one of the oldest.
	maxRepeatedScan = 100
)

// repeated returns the pending entry with the highest delivery count.
func repeated(g *groups.Group) (worst stats.Repeated) {
	scanned := 0
	ascendUnparked(g, func(p groups.Pending) bool {
		if times := int(p.Count); times >= minRepeated && times > worst.Times && p.Count != math.MaxInt64 { // that count marks a permanent failure
			worst = stats.Repeated{ID: p.ID.String(), Times: times}
		}
		scanned++
		return scanned < maxRepeatedScan
	})
	return worst
}

// minTimeID is the lowest ID that is treated as a timestamp (in 2001). Clients that number entries themselves use lower IDs, whose age
// is unknown.
const minTimeID = 1_000_000_000_000

// behind returns a group's time lag: the age of the oldest entry that awaits delivery, or 0 if there is none.
func behind(s *streams.Stream, g *groups.Group, now int64) time.Duration {
	return max(unreadBetween(s, g, now, 0, math.MaxInt64), unserved(g, now))
}

// unserved returns the time lag of the pending entries that are not assigned to any consumer. For an entry whose redelivery was
// delayed, the lag starts when the delay ended.
func unserved(g *groups.Group, now int64) time.Duration {
	u := g.Unserved(now)
	longest := max(entryAge(u.Released, now), entryAge(u.Waiting, now))
	if u.Due != 0 {
		longest = max(longest, age(u.Due, now))
	}
	return longest
}

// isBlocked reports whether the group lags because of ORDERBY rather than a lack of consumers.
func isBlocked(s *streams.Stream, g *groups.Group, lag, now int64) bool {
	if p := g.Policy(); p.Ordered && p.KeyRate.Count == 0 && lag > 0 && int64(g.Blocked()) > lag/2 {
		return true
	}
	return g.Rules() == nil && g.Waiting() >= groups.MaxWaiting || g.Waiting() > 0 && entryAge(g.Unserved(now).Waiting, now) >= behind(s, g, now)
}

// unreadBetween returns the time lag of the entries after the last-delivered ID. It is exact only between least and most,
// and otherwise on the same side of them as the exact value. That saves most disk reads.
func unreadBetween(s *streams.Stream, g *groups.Group, now int64, least, most time.Duration) time.Duration {
	low, high := commands.NextUnread(s, g)
	sameAge := low.Ms == high.Ms || high.Ms < minTimeID
	outside := low.Ms >= minTimeID && (entryAge(low, now) <= least || entryAge(high, now) > most)
	if sameAge || outside {
		return entryAge(high, now)
	}
	return entryAge(commands.IDAfter(s, g.LastID()), now)
}

// countAfter returns the number of entries after id, or of all entries if they cannot be read from disk; see commands.IDAfter.
func countAfter(s *keyspace.StreamValue, id streams.ID) (n uint64) {
	n = s.Len()
	defer streams.Catch(new(error))
	return s.CountAfter(id)
}

// lagOf is like countAfter for the undelivered entries of a group.
func lagOf(s *keyspace.StreamValue, g *groups.Group) (n uint64) {
	n = s.Len()
	defer streams.Catch(new(error))
	return groups.Undelivered(g, s.Stream).Entries
}

// unfinished returns the age of the oldest pending entry that is not parked, 0 if there is none.
func unfinished(g *groups.Group, now int64) (oldest time.Duration) {
	ascendUnparked(g, func(p groups.Pending) bool {
		oldest = entryAge(p.ID, now)
		return false
	})
	return oldest
}

// ascendUnparked calls fn for the pending entries that are not parked, until it returns false.
func ascendUnparked(g *groups.Group, fn func(groups.Pending) bool) {
	if g.Len() > g.Parked() {
		g.Ascend(streams.MinID, func(p groups.Pending) bool { return p.Parked() || fn(p) })
	}
}

func done(g *groups.Group) stats.Done {
	t := g.Tally()
	return stats.Done{Deliveries: t.Deliveries, Redeliveries: t.Redeliveries, Acknowledged: t.Acked, Dead: t.Dead, Missed: t.Missed.Total}
}

// entryAge returns the age of an entry, 0 if its ID is not a time.
func entryAge(id streams.ID, now int64) time.Duration {
	if id.Ms < minTimeID {
		return 0
	}
	return age(timeOfID(id), now)
}

// stuck returns the time since the oldest delivery among the pending entries, or 0 if there is none.
func stuck(g *groups.Group, now int64) time.Duration {
	if delivered, ok := g.OldestDelivery(); ok {
		return age(delivered, now)
	}
	return 0
}

// longRunAfter is how long a job runs before it is reported, in ms.
const longRunAfter = 3_600_000

// longRunFrom returns the time from which a group can have a long run, or neverMs.
func longRunFrom(g *groups.Group) int64 {
	if _, began, ok := groups.LongestRun(g); ok {
		return min(began, neverMs) + longRunAfter
	}
	return neverMs
}

func longRun(g *groups.Group, now int64) stats.LongRun {
	p, began, ok := groups.LongestRun(g)
	if !ok || now-began < longRunAfter || p.Idle(now) >= g.Policy().AckWait || g.Aborted(p.ID) {
		return stats.LongRun{}
	}
	return stats.LongRun{ID: p.ID.String(), Consumer: display.Text(g.Name(p.Owner)), Seconds: age(began, now).Seconds()}
}

// age returns the time since ms, clamped to between 0 and 100 years, because clients can choose arbitrary timestamps.
func age(ms, now int64) time.Duration {
	const maxAge = 100 * 365 * 24 * time.Hour
	return time.Duration(min(max(now-max(ms, 0), 0), maxAge.Milliseconds())) * time.Millisecond
}

// maxDeadLetterStreams limits how many dead-letter streams are shown.
const maxDeadLetterStreams = 100

// holdsDeadLetters reports whether the newest entry of a stream is a dead letter, even if no group
// sends any there now. If that entry is cold, the name decides, which saves a disk read.
func holdsDeadLetters(k *keyspace.Key) bool {
	if k.IdleStream() != nil || streamOf(k).AllPacked() {
		return strings.HasSuffix(topic.NameOf(k.Name()), ".dead")
	}
	newest := streamOf(k).RevRange(streams.MinID, streams.MaxID)
	if !newest.Next() {
		return false
	}
	var buffer [32][]byte
	fields := newest.AppendFields(buffer[:0])
	return len(fields) >= 2 && string(fields[len(fields)-2]) == "dead-error"
}

// DeadLetters returns the non-empty dead-letter streams, most recently written first.
func (vs Views) DeadLetters(o stats.StreamOptions) (all []stats.DeadLetterStream) {
	for _, t := range vs.subtrees(&o) {
		for _, dead := range t.deadLetters {
			if s := t.in.find(dead.name); s != nil {
				all = append(all, stats.DeadLetterStream{
					Database: t.in.db, Stream: display.Text(dead.name), Length: s.Len(), Last: stats.IDTime(dead.value),
				})
			}
		}
	}
	return newestDeadLetters(all)
}

// DeadLetterTopics is like Views.DeadLetters for the result of WholeTopics.
func DeadLetterTopics(topics []stats.Stream) []stats.DeadLetterStream {
	targets := map[stats.StreamName]bool{}
	for i := range topics {
		for _, name := range topics[i].Topic.DeadLetters {
			targets[stats.StreamName{Database: topics[i].Database, Name: name}] = true
		}
	}
	var all []stats.DeadLetterStream
	for i := range topics {
		if f := &topics[i]; f.Length > 0 && targets[f.FullName()] {
			all = append(all, stats.DeadLetterStream{
				Database: f.Database, Stream: display.Text(f.Name), Length: f.Length, Last: stats.IDTime(f.Last), Partial: f.Topic.Missing() > 0,
			})
		}
	}
	return newestDeadLetters(all)
}

func newestDeadLetters(all []stats.DeadLetterStream) []stats.DeadLetterStream {
	slices.SortFunc(all, func(a, b stats.DeadLetterStream) int {
		return cmp.Or(cmp.Compare(b.Last, a.Last), cmp.Compare(a.Database, b.Database), cmp.Compare(a.Stream, b.Stream))
	})
	return all[:min(len(all), maxDeadLetterStreams)]
}

// maxTrackedStreams and maxTrackedGroups limit how many streams and groups have their statistics recorded over time. TrackedPerStream
// limits the groups of one stream.
const (
	maxTrackedStreams = 500
	maxTrackedGroups  = 1000
	TrackedPerStream  = 200
	TrackedTopics     = maxTrackedStreams / 2
)

// Tracked returns the statistics of the streams and groups that are recorded over time. The selection is mostly stable between
// calls. maxLag is the largest time lag of any group in any stream of the views. topics is the result of WholeTopics.
func Tracked(views Views, topics []stats.Stream, o stats.StreamOptions) (kept []stats.Stream, maxLag time.Duration) {
	for _, t := range views.subtrees(&o) {
		t.walk(func(s *summary) bool { return age(s.waiting, o.Now) > maxLag }, func(k *keyspace.Key) {
			if k.IdleStream() == nil {
				maxLag = maxLagOf(streamOf(k), o.Now, maxLag)
			}
		})
	}
	kept, topicGroups := trackedTopics(topics)
	o.By, o.Most = byTracking, maxTrackedStreams-len(kept)
	chosen, _ := chooseStreams(views, o)
	o.MayLag = func(string) time.Duration { return 0 } // if groups are omitted, prefer those with any lag
	capacity := maxTrackedGroups - topicGroups
	for _, stream := range chosen {
		r := streamReporter{StreamOptions: o, groups: min(capacity, TrackedPerStream)}
		f := r.stream(stream)
		if o.Growth != nil && lostRecent(streamOf(stream.key), o.Now) {
			o.Growth(f.FullName(), f.AddedEver, o.Now) // so that the first query about the stream finds a sample
		}
		capacity -= len(f.Shown)
		kept = append(kept, f)
		runtime.Gosched()
	}
	return kept, maxLag
}

// trackedTopics selects the first topics, up to half of the limits. It omits a topic that lacks a shard, which leaves a gap in its history
// instead of wrong values.
func trackedTopics(topics []stats.Stream) (kept []stats.Stream, groupCount int) {
	for _, f := range topics[:min(len(topics), TrackedTopics)] {
		if f.Topic.Missing() == 0 {
			f.Shown = f.Shown[:min(len(f.Shown), TrackedPerStream, maxTrackedGroups/2-groupCount)]
			groupCount += len(f.Shown)
			kept = append(kept, f)
		}
	}
	return kept, groupCount
}

const trackedFor = 24 * time.Hour

// trackingRank ranks a stream by the magnitude of its total number of added entries, which rarely changes. Streams that have been
// inactive for trackedFor rank last.
func trackingRank(added uint64, last streams.ID, now int64) uint64 {
	size := uint64(bits.Len64(added))
	if size > 0 && entryAge(last, now) < trackedFor {
		size += 64
	}
	return size
}

// maxLagOf returns the largest time lag among the stream's groups, or longest if that is larger. For unread entries, it checks only the
// group with the lowest last-delivered ID.
func maxLagOf(s *keyspace.StreamValue, now int64, longest time.Duration) time.Duration {
	var slowest *groups.Group
	s.EachGroup(func(_ string, g *groups.Group) bool {
		longest = max(longest, unserved(g, now))
		if slowest == nil || g.LastID().Less(slowest.LastID()) {
			slowest = g
		}
		return true
	})
	if slowest == nil {
		return longest
	}
	return max(longest, unreadBetween(s.Stream, slowest, now, longest, math.MaxInt64))
}

// Stream returns the statistics of one plain stream, or false if there is no such stream. It uses only o.Now, o.MayLag and o.Growth.
func (vs Views) Stream(db int, name []byte, o stats.StreamOptions) (f stats.Stream, ok bool) {
	for _, v := range vs {
		k := commands.Views{v}.Key(db, name)
		if k == nil {
			continue
		}
		s, err := k.Stream()
		if err != nil || s.InTopic() {
			return f, false
		}
		r := streamReporter{o, maxShownSingleStream, maxShownSingleStream, maxShownSingleStream}
		f = r.stream(chosenStream{view: v, db: db, key: k, added: addedRecently(&o, db, k.Name(), s)})
		addRuleDetails(&f, s)
		return f, true
	}
	return f, false
}

// CountEntries returns how many entries the stream at a key has from start to end, 0 if there is no such key.
func (vs Views) CountEntries(db int, name []byte, start, end streams.ID) (n uint64, err error) {
	defer streams.Catch(&err)
	k := commands.Views(vs).Key(db, name)
	if k == nil || k.IsShard() {
		return 0, nil
	}
	s, err := k.Stream()
	if err != nil {
		return 0, err
	}
	return countBetween(s.Stream, start, end), nil
}

func countBetween(s *streams.Stream, start, end streams.ID) uint64 {
	if end.Less(start) {
		return 0
	}
	from := s.Len()
	if below, ok := start.Prev(); ok {
		from = s.CountAfter(below)
	}
	return from - s.CountAfter(end)
}
