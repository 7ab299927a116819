package keyed

import (
	"math"

	"github.com/millrace-io/millrace/streams"
)

// What work costs. These numbers decide where a step ends, so they are part of the replicated behavior.
const (
	// StepBudget is about a quarter of a millisecond of work. The unit is one small entry.
	StepBudget = 256

	costBlock    = 16  // a cold block whose IDs are loaded
	bytesPerUnit = 256 // of an entry that is hashed or loaded
	// maxOverdraft limits the work that a step adds to keep up with the producers.
	maxOverdraft = 1 << 15
)

// Budget bounds a step.
type Budget struct {
	units     int
	owed      int64 // entries that the step must still visit, even beyond its units
	overdraft int   // the most units that it may add for them
	carries   bool  // what a pass still owes after the step, the next step owes too
}

// Budget returns a budget of so many units. If the previous step has left work, it also covers twice
// the entries that were added since, so that the work ends at any rate of XADD.
func (x *Index) Budget(units int, s *streams.Stream) Budget {
	return Budget{units: units, owed: x.owed(s, maxOverdraft), overdraft: maxOverdraft}
}

// CarryingBudget is like Budget, but a pass makes up for the steps that could not cover the added
// entries. overdraft can raise the limit on the units that a step adds.
func (x *Index) CarryingBudget(units, overdraft int, s *streams.Stream) Budget {
	return Budget{units: units, owed: x.owed(s, math.MaxInt32), overdraft: max(overdraft, maxOverdraft), carries: true}
}

// owed returns how many entries a step must visit for those that were added, of which at most limit count.
func (x *Index) owed(s *streams.Stream, limit uint64) int64 {
	if running := x.scan.running || x.pass.running; !running || s.EntriesAdded() <= x.added {
		return 0
	}
	return 2 * int64(min(s.EntriesAdded()-x.added, limit))
}

// IsOverdrawn reports whether producers have added more entries than the units of a new budget cover.
func (b Budget) IsOverdrawn() bool { return b.owed > int64(b.units) }

// unpaid returns how many of the added entries count again for the next step.
func (b Budget) unpaid() uint64 {
	if !b.carries {
		return 0
	}
	return uint64(max(b.owed, 0) / 2)
}

// Doubled returns the budget for a prefetch, which must not end before its step does.
func (b Budget) Doubled() Budget {
	b.units, b.owed = 2*b.units, 2*b.owed
	return b
}

func (b *Budget) left() bool { return b.units > 0 || b.owed > 0 && b.units > -b.overdraft }

// spend charges for one entry.
func (b *Budget) spend(units int) {
	b.units -= units
	b.owed--
}
