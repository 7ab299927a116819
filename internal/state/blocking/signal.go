package blocking

// Address names the XREADGROUP waiters that compete for the same entries of a key. They have a queue for
// each Wait.Types, so that the first waiter of a queue can take whatever the others could.
type Address struct {
	Group string
	// In a group with EXCLUSIVE, each consumer has a queue of its own.
	Exclusive bool
	Consumer  string
}

// Scope selects among the waiters of a key. The zero value selects all but those with a JobWait.
type Scope struct {
	reach   reach
	to      Address
	jobType string // if not empty, it omits the waiters that do not accept this type
	jobs    *Jobs
}

type reach uint8

const (
	everyone reach = iota
	unaddressed
	addressed
)

// Unaddressed selects all waiters except those with Wait.Addressed.
func Unaddressed() Scope { return Scope{reach: unaddressed} }

// AddressedTo selects the waiters with Wait.Addressed at one address.
func AddressedTo(a Address) Scope { return Scope{reach: addressed, to: a} }

// ForType omits the waiters that cannot receive a job of a type. An empty type stands for none.
func (s Scope) ForType(jobType string) Scope {
	s.jobType = jobType
	return s
}

// IsAddressed reports whether the scope is limited to one address.
func (s Scope) IsAddressed() bool { return s.reach == addressed }

// Signal asks waiters of a key to check it again.
type Signal struct {
	Key
	Scope
}

// Signals returns a signal for each key.
func Signals(keys []Key, scope Scope) []Signal {
	all := make([]Signal, len(keys))
	for i, k := range keys {
		all[i] = Signal{k, scope}
	}
	return all
}

// Neighbors returns a scope that includes the waiters with the same address.
func (w *Wait) Neighbors() Scope {
	if w.Addressed {
		return AddressedTo(w.Address())
	}
	return Unaddressed()
}

// Address returns the name of the waiter's queues.
func (w *Wait) Address() Address {
	if w.Exclusive {
		return Address{w.Group, true, w.Member}
	}
	return Address{Group: w.Group}
}
