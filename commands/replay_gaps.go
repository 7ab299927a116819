package commands

import (
	"cmp"
	"maps"
	"slices"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/streams"
)

// A recovery may have to replay commands without cold entries that they have read. A logged read
// names no IDs, so it would then deliver later entries, which its client never received. The replay
// therefore stops a group at its first read that may depend on a gap: the group delivers nothing
// more, and receives those entries again after the recovery.
//
// Dead letters, the jobs of workflows, and what a script writes, may depend on a gap too. Such a key is derived, which
// counts as a gap over all IDs.

// gaps tracks the keys whose replay is inexact. It is nil in an exact replay, and on a running node.
type gaps struct {
	keys map[keyspace.StreamName]*doubt

	// The script that is running.
	diverged bool
	written  []keyspace.StreamName
}

// doubt is what the replay does not know about a key.
type doubt struct {
	missing []idRange
	derived bool
	groups  map[string]groupDoubt
}

type idRange struct{ first, last streams.ID }

type groupDoubt uint8

const (
	heldMissing  groupDoubt = 1 << iota // missing entries were pending
	scansMissing                        // delivery rules have had missing entries ahead, which maintenance passes
	stopped
)

// ReplayWithout removes an unreadable pack or block from a stream, although later log entries have
// read it. Doubts then reports the consequences.
func (m *Machine) ReplayWithout(of keyspace.StreamName, s *keyspace.StreamValue, h streams.Held) {
	if m.gaps == nil {
		m.gaps = &Losses{gaps: &gaps{keys: map[keyspace.StreamName]*doubt{}}}
	}
	d := m.gaps.gaps.edit(of)
	d.missing = append(d.missing, idRange{h.First, h.Last})
	s.EachGroup(func(name string, g *groups.Group) bool {
		g.Ascend(h.First, func(p groups.Pending) bool {
			if !h.Last.Less(p.ID) {
				d.groups[name] |= heldMissing
			}
			return false
		})
		return true
	})
	if x := s.Index(); x != nil && x.Unique && x.Stats(s.Stream).Keys > 0 {
		d.derived = true // a missing job may have absorbed later entries
	}
	if s.Workflows().Len() > 0 {
		d.derived = true // the outcome of a missing job may have released others
	}
	s.DropPack(h.First)
}

// GroupName identifies a consumer group of a stream or a topic.
type GroupName struct {
	keyspace.StreamName
	Group string
}

// Doubts returns the groups that may deliver entries again after ReplayWithout, and the keys that may
// have other content than before. Shards have the name of their topic, and may repeat it.
func (m *Machine) Doubts() (rewound []GroupName, derived []keyspace.StreamName) {
	if m.gaps == nil {
		return nil, nil
	}
	for key, d := range m.gaps.gaps.keys {
		shown := keyspace.StreamName{DB: key.DB, Name: topic.NameOf(key.Name)}
		if d.derived {
			derived = append(derived, shown)
		}
		k, _ := m.state.DB(key.DB).Get([]byte(key.Name), 0)
		for name, how := range d.groups {
			if s := streamOf(k); how&stopped != 0 && s != nil && s.Group([]byte(name)) != nil {
				rewound = append(rewound, GroupName{shown, name})
			}
		}
	}
	return rewound, derived
}

func (c *Call) gaps() *gaps {
	if c.packs.lost == nil {
		return nil
	}
	return c.packs.lost.gaps
}

// find returns the doubt about a key of the call's database, or nil.
func (gs *gaps) find(c *Call, key []byte) *doubt {
	if gs == nil {
		return nil
	}
	return gs.keys[keyspace.StreamName{DB: c.DBIndex, Name: string(key)}]
}

func (gs *gaps) edit(key keyspace.StreamName) *doubt {
	if gs.keys[key] == nil {
		gs.keys[key] = &doubt{groups: map[string]groupDoubt{}}
	}
	return gs.keys[key]
}

func (gs *gaps) derive(c *Call, key []byte) {
	gs.edit(keyspace.StreamName{DB: c.DBIndex, Name: string(key)}).derived = true
}

// ahead reports whether a group has yet to pass missing entries.
func (d *doubt) ahead(g *groups.Group) bool {
	return d.derived || slices.ContainsFunc(d.missing, func(r idRange) bool { return g.LastID().Less(r.last) })
}

// review must be called before anything can move a group of the stream, which may be nil.
func (d *doubt) review(s *keyspace.StreamValue) {
	maps.DeleteFunc(d.groups, func(name string, _ groupDoubt) bool { return s == nil || s.Group([]byte(name)) == nil })
	if s == nil {
		return
	}
	s.EachGroup(func(name string, g *groups.Group) bool {
		if g.Rules() != nil && d.ahead(g) {
			d.groups[name] |= scansMissing
		}
		return true
	})
}

// affects reports whether a read of up to limit new entries may have delivered missing ones. d may be nil.
func (d *doubt) affects(p groupPosition, o *readOptions, limit int64) bool {
	if d == nil {
		return false
	}
	d.review(p.s)
	how := d.groups[string(p.name)]
	redelivers := o.claim || p.g.Policy().Queue()
	if d.derived || how&(scansMissing|stopped) != 0 || how&heldMissing != 0 && redelivers {
		return true
	}
	from, _ := p.g.LastID().Next()
	highest, _ := p.g.MaxPending()
	return slices.ContainsFunc(d.missing, func(r idRange) bool {
		before, _ := r.first.Prev()
		unbounded := limit < 0 || !highest.Less(from) // a queue skips the entries that are pending
		return p.g.LastID().Less(r.last) && (unbounded || p.s.RangeIDs(from, before).Count(limit) < limit)
	})
}

func (gs *gaps) stop(c *Call, p groupPosition) {
	gs.edit(keyspace.StreamName{DB: c.DBIndex, Name: string(p.key)}).groups[string(p.name)] |= stopped
	if policy := p.g.Policy(); policy.DeadLetters != "" {
		gs.derive(c, DeadLetterKey(p.s, policy))
	}
}

// stopReads stops the groups whose part of an XREADGROUP may differ from the original.
func (gs *gaps) stopReads(c *Call, o *readOptions, list []groupPosition) {
	affected := func(p groupPosition) bool { return !p.history && gs.find(c, p.key).affects(p, o, o.limit) }
	shareLimit := o.bounded() || o.limit < 0
	all := shareLimit && slices.ContainsFunc(list, affected)
	for _, p := range list {
		if all && !p.history || affected(p) {
			gs.stop(c, p)
		}
	}
}

// stopsSpan is like stopReads for the shards of a topic, which always share the limit. It reports
// whether they are stopped.
func (gs *gaps) stopsSpan(r *spanRead) bool {
	if gs == nil {
		return false
	}
	var list []groupPosition
	for shard := range r.Each {
		if p := r.peek(shard); p.g != nil {
			list = append(list, p)
		}
	}
	if !slices.ContainsFunc(list, func(p groupPosition) bool { return gs.find(r.c, p.key).affects(p, r.o, r.o.maxCount) }) {
		return false
	}
	for _, p := range list {
		gs.stop(r.c, p)
	}
	return true
}

func (gs *gaps) isStopped(c *Call, p *groupPosition) bool {
	d := gs.find(c, p.key)
	return d != nil && d.groups[string(p.name)]&stopped != 0
}

// beforeMaintenance stops the groups whose missing entries may have expired.
func (gs *gaps) beforeMaintenance(c *Call, key []byte, s *keyspace.StreamValue) {
	d := gs.find(c, key)
	if d == nil {
		return
	}
	d.review(s)
	for name, how := range d.groups {
		if g := s.Group([]byte(name)); how != 0 && g.Policy().Expire > 0 {
			gs.stop(c, groupPosition{key: key, name: []byte(name), s: s, g: g})
		}
	}
}

// skipsDeadLetter is called for an entry that is not in its stream, and so becomes no dead letter.
func (gs *gaps) skipsDeadLetter(c *Call, q *queueGroup) {
	if d := gs.find(c, q.key); d != nil && (d.derived || d.groups[string(q.name)] != 0) {
		gs.derive(c, DeadLetterKey(q.s, q.Policy()))
	}
}

// overfills reports whether a stream must accept an entry beyond its limits, because a stopped group
// may hold entries that it had finished. The original command may have been rejected all the same.
func (gs *gaps) overfills(c *Call, key []byte) bool {
	d := gs.find(c, key)
	if d == nil || len(d.groups) == 0 {
		return false
	}
	d.derived = true
	return true
}

// run runs a logged command, or a command of a logged script, and tracks which keys depend on gaps.
func (gs *gaps) run(c *Call) error {
	cmd, keys := c.Command, Names(new(Keys).Of(c.Command, c.Args), c.Args)
	for _, key := range keys {
		if d := gs.find(c, key); d != nil {
			k, _ := c.DB.Get(key, c.Now)
			d.review(streamOf(k))
		}
	}
	if cmd.Scripts {
		gs.diverged, gs.written = false, nil
	}
	err := runUnlessLost(c)
	switch {
	case c.inScript:
		gs.traceScript(c, keys)
	case cmd.Scripts && gs.diverged:
		for _, key := range keys { // the original may have written any of them
			gs.derive(c, key)
		}
		for _, key := range gs.written {
			gs.edit(key).derived = true
		}
	}
	gs.follow(c, keys)
	if slices.ContainsFunc(keys, func(key []byte) bool { return gs.find(c, key) != nil }) {
		c.Wait = nil // or the rest of its pipeline would be skipped, although it may have been acknowledged
	}
	return err
}

// traceScript records a command of a script.
func (gs *gaps) traceScript(c *Call, keys [][]byte) {
	for _, key := range keys {
		if c.Command.Flags&Write != 0 {
			gs.written = append(gs.written, keyspace.StreamName{DB: c.DBIndex, Name: string(key)})
		}
		switch d := gs.find(c, key); {
		case d == nil:
		case d.derived:
			gs.diverged = true
		case c.Command.Entries.Depends == OnLastID:
		case c.Command.Entries.Depends == OnGroups:
			gs.diverged = gs.diverged || len(d.groups) > 0
		default:
			gs.diverged = true
		}
	}
}

// follow extends a doubt to the keys to which a command may have moved entries.
func (gs *gaps) follow(c *Call, keys [][]byte) {
	switch use := &c.Command.Entries; use.Transfer {
	case WholeValue:
		gs.copy(keyspace.StreamName{DB: c.DBIndex, Name: string(keys[0])}, use.Destination(c.DBIndex, c.Args))
	case WholeDatabases:
		for _, key := range slices.Collect(maps.Keys(gs.keys)) {
			for db := range c.State.Databases() {
				gs.copy(key, keyspace.StreamName{DB: db, Name: key.Name})
			}
		}
	case ToSecondKey:
		if gs.find(c, keys[0]) != nil {
			gs.derive(c, keys[1])
		}
	case FromSecondKey:
		if gs.find(c, keys[1]) != nil {
			gs.derive(c, keys[0])
		}
	}
}

func (gs *gaps) copy(from, to keyspace.StreamName) {
	source := gs.keys[from]
	if source == nil || from == to {
		return
	}
	d := gs.edit(to)
	d.derived = d.derived || source.derived
	d.missing = append(d.missing, source.missing...)
	slices.SortFunc(d.missing, func(a, b idRange) int { return cmp.Or(a.first.Compare(b.first), a.last.Compare(b.last)) })
	d.missing = slices.Compact(d.missing)
	for name, how := range source.groups {
		d.groups[name] |= how
	}
}
