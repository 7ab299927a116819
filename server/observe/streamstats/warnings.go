package streamstats

import (
	"math"
	"strings"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/clip"
	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/internal/stats"
)

// maxGroupWarnings limits the groups that GroupWarnings returns.
const maxGroupWarnings = 100

// maxMissingGroups limits the groups of one stream whose missed entries are reported. All of them often
// miss the same entries, and would displace the warnings of other streams.
const maxMissingGroups = 5

// GroupWarnings returns the first groups that have parked, blocked or missed jobs, need a higher feature level, or hinder
// retention, UNIQUEBY or COMPACTBY, and the streams whose retention deletes everything or nothing.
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
			return s.warned.value > 0 && (db < last.Database || db == last.Database && s.warned.name <= string(last.Stream))
		}
		t.walk(opens, func(k *keyspace.Key) { t.in.eachWarning(k, o.Now, add) })
	}
	compact()
	return all
}

// eachWarning measures a stream and its groups, and calls fn for those that need an operator. Which
// streams can have a warning is cached until they change. So only a warning that time alone causes may
// depend on now, and the cache passes endOfTime.
func (z *summarizer) eachWarning(k *keyspace.Key, now int64, fn func(stats.GroupWarning)) {
	report := func(group string, w stats.GroupWarning) {
		if w != (stats.GroupWarning{}) {
			w.Database, w.Stream, w.Group = z.db, display.Text(topic.NameOf(k.Name())), display.Text(group)
			fn(w)
		}
	}
	s, maxBacklog := streamOf(k), z.view.State().MaxBacklog()
	if commands.HoldersOf(s, z.view.Level()) == commands.NoGroups {
		report("", stats.GroupWarning{ZeroLimits: strings.Join(commands.ZeroLimits(s.Retention()), " ")})
	}
	report("", stats.GroupWarning{
		RetentionBlockedBy: retentionBlockedBy(s),
		StalledAgeLimits:   strings.Join(stalledAgeLimits(s), " "),
		AwaitsMemory:       commands.IndexAwaitsMemory(s, maxBacklog),
	})
	report("", workflowWarning(s, maxBacklog, z.view.Level()))
	if option, group := fullBy(s); option != "" {
		report(group, stats.GroupWarning{FullBy: option})
	}
	missing := 0
	s.EachGroup(func(name string, g *groups.Group) bool {
		w := stats.GroupWarning{
			Parked:       g.Parked(),
			HeldLimit:    heldLimit(z.view, s, g),
			ReordersKey:  reorderedKey(s, g.Policy()),
			UnservedType: unservedType(g, now, unservedWarning),
			AwaitsMemory: g.Rules().AwaitsMemory(s.Stream, maxBacklog),
			HistoryBytes: ifNoteworthy(g.History().Bytes+s.Workflows().Ended(name).Bytes, maxBacklog > 0),
		}
		if recent := g.Tally().Missed.Recent; recent > 0 && missing < maxMissingGroups {
			w.Missed = recent
			missing++
		}
		if id, err, ok := groups.Circling(g); ok {
			w.Circling, w.CirclingError = id.String(), display.Text(clip.Text(err, maxShownValue))
		}
		report(name, w)
		return true
	})
	for group, waiting := range s.Workflows().Groups() {
		w := stats.GroupWarning{Blocked: waiting.Blocked}
		if s.Group([]byte(group)) == nil && (s.HasQueue() || !waiting.DeletedAt.IsZero()) {
			w.Awaiting = waiting.Jobs
		}
		report(group, w)
	}
	if x := s.Index(); x != nil && x.Unique {
		group, filters := s.FiltersBesides(x.UniqueBy)
		report(group, stats.GroupWarning{DisablesUnique: filters})
	} else if x != nil {
		group, holds := x.Holder()
		report(group, stats.GroupWarning{HoldsCompaction: holds && s.Group([]byte(group)) != nil})
		if group, filters := s.FiltersBesides(x.CompactBy); filters {
			report(group, stats.GroupWarning{FiltersChanges: display.Text(x.CompactBy)})
		}
		report("", stats.GroupWarning{TrimsKeys: firstLimit(s.Retention())})
	}
}

// minNoteworthyBytes is the memory from which a history or a stream's workflows may be the reason for its scarcity.
const minNoteworthyBytes = 1 << 20

// ifNoteworthy returns bytes if that is large and may matter, and otherwise 0.
func ifNoteworthy(bytes int64, mayMatter bool) int64 {
	if !mayMatter || bytes < minNoteworthyBytes {
		return 0
	}
	return bytes
}

func workflowWarning(s *keyspace.StreamValue, maxBacklog int, level uint32) stats.GroupWarning {
	flows := s.Workflows()
	w := stats.GroupWarning{
		ReleaseAwaitsMemory: s.ReleaseAwaitsMemory(maxBacklog, level),
		BlockedWorkflows:    flows.BlockedFlows(),
		WorkflowBytes:       ifNoteworthy(flows.WaitingBytes(), maxBacklog > 0 || flows.BlockedFlows() > 0),
	}
	for _, waiting := range flows.Groups() {
		if waiting.Blocked > 0 {
			w.BlockedWorkflows = 0
		}
	}
	return w
}

// How long the runnable jobs of a type must have had no delivery, in ms.
const (
	unservedWarning = 5 * 60_000 // for a warning of its own; a rolling deployment takes less
	unservedCause   = 30_000     // to explain why a group is late
)

const endOfTime = math.MaxInt64

// unservedType returns a type whose runnable jobs have had no delivery for some ms, or "".
func unservedType(g *groups.Group, now, ms int64) display.Text {
	if jobType, since, ok := groups.UnservedType(g); ok && now-since >= ms {
		return display.Text(jobType)
	}
	return ""
}

// reorderedKey returns GroupWarning.ReordersKey.
func reorderedKey(s *keyspace.StreamValue, p *groups.Policy) display.Text {
	if !s.Retention().Reorders(p) {
		return ""
	}
	return display.Text(s.Retention().Keys.CompactBy)
}

// firstLimit returns the name of a retention limit that is set, or "". r may be nil.
func firstLimit(r *keyspace.Retention) string {
	switch {
	case r == nil:
	case r.MaxLen >= 0:
		return "MAXLEN"
	case r.MaxBytes >= 0:
		return "MAXBYTES"
	case r.MaxAge >= 0:
		return "MAXAGE"
	}
	return ""
}

// retentionBlockedBy returns GroupWarning.RetentionBlockedBy.
func retentionBlockedBy(s *keyspace.StreamValue) string {
	r := s.Retention()
	if r == nil {
		return ""
	}
	byLength, byBytes, byAge := r.MaxLen >= 0, r.MaxBytes >= 0, r.MaxAge >= 0
	reachable := byAge || byLength && (r.Refuse == 0 || r.Refuse > r.MaxLen) || byBytes && (r.RefuseBytes == 0 || r.RefuseBytes > r.MaxBytes)
	switch {
	case r.Acked && willExceed(s, r) && s.NumGroups() == 0:
		return "ACKED"
	case byLength && !reachable:
		return "REFUSE"
	case byBytes && !reachable:
		return "REFUSEBYTES"
	}
	return ""
}

// willExceed reports whether a stream exceeds a retention limit, or will without further entries.
func willExceed(s *keyspace.StreamValue, r *keyspace.Retention) bool {
	tooLong := r.MaxLen >= 0 && s.Len() > uint64(r.MaxLen)
	tooLarge := r.MaxBytes >= 0 && s.EntryBytes() > r.MaxBytes
	return tooLong || tooLarge || (r.MaxAge >= 0 && s.Len() > 0)
}
