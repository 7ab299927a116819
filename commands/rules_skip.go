package commands

import (
	"cmp"
	"maps"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/streams"
)

// skipTogether lets the filtered groups that have the same position share one scan, so that its cost does not grow with their number.
// budget is that of one group. It returns the groups whose budget it has used up. Sets of groups are independent of each other, so the
// order of the maps does not matter.
func skipTogether(s *keyspace.StreamValue, now int64, budget int) (exhausted map[string]*groups.Rules) {
	if len(s.RuleIndex().All) < 2 {
		return nil
	}
	sets := map[streams.ID]map[string]*groups.Rules{}
	for _, name := range s.RuleIndex().All {
		g := s.GroupForWrite([]byte(name))
		if !g.Rules().MaySkip(now) || g.LastID().Less(s.LastPacked()) {
			continue
		}
		if sets[g.LastID()] == nil {
			sets[g.LastID()] = map[string]*groups.Rules{}
		}
		sets[g.LastID()][name] = g.Rules()
	}
	exhausted = map[string]*groups.Rules{}
	for position, set := range sets {
		if from, more := position.Next(); more && len(set) > 1 && !skipSet(s, from, set, budget*len(set)) {
			maps.Copy(exhausted, set)
		}
	}
	return exhausted
}

// skipSet advances each group to its next match, and removes it from the set. It returns false if the budget ends before the stream.
func skipSet(s *keyspace.StreamValue, from streams.ID, set map[string]*groups.Rules, budget int) (finished bool) {
	const costPerEntry, bytesPerCost = 4, 32
	var fields [][]byte
	var first, last streams.ID
	n := 0
	for cur := s.Range(from, streams.MaxID); budget > 0 && len(set) > 0 && cur.Next(); n++ {
		fields = cur.AppendFields(fields[:0])
		compared := s.RuleIndex().Filters.EachMatch(fields, func(name string) {
			if rules := set[name]; rules != nil {
				rules.Skip(s.Stream, first, last, n)
				delete(set, name)
			}
		})
		budget -= costPerEntry + compared/bytesPerCost
		first, last = cmp.Or(first, cur.ID()), cur.ID()
	}
	for _, rules := range set {
		rules.Skip(s.Stream, first, last, n)
	}
	return budget > 0
}
