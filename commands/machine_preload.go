package commands

import (
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/streams"
)

// OnPreload sets the function that returns what the node's next log entry will declare, or nil.
func (m *Machine) OnPreload(losses func() *Losses) { m.knownLosses = losses }

// Missing returns a function that loads the next pack that a request would have to wait for, or nil if there is none. It has the same
// concurrency rules as Read, but the function needs no lock.
func (m *Machine) Missing(r Request, now int64) (load func() error) {
	switch {
	case m.state.StreamSums().Packs == 0:
	case r.Command == nil && string(r.Args[0]) == "tend":
		return m.missingForMaintenance(r.Args[1:], now)
	case r.Command == nil && string(r.Args[0]) == internalCron:
		return m.missingForMaintenance(r.Args[2:], now)
	case r.Command != nil && r.Command.Prefetch != nil:
		return m.firstMissing(r.DBIndex, now, func(pr *Prefetcher) { r.Command.Prefetch(pr, r.Args) })
	}
	return nil
}

func (m *Machine) firstMissing(db int, now int64, prefetch func(*Prefetcher)) (load func() error) {
	pr := &Prefetcher{streams: m.state.PackedStream, db: db, now: now, values: m.table.valuesAt(m.level)}
	if m.knownLosses != nil {
		pr.lost = m.knownLosses().from(m.level)
	}
	defer func() { load = pr.missing }()
	defer recoverWouldBlock(new(bool))
	defer streams.Catch(new(error))
	prefetch(pr)
	return nil
}

// missingForMaintenance is Missing for the arguments of "tend". If a load fails, it marks that stream in the arguments: applying a step over
// unreadable entries would stop the node.
func (m *Machine) missingForMaintenance(args [][]byte, now int64) func() error {
	for i := 0; i+1 < len(args); i += 2 {
		step, ok := parseStreamStep(args[i])
		if !ok || step.unreadable {
			continue
		}
		load := m.firstMissing(step.db, now, func(pr *Prefetcher) { m.prefetchMaintenance(pr, step, args[i+1], len(args)/2) })
		if load != nil {
			return func() error {
				if load() != nil {
					step.unreadable = true
					args[i] = step.encode()
				}
				return nil
			}
		}
	}
	return nil
}

// needsLoad reports whether the maintenance of one of so many streams would wait for a pack.
func (m *Machine) needsLoad(db int, name string, length StepLength, streams int, now int64) bool {
	if m.state.StreamSums().Packs == 0 {
		return false
	}
	step := m.nextStep(db, name, length)
	return m.firstMissing(db, now, func(pr *Prefetcher) { m.prefetchMaintenance(pr, step, []byte(name), streams) }) != nil
}

// prefetchMaintenance prefetches what "tend" reads of one of so many streams.
func (m *Machine) prefetchMaintenance(pr *Prefetcher, step streamStep, name []byte, streams int) {
	s := pr.stream(name)
	if s == nil {
		return
	}
	prefetchSweep(pr, s, sweepBudget(s, step.length, streams))
	prefetchRules(pr, s, rulesBudget(s, m.level, step.length, streams))
	prefetchIndex(pr, s, step.length, streams)
	if s.Retention() != nil {
		for _, t := range retentionTrims(s.Retention(), pr.now) {
			prefetchRetention(pr, s, t, step, m.level)
		}
	}
}

// prefetchRetention prefetches what a retentionPass reads for one limit.
func prefetchRetention(pr *Prefetcher, s *keyspace.StreamValue, t streams.Trim, step streamStep, level uint32) {
	holders, acked := HoldersOf(s, level), s.Retention().Acked
	head := holders.bound(s, t)
	if !acked && s.Packed().Blocks > 0 {
		pr.watched(s).LoadForTrim(head)
	}

	sweeps := holders != NoGroups && s.NumGroups() > 0 && streams.Exceeds(s.Stream, t) && !retainsInOrder(s, level)
	if !sweeps || level < feature.WholePackSweeps || pr.lost != nil {
		return
	}
	if acked {
		ackedSweep(s, t, level).prefetch(pr, s, step.resume.from, step.length)
		return
	}

	from := topic.Higher(step.resume.from, head.KeepFrom)
	newSweep(s, t, holders, heldAside).prefetch(pr, s, from, step.length)
	if trimsAsFull(s, level) {
		newSweep(s, t, AllGroups, heldCounted).prefetch(pr, s, from, step.length)
	}
}

// prefetchRules prefetches what maintainRules reads. s may be nil.
func prefetchRules(pr *Prefetcher, s *keyspace.StreamValue, budget int) {
	if s == nil || !s.HasRules() {
		return
	}
	for _, group := range s.RuleIndex().All {
		prefetchStep(pr, s, s.Group([]byte(group)), groupBudget(s, budget), 0, nil)
	}
}
