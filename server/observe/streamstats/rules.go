package streamstats

import (
	"slices"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/clip"
	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/state/filter"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/streams"
)

const (
	maxShownBacklogs = 10
	maxShownValue    = 200 // bytes
	// recentEntries is how many of the newest entries are searched for the fields that the rules name.
	recentEntries = 1000
	maxColdBytes  = 1 << 20 // ends that search early
)

func ruleStats(s *keyspace.StreamValue, g *groups.Group, now int64) stats.Rules {
	t := g.Tally()
	return stats.Rules{
		Skipped: t.Skipped, Expired: t.Expired, Paused: g.Rules().Paused(now), PausedUntil: commands.PauseEnd(g, now),
		BlockedBy: string(groups.ObstacleOf(g, s.Stream, now)), Owner: display.Text(g.Name(g.Rules().Owner())), Epoch: t.Epoch,
	}
}

// addRuleDetails adds the statistics that must read entries. It omits them if cold entries are unreadable.
func addRuleDetails(to *stats.Stream, s *keyspace.StreamValue) {
	defer streams.Catch(new(error))
	missing := map[display.Text]bool{}
	for i := range to.Shown {
		shown := &to.Shown[i]
		g := s.Group([]byte(shown.Name))
		shown.Rules.Backlogs = longestBacklogs(s, g)
		for _, field := range fieldsOfRules(g.Policy()) {
			if _, known := missing[field]; !known {
				missing[field] = s.Len() > 0 && !recentlyHad(s, string(field))
			}
			if missing[field] {
				shown.Rules.MissingFields = append(shown.Rules.MissingFields, field)
			}
		}
	}
}

func fieldsOfRules(p *groups.Policy) (names []display.Text) {
	f, _ := filter.Decode(p.Filter)
	for _, t := range f.Terms() {
		names = append(names, display.Text(t.Field))
	}
	if field, sorts := p.SortedBy(); sorts && !isOptional(p, field) {
		names = append(names, display.Text(field))
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// isOptional reports whether a group is sorted as workers for typed jobs set it up, whose jobs need no key and no priority.
func isOptional(p *groups.Policy, field string) bool {
	return (p.Ordered && field == "key") || (p.Prioritized && field == "priority")
}

func recentlyHad(s *keyspace.StreamValue, field string) bool {
	var fields [][]byte
	cur := s.RevRange(streams.MinID, streams.MaxID)
	for n, cold := 0, 0; n < recentEntries && cold < maxColdBytes && cur.Next(); n++ {
		fields = cur.AppendFields(fields[:0])
		if _, ok := filter.Value(fields, field); ok {
			return true
		}
		cold += cur.PackedSize()
	}
	return false
}

func longestBacklogs(s *keyspace.StreamValue, g *groups.Group) (all []stats.Backlog) {
	field, _ := g.Policy().SortedBy()
	for _, b := range g.Rules().LongestBacklogs(maxShownBacklogs) {
		var value []byte
		if cur := s.Range(b.Next, b.Next); !b.Shared && cur.Next() {
			value, _ = filter.Value(cur.AppendFields(nil), field)
		}
		all = append(all, stats.Backlog{
			Value: display.Text(clip.Text(value, maxShownValue)), Entries: b.Entries, InFlight: b.InFlight,
			Blocker: blockerStats(g, b.Blocker),
		})
	}
	return all
}

func blockerStats(g *groups.Group, id streams.ID) stats.Blocker {
	if id.IsZero() {
		return stats.Blocker{}
	}
	p, _ := g.Get(id)
	return stats.Blocker{ID: id.String(), Consumer: display.Text(g.Name(p.Owner)), Delayed: p.Owner == groups.NoOwner}
}
