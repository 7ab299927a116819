package keyspace

// In a large database a look-up mostly waits for memory: for the leaf, then for the key, then for the rest of its
// string. A processor can wait for ten such loads at once, if none depends on another. So Prefetch takes each step for
// all names before it takes the next, and the commands then find their keys in the cache. Go has no instruction to
// prefetch: the loads are real ones, whose results are summed up so that the compiler keeps them.

const (
	// MaxPrefetch is how many names Prefetch looks at.
	MaxPrefetch = 16
	// minPrefetched is the number of keys below which a database is in the cache anyway.
	minPrefetched = 4096
	cacheLine     = 64
)

// Large reports whether Prefetch is worth its time.
func (d *DB) Large() bool { return d.Len() >= minPrefetched }

// Prefetch brings the keys with these names into the processor's cache. It is a read. Its result means nothing.
//
//go:noinline
func (d *DB) Prefetch(names [][]byte) (sum uint64) {
	var ways [MaxPrefetch]struct {
		pos  position
		keys []placed
		at   int
	}
	all := ways[:min(len(names), MaxPrefetch)]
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
	return sum
}

// near returns a key with that position, which is near index i of a leaf, or nil. It does not follow any pointer.
func near(keys []placed, i int, pos position) *Key {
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
