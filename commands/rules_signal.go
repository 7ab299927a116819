package commands

import (
	"slices"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/blocking"
	"github.com/millrace-io/millrace/internal/state/keyspace"
)

// A new entry does not wake the blocked readers of all groups. Those of a group with delivery rules are addressed separately, and only if
// the entry passes the group's filter.

// readersOf selects the blocked readers that a group with delivery rules can serve.
func readersOf(name string, g *groups.Group) blocking.Scope {
	return blocking.AddressedTo(blocking.Address{Group: name, Exclusive: g.Policy().Exclusive, Consumer: g.Name(g.Rules().Owner())})
}

// signalScope is like Call.Signal for some of the waiters.
func signalScope(c *Call, key string, scope blocking.Scope) {
	if c.effects == nil {
		return
	}
	const recent = 2 // a pipeline repeats the same few signals
	signal, ready := blocking.Signal{Key: blocking.Key{DB: c.DBIndex, Name: key}, Scope: scope}, c.effects.Ready
	if !slices.Contains(ready[max(len(ready)-recent, 0):], signal) {
		c.effects.Ready = append(ready, signal)
	}
}

// signalGroup wakes the blocked readers of one group with delivery rules.
func signalGroup(c *Call, key, name string, g *groups.Group) {
	signalScope(c, key, blocking.Unaddressed()) // readers of several streams may have no address
	signalScope(c, key, readersOf(name, g))
}

// signalEntry wakes the blocked readers for a new entry of a stream that has delivery rules.
func signalEntry(c *Call, k *keyspace.Key, s *keyspace.StreamValue, fields [][]byte) {
	signalScope(c, k.Name(), blocking.Unaddressed())
	s.RuleIndex().Filters.EachMatch(fields, func(name string) {
		signalScope(c, k.Name(), readersOf(name, s.Group([]byte(name))))
	})
}

// appendRuleWakes appends a copy of wake for each group with delivery rules that can probably deliver a new entry at once.
func appendRuleWakes(to []blocking.Wake, wake blocking.Wake, s *keyspace.StreamValue, fields [][]byte, now int64) []blocking.Wake {
	s.RuleIndex().Filters.EachMatch(fields, func(name string) {
		if g := s.Group([]byte(name)); g.Rules().Allowance(now) > 0 {
			wake.Scope = readersOf(name, g)
			to = append(to, wake)
		}
	})
	return to
}
