package commands

import (
	"github.com/millrace-io/millrace/internal/state/blocking"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/streams"
)

// Usage describes a command in u, whose buffer it reuses. It has the same concurrency rules as Read.
func (m *Machine) Usage(r Request, u *blocking.Usage) {
	cmd, keys := r.Command, u.Keys[:0]
	if cmd == nil || cmd.SpansPartitions() {
		writes := cmd == nil || cmd.Class == Log && cmd.Flags&Write != 0
		*u = blocking.Usage{Keys: keys, AllKeys: true, Changes: writes}
		return
	}
	var few [4]Key
	for _, k := range cmd.appendKeys(few[:0], r.Args, false) {
		use := blocking.Use{DB: r.DBIndex, Name: topic.NameOf(r.Args[k.Index])}
		if keeps := cmd.Entries.Keeps; keeps != nil {
			key, _ := m.state.DB(r.DBIndex).Get(r.Args[k.Index], m.time)
			use.Keeps = keeps(r.Args, streamOf(key))
		}
		keys = append(keys, use)
	}
	if cmd.Entries.Transfer == WholeValue {
		to := cmd.Entries.Destination(r.DBIndex, r.Args)
		keys = append(keys, blocking.Use{DB: to.DB, Name: []byte(to.Name)})
	}
	pops := cmd.Categories&(CatList|CatSortedSet|CatGeo) != 0
	pushes := pops && cmd.Wakes != nil && len(cmd.Keys) == 1
	discards := cmd.Scripts || cmd.Has(Rearranges) || cmd.Entries.Keeps != nil || pops && !pushes
	*u = blocking.Usage{
		Keys: keys, Script: cmd.Scripts, Changes: cmd.Class == Log && !cmd.Has(Delivers),
		Feeds: cmd.Wakes != nil || cmd.Has(Rearranges), Adds: pushes && cmd.Wakes(r.Args).Certain,
		Takes: cmd.Class == Log && cmd.MayBlock == nil && discards,
	}
}

// keptByTrim returns how many of a stream's newest entries survive a trim, and the stream's
// retention. s may be nil. entryBytes estimates the size of an entry.
func keptByTrim(s *keyspace.StreamValue, trim streams.Trim, entryBytes int) int {
	kept := int64(blocking.All)
	switch {
	case trim.Kind == streams.TrimMaxLen:
		kept = int64(min(trim.MaxLen, blocking.All))
	case trim.Kind == streams.TrimMinID && (s == nil || s.LastID().Less(trim.MinID)):
		return 0
	}
	if s == nil || s.Retention() == nil || s.Retention().Acked {
		return int(kept)
	}
	if limit := s.Retention().MaxLen; limit >= 0 {
		kept = min(kept, limit)
	}
	if limit := s.Retention().MaxBytes; limit >= 0 {
		kept = min(kept, limit/int64(entryBytes), blocking.MaxUnserved-1) // other entries may be larger
	}
	return int(kept)
}

// sizeOf returns the total length of arguments.
func sizeOf(args [][]byte) (n int) {
	for _, arg := range args {
		n += len(arg)
	}
	return n
}
