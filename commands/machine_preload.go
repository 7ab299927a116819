package commands

import (
	"strconv"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/streams"
)

// Missing returns a function that loads the next pack that a request would have to wait for, or nil if there is none. It has the same
// concurrency rules as Read, but the function needs no lock.
func (m *Machine) Missing(r Request, now int64) (load func() error) {
	switch {
	case m.state.StreamSums().Packs == 0:
	case r.Command == nil && string(r.Args[0]) == "tend":
		return m.missingForRules(r.Args[1:], now)
	case r.Command != nil && r.Command.Prefetch != nil:
		return m.firstMissing(r.DBIndex, now, func(pr *Prefetcher) { r.Command.Prefetch(pr, r.Args) })
	}
	return nil
}

func (m *Machine) firstMissing(db int, now int64, prefetch func(*Prefetcher)) (load func() error) {
	pr := &Prefetcher{live: m.state.DB(db), now: now}
	defer func() { load = pr.missing }()
	defer recoverWouldBlock(new(bool))
	defer streams.Catch(new(error))
	prefetch(pr)
	return nil
}

// missingForRules is Missing for the arguments of "tend". If a load fails, it marks that stream in the arguments: applying a step over
// unreadable entries would stop the node.
func (m *Machine) missingForRules(args [][]byte, now int64) func() error {
	for i := 0; i+1 < len(args); i += 2 {
		db, err := strconv.Atoi(string(args[i]))
		if err != nil {
			continue
		}
		load := m.firstMissing(db, now, func(pr *Prefetcher) {
			if s := pr.stream(args[i+1]); s != nil && s.HasRules() {
				for _, name := range s.RuleIndex().All {
					step := groups.Step{Stream: pr.watched(s), Now: now, Budget: maintenanceBudget(s, len(args)/2)}
					step.Prefetch(s.Group([]byte(name)).Rules(), 0)
				}
			}
		})
		if load != nil {
			return func() error {
				if load() != nil {
					args[i] = append([]byte(unreadableMark), args[i]...)
				}
				return nil
			}
		}
	}
	return nil
}
