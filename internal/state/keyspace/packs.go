package keyspace

import (
	"cmp"
	"maps"
	"slices"

	"github.com/millrace-io/millrace/streams"
)

// StreamName identifies a stream within a state.
type StreamName struct {
	DB   int
	Name string
}

// PackedCopy returns a copy of a stream with its groups, or nil unless the stream has packs. Any goroutine may read the copy. Unlike a
// view, it imposes no copy-on-write cost on other keys. Only the goroutine that modifies the state may call it.
func (st *State) PackedCopy(of StreamName) *StreamValue {
	s := st.PackedStream(of.DB, asBytes(of.Name))
	if s == nil || s.db == nil { // an idle stream is immutable
		return s
	}
	return s.copiedTo(s.db)
}

// PackedCopyFor is like PackedCopy, but omits the groups that a command does not name in its arguments.
func (st *State) PackedCopyFor(of StreamName, args [][]byte) *StreamValue {
	s := st.PackedStream(of.DB, asBytes(of.Name))
	if s == nil || s.db == nil {
		return s
	}
	var named []int
	for _, arg := range args {
		if i, ok := s.search(arg); ok {
			named = append(named, i)
		}
	}
	slices.Sort(named)
	part := s.withEntries(s.Clone(), st.epoch)
	part.groups = nil
	for _, i := range slices.Compact(named) {
		part.groups = append(part.groups, &heldGroup{name: s.groups[i].name, group: s.groups[i].group.Clone(), epoch: part.epoch})
	}
	return part
}

// PackedStream returns a stream for reading, or nil unless it has packs.
func (st *State) PackedStream(db int, name []byte) *StreamValue {
	if k := st.DB(db).find(name); k != nil && k.packed().Packs > 0 {
		return k.stream()
	}
	return nil
}

func (k *Key) packed() streams.Packed {
	switch {
	case k.idle() != nil:
		return k.idle().Packed()
	case k.active() != nil:
		return k.active().Packed()
	}
	return streams.Packed{}
}

// NewPack is a pack that was added to a state by NotePacks or by Restore.
type NewPack struct {
	*streams.Pack
	Of StreamName // one of the streams that use it
}

// NotePacks records the packs that were created for the stream, for TakePacks.
func (s *StreamValue) NotePacks(made []*streams.Pack) {
	for _, p := range made {
		s.db.state.newPacks = append(s.db.state.newPacks, NewPack{p, StreamName{s.db.index, s.name}})
	}
}

// TakePacks returns the packs added since the previous call. The caller must set the storage location (Pack.Shelve) of packs restored
// from a snapshot before anything reads them. It may offload the other packs at any time.
func (st *State) TakePacks() []NewPack {
	packs := st.newPacks
	st.newPacks = nil
	return packs
}

// EachPack calls fn for each pack or block of each stream, until fn returns false. So a pack may be reported many times.
func (v *View) EachPack(fn func(StreamName, streams.Held) bool) {
	more := v.packs
	for i := 0; more && i < len(v.dbs); i++ {
		v.dbs[i].Each(func(k *Key) bool {
			visit := func(h streams.Held) bool {
				more = fn(StreamName{i, k.Name()}, h)
				return more
			}
			if idle := k.idle(); idle != nil {
				idle.EachPack(visit)
			} else if s := k.active(); s != nil {
				s.EachPack(visit)
			}
			return more
		})
	}
}

// EachTombstone calls fn for the tombstones that the streams have in memory.
func (v *View) EachTombstone(fn func(StreamName, streams.Tombstone)) {
	for i := range v.dbs {
		v.dbs[i].Each(func(k *Key) bool {
			if s := k.active(); s != nil {
				streams.EachTombstone(s.Stream, func(t streams.Tombstone) { fn(StreamName{i, k.Name()}, t) })
			}
			return true
		})
	}
}

// Packs returns the packs of all streams, oldest first in each Raft group. A pack may be listed again if it was restored more than once.
func (v *View) Packs() []*streams.Pack {
	var some []*streams.Pack
	all := map[*streams.Pack]bool{}
	for i := 0; v.packs && i < len(v.dbs); i++ {
		v.dbs[i].Each(func(k *Key) bool {
			some = some[:0]
			if idle := k.idle(); idle != nil {
				some = idle.AppendPacks(some)
			} else if s := k.active(); s != nil {
				some = s.AppendPacks(some)
			}
			for _, p := range some {
				all[p] = true
			}
			return true
		})
	}
	return slices.SortedFunc(maps.Keys(all), func(p, o *streams.Pack) int {
		a, b := p.Number(), o.Number()
		return cmp.Or(cmp.Compare(a.Group, b.Group), cmp.Compare(a.Index, b.Index), cmp.Compare(a.Count, b.Count))
	})
}

// HasPacks reports whether a stream of the view has a pack.
func (v *View) HasPacks() bool { return v.packs }

// Watched returns the key with a pack watcher set; see streams.Stream.Watched. The result is valid until the key is modified.
func (k *Key) Watched(w streams.Watcher, begin streams.Half) *Key {
	if k.packed().Packs == 0 {
		return k
	}
	key := *k.wide()
	if key.idle != nil {
		key.stream, key.idle = k.stream(), nil
		key.stream.Watch(w, begin)
		return &key.Key
	}
	value := *key.stream
	value.Stream, key.stream = value.Stream.Watched(w, begin), &value
	return &key.Key
}
