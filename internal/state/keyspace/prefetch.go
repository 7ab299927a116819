package keyspace

// In a large database, a lookup is dominated by cache misses: for the leaf, then for the key, then for the rest of its string. A CPU
// can overlap ten such loads if they are independent. So Prefetch performs each step for all names before the next step, and the
// commands then find their keys in the cache. Go has no prefetch instruction, so the loads are real, and their results are summed to
// keep the compiler from eliminating them.

const (
	// MaxPrefetch is the maximum number of names that Prefetch processes.
	MaxPrefetch = 16
	// minPrefetched is the number of keys below which a database fits into the CPU cache, so that prefetching is useless.
	minPrefetched = 4096
	// minPrefetchedStreams is the same for streams with entries in memory, which take more cache lines.
	minPrefetchedStreams = 128
	cacheLine            = 64
)

// Large reports whether the database is large enough to benefit from Prefetch.
func (d *DB) Large() bool {
	return d.Len() >= minPrefetched || d != nil && len(d.recent) >= minPrefetchedStreams
}

// Prefetch loads the keys with these names into the CPU cache. It does not modify the state. The result only keeps the compiler from
// eliminating the loads.
//
//go:noinline
func (d *DB) Prefetch(names [][]byte) (sum uint64) {
	var lookups [MaxPrefetch]struct {
		pos  position
		keys []treeItem
		at   int
	}
	all := lookups[:min(len(names), MaxPrefetch)]
	for i := range all {
		all[i].pos = positionOf(names[i])
	}
	for i := range all {
		w := &all[i]
		b, left := d.keys.leaf(w.pos)
		w.keys, w.at = b.keys, b.guess(w.pos, left)
	}
	for i := range all {
		if w := &all[i]; len(w.keys) > 0 {
			sum += uint64(w.keys[max(w.at-2, 0)].pos + w.keys[min(w.at+2, len(w.keys)-1)].pos)
		}
	}
	var keys [MaxPrefetch]*Key
	found := keys[:0]
	for i := range all {
		if k := near(all[i].keys, all[i].at, all[i].pos); k != nil {
			found = append(found, k)
		}
	}
	for _, k := range found {
		sum += k.epoch
	}
	for _, k := range found {
		if !k.short() {
			sum += uint64(len(k.wide().value.Bytes))
			continue
		}
		for b := k.inline(); len(b) > 0; b = b[:max(len(b)-cacheLine, 0)] {
			sum += uint64(b[len(b)-1])
		}
	}
	return sum + prefetchStreams(found)
}

// prefetchStreams loads what an append to each stream among the keys needs.
func prefetchStreams(keys []*Key) (sum uint64) {
	var values [MaxPrefetch]*StreamValue
	found := values[:0]
	for _, k := range keys {
		if s := k.active(); s != nil {
			found = append(found, s)
			if name := k.Name(); name != "" {
				sum += uint64(name[0])
			}
		}
	}
	for _, s := range found {
		sum += uint64(len(s.name)+len(s.groups)) + uint64(s.size.recent+s.maintenanceAt)
	}
	for _, s := range found {
		sum += uint64(s.RecentBytes()) + s.LastID().Seq + s.Len()
	}
	for _, s := range found {
		sum += s.PrefetchTail()
	}
	return sum
}

// PrefetchElements is like Prefetch for the members of a set or sorted set, or the fields of a hash. It ignores a key of another type.
func (d *DB) PrefetchElements(key []byte, names [][]byte) {
	switch k := d.find(key); {
	case k == nil:
	case k.kind == SetKind, k.kind == HashKind:
		k.value().Prefetch(names)
	case k.kind == SortedSetKind:
		z, _ := k.SortedSet()
		z.Prefetch(names)
	}
}

// near returns a key with the given position, searching a leaf from index i, or nil. It dereferences no key.
func near(keys []treeItem, i int, pos position) *Key {
	if len(keys) == 0 || len(keys) > maxLeaf {
		return nil
	}
	for i > 0 && keys[i].pos > pos {
		i--
	}
	for i < len(keys)-1 && keys[i].pos < pos {
		i++
	}
	if keys[i].pos != pos {
		return nil
	}
	return keys[i].key
}
