package streamstats

import (
	"cmp"
	"runtime"
	"slices"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/glob"
	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/streams"
)

// A topic's statistics are collected in parts, one from each partition. It can be ranked only after WholeTopics has merged them.

// HasTopics reports whether a view has a definition or a shard.
func (vs Views) HasTopics() bool {
	for _, v := range vs {
		for i := range v.State().Databases() {
			if v.State().DB(i).HasTopics() {
				return true
			}
		}
	}
	return false
}

// TopicParts returns the parts of the topics that match o.Match. If limit is not 0, each database of a
// view reports only so many, the first by name.
func (vs Views) TopicParts(o stats.StreamOptions, limit int) (all []stats.Stream) {
	matches := func(g stats.Group) bool { return glob.Match(o.Match, g.Name) }
	for _, v := range vs {
		if !(Views{v}).HasTopics() {
			continue
		}
		polled := v.Polled()
		for db := range v.State().Databases() {
			before := len(all)
			v.State().EachTopic(db, func(t keyspace.ViewedTopic) bool {
				c, _ := t.Cached().(*cachedPart)
				if c == nil || !c.valid.contains(o.Now) || c.lagSetting != o.LagSetting || polled[stats.StreamName{Database: db, Name: t.Name()}] {
					c = mergeShards(v, db, t, o)
					t.Cache(c)
				}
				if f := c.part; f != nil && (o.Match == "" || glob.Match(o.Match, f.Name) || slices.ContainsFunc(f.Shown, matches)) {
					all = append(all, c.at(db, o.Now))
				}
				return limit == 0 || len(all)-before < limit
			})
		}
	}
	return all
}

// cachedPart is one partition's part of a topic. While it is valid, only its ages change, so an idle
// topic costs the same with any number of shards. It is immutable.
type cachedPart struct {
	valid      period
	lagSetting string
	part       *stats.Stream // nil if no shard is active
}

func mergeShards(v *commands.View, db int, t keyspace.ViewedTopic, o stats.StreamOptions) *cachedPart {
	c := &cachedPart{valid: period{o.Now, neverMs}, lagSetting: o.LagSetting}
	add := func(k *keyspace.Key, s *keyspace.StreamValue) {
		f := topicPart(chosenStream{view: v, db: db, key: k}, o, maxShownConsumers)
		c.limitValidity(&f, s, &o)
		if c.part == nil {
			c.part = new(f)
		} else {
			c.part.AddPart(&f)
		}
	}
	name := []byte(t.Name())
	k := commands.Views{v}.Key(db, name)
	if d := streamOf(k).Definition(); d != nil && d.ID == t.Spec().ID {
		add(k, streamOf(k))
	}
	eachShard(v, db, name, t.Spec(), add)
	return c
}

// limitValidity ends the validity when time alone can change more than the ages of a shard.
func (c *cachedPart) limitValidity(f *stats.Stream, s *keyspace.StreamValue, o *stats.StreamOptions) {
	if f.Added > 0 {
		c.valid.until = o.Now
	}
	for i := range f.Shown {
		shown := &f.Shown[i]
		g := s.Group([]byte(shown.Name))
		c.valid.before(g.TimesOutUntil())
		c.valid.before(g.Rules().PausedUntil())
		c.valid.before(deliveredSince(g) + 1)
		mayBeLate := !c.valid.before(lateFrom(o, shown.Name, g, waitingSince(s.Stream, g)))
		_, delays := g.NextHeld()
		if mayBeLate && !shown.Late || delays || shown.Rules.BlockedBy == string(groups.ByRate) {
			c.valid.until = o.Now
		}
	}
}

// at returns a copy of the part, with its ages at now.
func (c *cachedPart) at(db int, now int64) stats.Stream {
	f, elapsed := *c.part, age(c.valid.from, now)
	f.Database, f.Topic, f.Shown = db, new(*f.Topic), slices.Clone(f.Shown)
	f.Topic.Found = slices.Clip(f.Topic.Found) // AddPart appends to it
	for i := range f.Shown {
		g := &f.Shown[i]
		for _, age := range [...]*time.Duration{&g.Behind, &g.Stuck, &g.Unfinished} {
			if *age > 0 {
				*age += elapsed
			}
		}
		g.Shown = slices.Clone(g.Shown)
		for j := range g.Shown {
			g.Shown[j].Idle += elapsed
			if g.Shown[j].Inactive >= 0 {
				g.Shown[j].Inactive += elapsed
			}
		}
	}
	return f
}

// topicPart returns the statistics of a definition or a shard. All shards select their groups and consumers alike, by name.
func topicPart(c chosenStream, o stats.StreamOptions, consumers int) stats.Stream {
	s := streamOf(c.key)
	if s.Len() > 0 {
		defer runtime.Gosched() // do not delay clients
	}
	c.added = addedRecently(&o, c.db, c.key.Name(), s)
	r := streamReporter{o, s.NumGroups(), consumers * s.NumGroups(), consumers}
	f := r.stream(c)
	f.Name = topic.NameOf(f.Name)
	if d := s.Definition(); d != nil {
		f.Topic = &stats.Topic{ID: uint64(d.ID), Shards: d.Shards, Key: d.Key, Defined: true, Unusable: !d.Usable()}
		return f
	}
	shard := s.Shard()
	f.Topic = &stats.Topic{ID: uint64(shard.ID), Shards: shard.Shards, Key: shard.Key}
	f.Topic.Found = []stats.Shard{{Number: shard.Number, Length: f.Length, Added: f.Added}}
	if holdsDeadLetters(c.key) {
		f.Topic.DeadLetters = []string{f.Name}
	}
	for i := range f.Shown {
		g := &f.Shown[i]
		g.Rules.Owner, g.Rules.Epoch = "", 0 // each shard has its own
		if f.AddedEver == 0 {
			g.EntriesRead = 0
		}
		if to := s.Group([]byte(g.Name)).Policy().DeadLetters; to != "" {
			f.Topic.DeadLetters = append(f.Topic.DeadLetters, topic.NameOf(to))
		}
	}
	return f
}

// TopicSpec returns the layout of the topic with a name, or nil if the views have no usable definition of it.
func (vs Views) TopicSpec(db int, name []byte) *topic.Spec {
	if d := streamOf(commands.Views(vs).Key(db, name)).Definition(); d != nil && d.Usable() {
		return &d.Spec
	}
	return nil
}

func eachShard(v *commands.View, db int, name []byte, spec *topic.Spec, fn func(*keyspace.Key, *keyspace.StreamValue)) {
	for i := range spec.Shards {
		k := commands.Views{v}.Key(db, spec.ShardKey(string(name), i))
		if s := streamOf(k); s.Shard().Serves(spec.ID) {
			fn(k, s)
		}
	}
}

// PartsOfTopic returns the shards of one topic as parts, with the details that are shown for a single stream.
func (vs Views) PartsOfTopic(db int, name []byte, spec *topic.Spec, o stats.StreamOptions) (all []stats.Stream) {
	for _, v := range vs {
		var parts []stats.Stream
		eachShard(v, db, name, spec, func(k *keyspace.Key, s *keyspace.StreamValue) {
			f := topicPart(chosenStream{view: v, db: db, key: k}, o, maxShownSingleStream)
			addShardDetails(&f, s)
			parts = append(parts, f)
		})
		all = append(all, stats.MergeTopics(parts)...)
	}
	return all
}

func addShardDetails(f *stats.Stream, s *keyspace.StreamValue) {
	addRuleDetails(f, s)
	for i := range f.Shown {
		shown := &f.Shown[i]
		g := s.Group([]byte(shown.Name))
		shown.Shards = []stats.GroupShard{{
			Number: s.Shard().Number, Lag: shown.Lag, Pending: shown.Pending, LastDelivered: g.LastID().String(), Owner: display.Text(g.Name(g.Rules().Owner())),
		}}
		if s.Len() == 0 { // a field is missing in the topic if it is missing in all shards
			shown.Rules.MissingFields = fieldsOfRules(g.Policy())
		}
	}
}

// WholeTopic merges the results of PartsOfTopic.
func WholeTopic(db int, name []byte, spec *topic.Spec, parts []stats.Stream) *stats.Stream {
	f := &stats.Stream{Database: db, Name: string(name), Topic: &stats.Topic{ID: uint64(spec.ID), Shards: spec.Shards, Key: spec.Key, Defined: true}}
	for i := range parts {
		f.AddPart(&parts[i])
	}
	limits := streamReporter{groups: maxShownSingleStream, consumers: maxShownSingleStream, perGroup: maxShownSingleStream}
	limits.truncate(f)
	for i := range f.Shown {
		g := &f.Shown[i]
		slices.SortFunc(g.Shards, func(a, b stats.GroupShard) int { return cmp.Compare(a.Number, b.Number) })
		slices.SortStableFunc(g.Rules.Backlogs, func(a, b stats.Backlog) int { return cmp.Compare(b.Entries, a.Entries) })
		g.Rules.Backlogs = g.Rules.Backlogs[:min(len(g.Rules.Backlogs), maxShownBacklogs)]
		if f.Length == 0 {
			g.Rules.MissingFields = nil
		}
	}
	return f
}

// WholeTopics merges the results of TopicParts, and sets the rank of each topic. Shards without a definition are about to be dropped,
// so they are omitted, unless the definition may be in a partition that has not responded.
func WholeTopics(parts []stats.Stream, by stats.StreamOrder, allResponded bool) []stats.Stream {
	topics := slices.DeleteFunc(stats.MergeTopics(parts), func(f stats.Stream) bool { return f.Topic.Unusable || allResponded && !f.Topic.Defined })
	for i := range topics {
		rankTopic(&topics[i], by)
	}
	return topics
}

// rankTopic is the equivalent of valueOf. An incomplete topic needs attention, like a late one.
func rankTopic(f *stats.Stream, by stats.StreamOrder) {
	switch by {
	case stats.ByNeed, stats.ByAdded:
		f.Rank = f.Added
	case stats.ByEntries:
		f.Rank = f.Length
	}
	f.Late = by == stats.ByNeed && f.Topic.Missing() > 0
	for i := range f.Shown {
		g := &f.Shown[i]
		switch by {
		case stats.ByNeed:
			f.Late = f.Late || g.Late
			if g.Queue.TimesOut || g.Queue.Parked > 0 || g.Repeated.Times > 0 {
				f.Rank |= rankWarned
			}
		case stats.ByLag:
			f.Rank = max(f.Rank, uint64(g.Lag))
		case stats.ByPending:
			f.Rank = max(f.Rank, uint64(g.Pending))
		case stats.ByBehind:
			f.Rank = max(f.Rank, uint64(max(g.Behind, g.Stuck)))
		}
	}
}

// truncate applies the limits on groups and consumers to a merged topic.
func (r *streamReporter) truncate(f *stats.Stream) {
	if len(f.Shown) > r.groups {
		slices.SortStableFunc(f.Shown, func(a, b stats.Group) int { return cmp.Compare(commands.Yes(b.Late), commands.Yes(a.Late)) })
		f.Shown = f.Shown[:r.groups]
	}
	r.groups -= len(f.Shown)
	for i := range f.Shown {
		g := &f.Shown[i]
		g.Shown = g.Shown[:min(len(g.Shown), r.consumers, r.perGroup)]
		r.consumers -= len(g.Shown)
	}
}

// CountInShards is CountEntries for a topic. It returns the count of each shard in the views.
func (vs Views) CountInShards(db int, name []byte, spec *topic.Spec, start, end streams.ID) (counts map[int]uint64, err error) {
	defer streams.Catch(&err)
	counts = map[int]uint64{}
	for _, v := range vs {
		eachShard(v, db, name, spec, func(_ *keyspace.Key, s *keyspace.StreamValue) {
			counts[s.Shard().Number] = countBetween(s.Stream, start, end)
		})
	}
	return counts, nil
}
