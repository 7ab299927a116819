package keyspace

import (
	"slices"
	"sync"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/filter"
)

// RuleIndex lists the groups of a stream that have delivery rules, so that an XADD need not visit all groups. It is derived from the
// groups when it is first used, and is immutable afterwards.
type RuleIndex struct {
	Filters filter.Index
	Sorting []string // the groups with sub-queues
	All     []string
	ByType  bool // some group sorts by type
	byGroup map[string]*filter.Filter
	fields  []filteredField // the first two that any filter examines
	built   sync.Once
}

type filteredField struct{ name, group string }

// KeyName returns the name of the stream's key.
func (s *StreamValue) KeyName() string { return s.name }

// HasRules reports whether a group of the stream has delivery rules.
func (s *StreamValue) HasRules() bool { return s.rules != nil }

// HasRules reports whether any stream has delivery rules, as of the end of the last command.
func (st *State) HasRules() bool { return st.sums.ruled > 0 }

// RuleIndex returns the index of a stream that HasRules. It may be called concurrently.
func (s *StreamValue) RuleIndex() *RuleIndex {
	x := s.rules
	x.built.Do(func() {
		for _, g := range s.groups {
			if g.group.Rules() == nil {
				continue
			}
			f, _ := filter.Decode(g.group.Policy().Filter)
			x.addFilter(g.name, f)
			x.All = append(x.All, g.name)
			x.ByType = x.ByType || groups.SortsByType(g.group)
			if groups.HasSubqueues(g.group) {
				x.Sorting = append(x.Sorting, g.name)
			}
		}
	})
	return x
}

func (x *RuleIndex) addFilter(group string, f *filter.Filter) {
	x.Filters.Add(group, f)
	if f == nil {
		return
	}
	if x.byGroup == nil {
		x.byGroup = map[string]*filter.Filter{}
	}
	x.byGroup[group] = f
	for _, term := range f.Terms() {
		if len(x.fields) == 0 || len(x.fields) == 1 && x.fields[0].name != term.Field {
			x.fields = append(x.fields, filteredField{term.Field, group})
		}
	}
}

// FilterOf returns the filter of a group, or nil if it has none.
func (s *StreamValue) FilterOf(group string) *filter.Filter {
	if !s.HasRules() {
		return nil
	}
	return s.RuleIndex().byGroup[group]
}

// FiltersBesides returns a group whose filter examines another field than the given one.
func (s *StreamValue) FiltersBesides(field string) (group string, ok bool) {
	if !s.HasRules() {
		return "", false
	}
	for _, f := range s.RuleIndex().fields {
		if f.name != field {
			return f.group, true
		}
	}
	return "", false
}

// RulesChanged must be called after a group has gained, changed or lost delivery rules, ORDERBY or ACKWAIT, or has
// begun to sort by type.
func (s *StreamValue) RulesChanged() {
	s.findQueues()
	s.outdated = slices.ContainsFunc(s.groups, func(g *heldGroup) bool { return groups.NeedsUpgrade(g.group) })
	s.rules = nil
	if slices.ContainsFunc(s.groups, func(g *heldGroup) bool { return g.group.Rules() != nil }) {
		s.rules = new(RuleIndex)
	}
}

// RulesChangedIn is like RulesChanged if only one group has changed. It usually visits no other.
func (s *StreamValue) RulesChangedIn(g *groups.Group) {
	s.queueChanged(g)
	switch {
	case s.outdated || groups.NeedsUpgrade(g) || g.Rules() == nil && s.rules != nil:
		s.RulesChanged()
	case g.Rules() != nil:
		s.rules = new(RuleIndex)
	}
}

// HasOutdated reports whether a stream has a group that needs an upgrade; see groups.NeedsUpgrade.
func (st *State) HasOutdated() bool { return st.sums.outdated > 0 }

// Outdated calls fn for at most limit streams: first for those of HasOutdated, then for those of HasUnordered.
func (st *State) Outdated(limit int, fn func(db int, name string)) {
	visit := func(db int, names nameSet) {
		for name := range names {
			if limit == 0 {
				return
			}
			limit--
			fn(db, name)
		}
	}
	for _, d := range st.dbs {
		visit(d.index, d.outdated)
	}
	for _, d := range st.dbs {
		visit(d.index, d.unordered)
	}
}
