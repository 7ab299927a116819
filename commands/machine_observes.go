package commands

import (
	"slices"

	"github.com/millrace-io/millrace/internal/state/blocking"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/streams"
)

// maxUnserved is the most entries that one connection adds to a stream before its waiters are served.
const maxUnserved = 1024

// Observes reports whether it matters which runs first: a command, or the clients that are blocked
// for data that was just added. It has the same concurrency rules as Read.
func (m *Machine) Observes(r Request, data []blocking.Wake) bool {
	cmd := r.Command
	if cmd.SpansPartitions() || cmd.Scripts { // a script may use keys that it does not declare
		return true
	}
	var few [4]Key
	for _, k := range cmd.appendKeys(few[:0], r.Args, false) {
		name := r.Args[k.Index]
		affects := func(w blocking.Wake) bool {
			return w.Key.DB == r.DBIndex && topic.NameOf(w.Key.Name) == string(topic.NameOf(name)) &&
				(w.Kind != blocking.Streams || !m.ignoresNewEntries(r, name))
		}
		if slices.ContainsFunc(data, affects) {
			return true
		}
	}
	return false
}

// Affects appends the keys whose blocked clients a command may serve or fail, whether or not Wakes
// predicts that. all is set if these may be any keys. It has the same concurrency rules as Read.
func (m *Machine) Affects(r Request, to []blocking.Wake) (_ []blocking.Wake, all bool) {
	switch cmd := r.Command; {
	case cmd.Class != Log || cmd.Has(Delivers):
		return to, false
	case cmd.Scripts:
		return to, true
	case cmd.SpansPartitions(), cmd.Entries.Transfer == WholeValue && cmd.Entries.Destination(r.DBIndex, r.Args).DB != r.DBIndex:
		return to, cmd.Flags&Write != 0
	}
	var few [4]Key
	for _, k := range r.Command.appendKeys(few[:0], r.Args, false) {
		if name := r.Args[k.Index]; !m.ignoresNewEntries(r, name) {
			to = append(to, blocking.Wake{Key: blocking.Key{DB: r.DBIndex, Name: string(topic.NameOf(name))}, Kind: m.kindOf(r.DBIndex, name)})
		}
	}
	return to, false
}

func (m *Machine) kindOf(db int, name []byte) blocking.Kind {
	if key, _ := m.state.DB(db).Get(name, m.time); key != nil {
		return kindToWait(key.Kind())
	}
	return blocking.AnyKind
}

func (m *Machine) ignoresNewEntries(r Request, name []byte) bool {
	key, _ := m.state.DB(r.DBIndex).Get(name, m.time)
	return r.Command.KeepsEntries(r.Args, streamOf(key))
}

// keepsNewEntries reports whether the entries that are about to be added to a stream survive a trim,
// and the stream's retention. s may be nil.
func keepsNewEntries(s *keyspace.StreamValue, trim streams.Trim) bool {
	switch {
	case trim.Kind == streams.TrimMaxLen && trim.MaxLen < maxUnserved:
		return false
	case s == nil:
		return trim.Kind != streams.TrimMinID
	case trim.Kind == streams.TrimMinID && s.LastID().Less(trim.MinID):
		return false
	}
	r := s.Retention()
	return r == nil || r.Acked || (r.MaxLen < 0 || r.MaxLen >= maxUnserved) && r.MaxBytes < 0
}
