package commands

import (
	"errors"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/keyed"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/streams"
)

const (
	// minIndexBudget is the budget of a stream that shares its log entry with many others.
	minIndexBudget = 32
	// overdraftPerStep is how many units a normal step may add to keep up with XADD, if that exceeds the index's own limit.
	overdraftPerStep = 4096
	// groupsPerUnit is how many groups can be asked about an entry at the cost of one more entry.
	groupsPerUnit = 8
	// sweptPerStep is how many keys a step visits to free memory.
	sweptPerStep = 2048
)

var errIndexing = errors.New("TRYAGAIN the stream is still being indexed for COMPACTBY: XQ.INFO shows the progress")

// indexBudget returns the budget for the index of one among several streams.
func indexBudget(x *keyed.Index, entries *streams.Stream, length StepLength, among int) keyed.Budget {
	base := length
	if length == markedLong {
		base = LongSteps
	}
	units := max(base.within(NormalSteps, LongSteps).limit(keyed.StepBudget)/among, minIndexBudget)
	if !length.isSized() {
		return x.Budget(units, entries)
	}
	return x.CarryingBudget(units, length.limit(overdraftPerStep), entries)
}

func indexStep(s *keyspace.StreamValue, entries *streams.Stream, now int64, length StepLength, among int) *keyed.Step {
	return &keyed.Step{
		Stream: entries, Now: now, NeedCost: s.NumGroups() / groupsPerUnit,
		Budget: indexBudget(s.Index(), entries, length, among),
		Need:   func(id streams.ID) (keyed.Need, string) { return needOfEntry(s, id) },
	}
}

// needOfEntry returns whether a group has yet to acknowledge or pass an entry, and its name.
func needOfEntry(s *keyspace.StreamValue, id streams.ID) (need keyed.Need, group string) {
	s.EachGroup(func(name string, g *groups.Group) bool {
		_, pending := g.Get(id)
		switch undelivered := g.LastID().Less(id) && !g.Rules().Done(id); {
		case undelivered && !g.Rules().Examined(id):
			need, group = keyed.NeededFromHere, name
		case need == keyed.Unneeded && (pending || undelivered):
			need, group = keyed.Needed, name
		}
		return need != keyed.NeededFromHere
	})
	return need, group
}

// maintainIndex runs a step of the background work for UNIQUEBY or COMPACTBY. It returns when to run
// again, or 0 for never.
func maintainIndex(c *Call, name []byte, s *keyspace.StreamValue, t *streamMaintenance) (next int64) {
	x := s.Index()
	if x == nil {
		return 0
	}
	step := indexStep(s, s.Stream, c.Now, t.length, t.streams)
	// With pauses, the work could fall behind such producers. Without, they wait for each step.
	outpaced := step.Budget.IsOverdrawn()
	switch {
	case x.Unique:
		next = freeClosedJobs(c, s, step)
	case t.unreadable:
		next = c.Now + rulesAfterError
	case IndexAwaitsMemory(s, maxBacklogOf(c)):
		next = c.Now + scarceRetry
	case x.Building():
		next = buildIndex(c, s, step.Budget)
	case len(t.gone) > 0:
		next = c.Now // the leader has not loaded the entries that these groups held back
	default:
		before := s.Len()
		next = compact(c, name, s, step)
		outpaced = outpaced && s.Len() < before // nobody waits for entries that must stay
	}
	if x.Sweep(sweptPerStep) {
		next = c.Now
	}
	if next == c.Now && !outpaced {
		return t.afterPause(c)
	}
	return next
}

// buildIndex indexes entries up to the first lost one. It cannot skip that: an older entry of its key
// would count as the latest.
func buildIndex(c *Call, s *keyspace.StreamValue, budget keyed.Budget) (next int64) {
	build := func() error {
		s.Index().Build(s.Stream, budget, c.Level)
		return nil
	}
	if !c.packs.lost.declared() {
		_ = build() // it returns no error
	} else if untilLoss(c, build) != nil {
		return c.Now + rulesAfterError
	}
	return c.Now
}

func compact(c *Call, name []byte, s *keyspace.StreamValue, step *keyed.Step) (next int64) {
	deleted, next := s.Index().Compact(step)
	if len(deleted) > 0 {
		s.DropCompacted(deleted)
		noteTrimmed(c, name)
	}
	if c.Level >= feature.GoneTombstones && s.MaxDeletedID().Less(step.LastTombstone) {
		s.SetMaxDeletedID(step.LastTombstone) // a reader below that ID may have missed a deletion
	}
	return next
}

// prefetchIndex prefetches what maintainIndex reads. s may be nil.
func prefetchIndex(pr *Prefetcher, s *keyspace.StreamValue, length StepLength, among int) {
	if s == nil || s.Index() == nil || s.Index().Unique {
		return
	}
	pr.inStep = true
	step := indexStep(s, pr.watched(s), pr.now, length, among)
	step.Budget = step.Budget.Doubled()
	if !s.Index().Building() {
		s.Index().PrefetchCompact(step)
		return
	}
	pr.untilLoss(func() { s.Index().PrefetchBuild(step.Stream, step.Budget) })
}

// isReplaced reports whether a compacted stream has another entry than that of a dead letter as the
// latest of its key, or none. A redrive would then undo a later change. But a tombstone undoes nothing
// for a key without entries, and compaction may have deleted it.
func isReplaced(c *Call, s *keyspace.StreamValue, l deadLetter) (bool, error) {
	key, ok := compactionKey(c, s, l.fields)
	if !ok {
		return false, nil
	}
	x := s.Index()
	if x.Building() {
		return false, errIndexing
	}
	id, _ := x.Latest(key)
	if id.IsZero() {
		return !x.IsTombstone(l.fields, c.Level), nil
	}
	return id != l.id || !isOriginal(s, l, c.Level), nil
}

// isSuperseded is like isReplaced for an entry of the stream, whose index must be complete.
func isSuperseded(c *Call, s *keyspace.StreamValue, id streams.ID) bool {
	if x := s.Index(); x == nil || !x.Compacts {
		return false
	}
	cur := s.Range(id, id)
	if !cur.Next() {
		return false
	}
	replaced, _ := isReplaced(c, s, deadLetter{id: id, fields: cur.AppendFields(nil)}) // it fails only during indexing
	return replaced
}

// compactionKey returns the key of an entry, if it has one and the stream is compacted.
func compactionKey(c *Call, s *keyspace.StreamValue, fields [][]byte) (keyed.Key, bool) {
	if x := s.Index(); x != nil && x.Compacts {
		return x.KeyOf(fields, c.Level)
	}
	return keyed.Key{}, false
}
