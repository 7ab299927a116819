package keyed

import "github.com/millrace-io/millrace/streams"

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
	units int
	owed  int64 // entries that the step must still visit, even beyond its units
}

// Budget returns a budget of so many units. If the previous step has left work, it also covers twice
// the entries that were added since, so that the work ends at any rate of XADD.
func (x *Index) Budget(units int, s *streams.Stream) Budget {
	b := Budget{units: units}
	if (x.scan.running || x.pass.running) && s.EntriesAdded() > x.added {
		b.owed = 2 * int64(min(s.EntriesAdded()-x.added, maxOverdraft))
	}
	return b
}

// Doubled returns the budget for a prefetch, which must not end before its step does.
func (b Budget) Doubled() Budget { return Budget{2 * b.units, 2 * b.owed} }

func (b *Budget) left() bool { return b.units > 0 || b.owed > 0 && b.units > -maxOverdraft }

// spend charges for one entry.
func (b *Budget) spend(units int) {
	b.units -= units
	b.owed--
}
