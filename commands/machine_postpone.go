package commands

import (
	"slices"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/keyspace"
)

// A slot migration moves groups between two clocks, and the later clock then applies to all of them. The difference must not count
// toward their timeouts, so the groups that were on the earlier clock are postponed by it: the imported ones by applyImport, and the
// target's own by ClockJumped. Restarting the timeouts instead would suspend them for as long as batches keep arriving.

// From feature.ImportPostpones on, a difference of more than maxImportGap ms postpones the imported groups. The value determines the
// replicated state.
const maxImportGap = 200

// ClockJumped postpones the timeouts of all groups, after the partition's clock has skipped the given number of milliseconds. It is
// called after Begin, before the commands of the log entry.
func (m *Machine) ClockJumped(ms int64) {
	m.beginCommand(0)
	m.postpone(m.state.StreamsWithGroups(), groups.Postponement{By: ms})
	m.state.End(m.time + retainEvery)
}

// postponeImported converts the timeouts of imported streams from the source's clock and leadership to those of this partition.
func (m *Machine) postponeImported(names []keyspace.StreamName, exportTime, leaderSince int64) {
	if m.level < feature.ImportPostpones {
		return
	}
	p := groups.Postponement{Began: leaderSince}
	if gap := m.time - exportTime; gap > maxImportGap {
		p.By = gap
	}
	m.postpone(names, p)
}

// postpone changes no key's version, so it does not affect WATCH. The order of the names does not affect the result.
func (m *Machine) postpone(names []keyspace.StreamName, p groups.Postponement) {
	for _, name := range names {
		db, key := m.state.DB(name.DB), []byte(name.Name)
		k, _ := db.Get(key, m.time)
		if k == nil { // expired
			continue
		}
		s, _ := k.Stream()
		timed := groupsWithTimeouts(s)
		if len(timed) == 0 {
			continue
		}
		s, _ = db.GetForWrite(key, m.time).StreamForWrite()
		for _, group := range timed {
			s.GroupForWrite(group).Postpone(p)
			convertRoster(s, group, p.Of)
		}
	}
}

func groupsWithTimeouts(s *keyspace.StreamValue) (names [][]byte) {
	s.EachGroup(func(name string, g *groups.Group) bool {
		if g.HasTimeouts() {
			names = append(names, []byte(name))
		}
		return true
	})
	return names
}

// convertRoster converts the times at which the members of a group were last seen.
func convertRoster(s *keyspace.StreamValue, group []byte, convert func(ms int64) int64) {
	if s.Shard() == nil {
		return
	}
	roster := s.Shard().Roster(group)
	if len(roster.Members) == 0 {
		return
	}
	roster.Members = slices.Clone(roster.Members)
	for i, member := range roster.Members {
		if member.Seen != 0 {
			roster.Members[i].Seen = convert(member.Seen)
		}
	}
	s.SetShard(s.Shard().WithRoster(roster))
}
