package streamstats

import (
	"strings"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/internal/stats"
)

// maxGroupWarnings limits the groups that GroupWarnings returns.
const maxGroupWarnings = 100

// GroupWarnings returns the first groups that have parked entries, or need a higher feature level,
// and the streams that have a zero limit.
func (vs Views) GroupWarnings(o stats.StreamOptions) (all []stats.GroupWarning) {
	last := stats.GroupWarning{Database: keyspace.MaxDatabases} // later streams are not needed
	compact := func() {
		all = stats.MergeGroupWarnings(all)
		if len(all) >= maxGroupWarnings {
			all, last = all[:maxGroupWarnings], all[maxGroupWarnings-1]
		}
	}
	add := func(w stats.GroupWarning) {
		all = append(all, w)
		if len(all) > 2*maxGroupWarnings {
			compact()
		}
	}
	for _, t := range vs.subtrees(&o) {
		db := t.in.db
		opens := func(s *summary) bool {
			return s.warned.value > 0 && (db < last.Database || db == last.Database && s.warned.name <= last.Stream)
		}
		t.walk(opens, func(k *keyspace.Key) {
			s := streamOf(k)
			if options := commands.ZeroLimits(s.Retention()); options != nil {
				add(stats.GroupWarning{Database: db, Stream: topic.NameOf(k.Name()), ZeroLimits: strings.Join(options, " ")})
			}
			s.EachGroup(func(name string, g *groups.Group) bool {
				if outdated := t.in.view.IsOutdated(s, g); outdated || g.Parked() > 0 {
					add(stats.GroupWarning{
						Database: db, Stream: topic.NameOf(k.Name()), Group: name, Parked: g.Parked(), Outdated: outdated,
					})
				}
				return true
			})
		})
	}
	compact()
	return all
}
