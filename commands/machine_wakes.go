package commands

import (
	"math"

	"github.com/millrace-io/millrace/internal/state/blocking"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/state/topic"
)

// Wake describes the elements that a command may add to keys. A command that is blocked on those keys is retried right after it, in
// the same log entry.
type Wake struct {
	Keys [][]byte // key names, which alias the command's arguments
	// Kind is the type of the value that receives the elements, or None if it is unknown or may be any type.
	Kind     keyspace.Kind
	Elements int      // number of elements added to each key
	Fields   [][]byte // of a new stream entry
	// Certain is set if the elements are guaranteed to be added, whatever the key currently holds, so that as many blocked clients
	// will find one. Otherwise, later commands do not wake clients further back in the wait queue until the outcome is known.
	Certain bool
}

// Wakes appends the elements that a command may add to keys once it is applied.
func (m *Machine) Wakes(r Request, to []blocking.Wake) []blocking.Wake {
	if r.Command == nil {
		return to
	}
	to = appendUnpredicted(to, r)
	if r.Command.Wakes == nil {
		return to
	}
	w := r.Command.Wakes(r.Args)
	for _, name := range w.Keys {
		var k *keyspace.Key
		if db := m.state.DB(r.DBIndex); db != nil {
			k, _ = db.Get(name, m.time)
		}
		wake := blocking.Wake{
			Key:  blocking.Key{DB: r.DBIndex, Name: string(name)},
			Kind: kindToWait(w.Kind), Elements: w.Elements, Certain: w.Certain && keepsElements(k, w.Kind), Script: r.Command.Scripts,
		}
		s, from := streamOf(k), len(to)
		if s != nil && s.HasRules() && w.Fields != nil {
			to = appendRuleWakes(to, wake, s, w.Fields, m.time)
		} else {
			to = append(to, wake)
		}
		if s.Shard() != nil {
			to = appendTopicWakes(to, from)
		}
	}
	return to
}

// appendUnpredicted appends the keys whose waiters a command may serve or fail in ways that Command.Wakes does not predict.
func appendUnpredicted(to []blocking.Wake, r Request) []blocking.Wake {
	cmd := r.Command
	if cmd.Scripts && cmd.Wakes != nil || cmd.SpansPartitions() && cmd.Flags&Write != 0 {
		return append(to, blocking.Wake{Key: blocking.AnyKey, Script: cmd.Scripts})
	}
	if !cmd.Has(Rearranges) || cmd.KeepsEntries(r.Args) {
		return to
	}
	var few [4]Key
	for _, k := range cmd.appendKeys(few[:0], r.Args, false) {
		to = append(to, blocking.Wake{Key: blocking.Key{DB: r.DBIndex, Name: string(topic.NameOf(r.Args[k.Index]))}})
	}
	if cmd.Entries.Transfer == WholeValue {
		name := cmd.Entries.Destination(r.DBIndex, r.Args)
		to = append(to, blocking.Wake{Key: blocking.Key{DB: name.DB, Name: name.Name}})
	}
	return to
}

// keepsElements reports whether elements of the given type that are added to a key are guaranteed to be visible to the next command.
func keepsElements(k *keyspace.Key, kind keyspace.Kind) bool {
	return k == nil || k.Kind() == kind && (kind != keyspace.StreamKind || keepsEntry(k))
}

// Has returns the number of elements that can be popped from a key.
func (m *Machine) Has(key blocking.Key) blocking.Wake {
	if isElsewhere(m, key.DB, []byte(key.Name)) {
		return blocking.Wake{Key: key, Kind: blocking.AnyKind, Elements: math.MaxInt} // nothing can arrive, so all waiters must run and fail
	}
	k, _ := m.state.DB(key.DB).Get([]byte(key.Name), m.time)
	if k == nil {
		return blocking.Wake{}
	}
	w := blocking.Wake{Key: key, Kind: kindToWait(k.Kind())}
	switch k.Kind() {
	case keyspace.ListKind:
		l, _ := k.List()
		w.Elements = l.Len()
	case keyspace.SortedSetKind:
		s, _ := k.SortedSet()
		w.Elements = s.Len()
	}
	return w
}

// kindToWait converts a keyspace.Kind to a blocking.Kind.
func kindToWait(k keyspace.Kind) blocking.Kind {
	switch k {
	case keyspace.StreamKind:
		return blocking.Streams
	case keyspace.None:
		return blocking.AnyKind
	}
	return blocking.Kind(k)
}
