package routing

import (
	"cmp"
	"fmt"
	"iter"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/hashslot"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/replication"
)

// CrossSlotWindow is the minimum time for which the router remembers that a command has used several slots together.
const CrossSlotWindow = 10 * time.Minute

// CrossSlotUse tracks which slots are used together by commands that must run in a single partition. A split between such slots would
// make those commands fail with CROSSSLOT. It records nothing before the first Turn.
type CrossSlotUse struct {
	Modes
	now, before atomic.Pointer[window]
}

// window holds the cross-slot use recorded in one period.
type window struct {
	began      time.Time
	declared   spans    // from the declared keys of commands
	undeclared spans    // from scripts that use undeclared keys
	whole      sync.Map // its keys are the Spans of commands that need all slots
}

// spans[low] holds, for each database, the widest span whose lowest slot is low. The lists are immutable, and begin with the widest.
type spans [keyspace.Slots]atomic.Pointer[[]Span]

// maxSpansPerSlot bounds the memory of spans.
const maxSpansPerSlot = 4

// Turn rotates the recording window once the current one is CrossSlotWindow old. A single goroutine calls it periodically.
func (c *CrossSlotUse) Turn(now time.Time) {
	if present := c.now.Load(); present == nil || now.Sub(present.began) >= CrossSlotWindow {
		c.before.Store(present)
		c.now.Store(&window{began: now})
	}
}

func (c *CrossSlotUse) note(q *replication.Request) {
	if c == nil || !c.CountsScripts() {
		return
	}
	if db, low, high := slotSpan(c.sharding(), q); low < high && !isPinned(q) { // its sender divides a pinned request again
		c.widen(&c.now.Load().declared[low], db, high, func() Span { return SpanOf(c.sharding(), q) })
	}
	for _, one := range q.Exec {
		switch cmd, _ := one.Op.(*commands.Command); {
		case cmd.CoversDatabase:
			c.NoteAllSlots("a transaction with "+cmd.Title(), one.DB)
		case len(cmd.Keys) == 0 && cmd.Spread != nil:
			c.NoteAllSlots("a transaction with "+cmd.Title(), commands.AllDatabases)
		}
	}
}

// NoteAllSlots implements commands.ScriptSlots.
func (c *CrossSlotUse) NoteAllSlots(what string, db int) {
	if s := (Span{Command: what, DB: db, High: keyspace.Slots - 1}); c.applies(&s) {
		c.now.Load().whole.LoadOrStore(s, nil)
	}
}

// CountsScripts implements commands.ScriptSlots.
func (c *CrossSlotUse) CountsScripts() bool { return c.now.Load() != nil }

// NoteScript implements commands.ScriptSlots.
func (c *CrossSlotUse) NoteScript(name string, db int, low, high uint16) {
	c.widen(&c.now.Load().undeclared[low], db, high, func() Span {
		return Span{Command: fmt.Sprintf("the script %.64s with undeclared keys", name), DB: db, Low: low, High: high}
	})
}

// widen records a span that reaches the slot high, unless the list covers it.
func (c *CrossSlotUse) widen(recorded *atomic.Pointer[[]Span], db int, high uint16, span func() Span) {
	for {
		was := recorded.Load()
		next := make([]Span, 0, maxSpansPerSlot+1)
		for _, s := range listAt(was) {
			switch {
			case !c.applies(&s):
			case s.High >= high && (s.DB == db || len(next) == maxSpansPerSlot-1):
				return
			case s.DB != db:
				next = append(next, s)
			}
		}
		next = append(next, span())
		slices.SortFunc(next, func(a, b Span) int { return cmp.Compare(b.High, a.High) })
		list := make([]Span, min(len(next), maxSpansPerSlot))
		copy(list, next)
		if recorded.CompareAndSwap(was, &list) {
			return
		}
	}
}

func listAt(p *[]Span) []Span {
	if p == nil {
		return nil
	}
	return *p
}

// applies returns false for a span whose database has become unsharded.
func (c *CrossSlotUse) applies(s *Span) bool {
	return s.DB == commands.AllDatabases || !c.sharding().Of(s.DB).Unsharded
}

// recorded iterates over the spans of both windows, by their lowest slot.
func (c *CrossSlotUse) recorded(withDeclared bool) iter.Seq[*Span] {
	var all []*spans
	var whole []Span
	for _, period := range []*window{c.now.Load(), c.before.Load()} {
		if period != nil {
			all = append(all, &period.undeclared)
		}
		if period != nil && withDeclared {
			all = append(all, &period.declared)
			for s := range period.whole.Range {
				whole = append(whole, s.(Span))
			}
		}
	}
	return func(yield func(*Span) bool) {
		for _, s := range whole {
			if c.applies(&s) && !yield(&s) {
				return
			}
		}
		for slot := range keyspace.Slots {
			for _, some := range all {
				for _, s := range listAt(some[slot].Load()) {
					if c.applies(&s) && !yield(&s) {
						return
					}
				}
			}
		}
	}
}

// Runs returns the slot ranges that must stay together, in ascending order. wait is the observation time still needed for a reliable
// result.
func (c *CrossSlotUse) Runs() (runs []hashslot.Range, wait time.Duration) {
	now, before := c.now.Load(), c.before.Load()
	switch {
	case now == nil:
		return nil, CrossSlotWindow
	case before == nil:
		return nil, max(CrossSlotWindow-time.Since(now.began), time.Second)
	}
	return runsOf(c.recorded(true)), 0
}

// ScriptRuns returns the slot ranges that scripts have used without declaring all keys. The router cannot make such a script wait, so
// a migration must move each range in one batch.
func (c *CrossSlotUse) ScriptRuns() []hashslot.Range { return runsOf(c.recorded(false)) }

func runsOf(all iter.Seq[*Span]) (runs []hashslot.Range) {
	for s := range all {
		if last := len(runs) - 1; last >= 0 && s.Low < runs[last].End {
			runs[last].End = max(runs[last].End, s.High+1)
		} else {
			runs = append(runs, hashslot.Range{First: s.Low, End: s.High + 1})
		}
	}
	return runs
}

// BrokenBy returns the recent requests that would fail if a partition with the given slots were split at a slot. It maps each
// combination of database and command to one example.
func (c *CrossSlotUse) BrokenBy(partition hashslot.Range, slot uint16) map[string]string {
	examples := map[string]string{}
	for s := range c.recorded(true) {
		if partition.Has(s.Low) && partition.Has(s.High) && s.Low < slot && slot <= s.High {
			examples[fmt.Sprint(s.DB, " ", s.Command)] = s.String()
		}
	}
	return examples
}
