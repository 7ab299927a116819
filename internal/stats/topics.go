package stats

import (
	"cmp"
	"slices"

	"github.com/millrace-io/millrace/internal/display"
)

// Topic describes the shards that the statistics of a Stream cover.
type Topic struct {
	ID     uint64
	Shards int
	Key    string

	Defined     bool     // the definition was found
	Unusable    bool     // the topic is being created or deleted
	Found       []Shard  // in order of number
	DeadLetters []string // the dead-letter topics of its groups, and itself if it holds dead letters
}

// Shard describes one shard of a topic.
type Shard struct {
	Number        int
	Length, Added uint64
}

// GroupShard is the state of a consumer group in one shard.
type GroupShard struct {
	Number        int          `json:"shard"`
	Lag           int64        `json:"lag"`
	Pending       int          `json:"pending"`
	LastDelivered string       `json:"last_delivered_id"`
	Owner         display.Text `json:"owner,omitempty"` // with EXCLUSIVE
}

// Missing returns the number of shards that the statistics lack. t may be nil.
func (t *Topic) Missing() int {
	if t == nil {
		return 0
	}
	return t.Shards - len(t.Found)
}

// MergeTopics adds up the parts of each topic. It takes ownership of the parts.
func MergeTopics(parts []Stream) []Stream {
	return mergeEqual(parts, func(a, b Stream) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Database, b.Database), cmp.Compare(a.Topic.ID, b.Topic.ID))
	}, (*Stream).AddPart)
}

// mergeEqual sorts a list in place, and merges the elements that compare equal.
func mergeEqual[T any](list []T, compare func(a, b T) int, add func(to, from *T)) []T {
	slices.SortStableFunc(list, compare)
	merged := list[:0]
	for i := range list {
		if last := len(merged) - 1; last >= 0 && compare(merged[last], list[i]) == 0 {
			add(&merged[last], &list[i])
		} else {
			merged = append(merged, list[i])
		}
	}
	return merged
}

func compareShards(a, b Shard) int { return cmp.Compare(a.Number, b.Number) }

func (t *Topic) has(s Shard) bool {
	_, found := slices.BinarySearchFunc(t.Found, s, compareShards)
	return found
}

// AddPart adds another part of the same topic, and takes ownership of it. During a slot migration, two partitions can report the same
// shard. The second part is then omitted, so totals may be marked as incomplete, but never count a shard twice.
func (s *Stream) AddPart(part *Stream) {
	defined := s.Topic.Defined || part.Topic.Defined
	unusable := s.Topic.Unusable || part.Topic.Unusable
	switch {
	case len(s.Topic.Found) == 0:
		*s = *part
	case len(part.Topic.Found) > 0 && !slices.ContainsFunc(part.Topic.Found, s.Topic.has):
		s.addShards(part)
	}
	s.Topic.Defined, s.Topic.Unusable = defined, unusable
}

func (s *Stream) addShards(o *Stream) {
	s.Topic.Found = append(s.Topic.Found, o.Topic.Found...)
	slices.SortFunc(s.Topic.Found, compareShards)
	for _, name := range o.Topic.DeadLetters {
		if !slices.Contains(s.Topic.DeadLetters, name) {
			s.Topic.DeadLetters = append(slices.Clip(s.Topic.DeadLetters), name) // a cached part may share the array
		}
	}
	s.Length += o.Length
	s.Added += o.Added
	s.AddedEver += o.AddedEver
	s.Bytes += o.Bytes
	s.OnDisk += o.OnDisk
	s.BytesOnDisk += o.BytesOnDisk
	s.Scheduled += o.Scheduled
	s.Level = min(s.Level, o.Level)
	s.Keys = s.Keys.plus(o.Keys)
	s.First = min(cmp.Or(s.First, o.First), cmp.Or(o.First, s.First))
	s.Last = max(s.Last, o.Last)
	s.LastOnDisk = max(s.LastOnDisk, o.LastOnDisk)
	s.Shown = mergeEqual(append(s.Shown, o.Shown...), func(a, b Group) int { return cmp.Compare(a.Name, b.Name) }, (*Group).add)
	s.Groups = max(s.Groups, o.Groups, len(s.Shown))
}

func (g *Group) add(o *Group) {
	delivers := g.Lag > 0 && g.Rules.BlockedBy == "" || o.Lag > 0 && o.Rules.BlockedBy == ""
	g.addPosition(o)
	g.Pending += o.Pending
	if o.Behind > g.Behind {
		g.Queue.Blocker = cmp.Or(o.Queue.Blocker, g.Queue.Blocker)
	} else {
		g.Queue.Blocker = cmp.Or(g.Queue.Blocker, o.Queue.Blocker)
	}
	g.Behind = max(g.Behind, o.Behind)
	g.Stuck = max(g.Stuck, o.Stuck)
	g.Unfinished = max(g.Unfinished, o.Unfinished)
	g.Late = g.Late || o.Late
	if o.Repeated.Times > g.Repeated.Times {
		g.Repeated = o.Repeated
	}
	g.Done.Deliveries += o.Done.Deliveries
	g.Done.Redeliveries += o.Done.Redeliveries
	g.Done.Acknowledged += o.Done.Acknowledged
	g.Done.Dead += o.Done.Dead
	g.Done.Missed += o.Done.Missed
	g.Queue.InFlight += o.Queue.InFlight
	g.Queue.Held += o.Queue.Held
	g.Queue.Waiting += o.Queue.Waiting
	g.Queue.LagBlocked += o.Queue.LagBlocked
	g.Queue.Parked += o.Queue.Parked
	g.Queue.Runnable += o.Queue.Runnable
	g.Queue.Types = LargestBacklogs(append(g.Queue.Types, o.Queue.Types...))
	g.Queue.UnservedType = cmp.Or(g.Queue.UnservedType, o.Queue.UnservedType)
	if o.Queue.LongRun.Seconds > g.Queue.LongRun.Seconds {
		g.Queue.LongRun = o.Queue.LongRun
	}
	g.Queue.Blocked = g.Queue.Blocked || o.Queue.Blocked
	g.Queue.TimesOut = g.Queue.TimesOut || o.Queue.TimesOut
	g.Queue.HoldsRetention = g.Queue.HoldsRetention || o.Queue.HoldsRetention
	g.Rules.add(&o.Rules)
	if delivers {
		g.Rules.BlockedBy = ""
	}
	g.Shards = append(g.Shards, o.Shards...)
	g.Shown = mergeEqual(append(g.Shown, o.Shown...), func(a, b Consumer) int { return cmp.Compare(a.Name, b.Name) }, (*Consumer).add)
	g.Consumers = max(g.Consumers, o.Consumers, len(g.Shown))
}

// addPosition keeps the lowest position among the shards with lag, so that an idle shard does not make the group look old.
func (g *Group) addPosition(o *Group) {
	switch {
	case g.Lag > 0 && o.Lag > 0:
		g.LastDelivered = min(g.LastDelivered, o.LastDelivered)
	case o.Lag > 0:
		g.LastDelivered = o.LastDelivered
	case g.Lag == 0:
		g.LastDelivered = max(g.LastDelivered, o.LastDelivered)
	}
	g.Lag += o.Lag
	if g.EntriesRead < 0 || o.EntriesRead < 0 {
		g.EntriesRead = -1
	} else {
		g.EntriesRead += o.EntriesRead
	}
}

func (r *Rules) add(o *Rules) {
	r.Skipped += o.Skipped
	r.Expired += o.Expired
	r.Paused = r.Paused || o.Paused
	r.PausedUntil = max(r.PausedUntil, o.PausedUntil)
	r.BlockedBy = cmp.Or(r.BlockedBy, o.BlockedBy)
	r.MissingFields = slices.DeleteFunc(r.MissingFields, func(field display.Text) bool { return !slices.Contains(o.MissingFields, field) })
	r.Backlogs = mergeEqual(append(r.Backlogs, o.Backlogs...), func(a, b Backlog) int { return cmp.Compare(a.Value, b.Value) }, (*Backlog).add)
}

func (b *Backlog) add(o *Backlog) {
	b.Entries += o.Entries
	b.InFlight += o.InFlight
	b.Blocker = cmp.Or(b.Blocker, o.Blocker)
}

func (c *Consumer) add(o *Consumer) {
	c.Pending += o.Pending
	c.Idle = min(c.Idle, o.Idle)
	if c.Inactive < 0 || o.Inactive >= 0 && o.Inactive < c.Inactive {
		c.Inactive = o.Inactive
	}
}
