package keyspace

// Scan calls fn with about count keys from the cursor on. It returns the cursor of the next
// call, 0 at the end. A cursor is a position in the order of keys, so every number is valid
// and no state is kept between calls. A key that exists from the first call to the last is
// seen, whatever else changes. Keys that share a cursor all come in one call, however many
// they are. When fn returns false, the call ends after the keys of that cursor. fn must not
// change the database.
func (d *DB) Scan(cursor uint64, count int, form Cursors, fn func(*Key) bool) (next uint64) {
	from := form.position(cursor)
	if d.Len() == 0 || from > maxPosition {
		return 0
	}
	last, seen, full := uint64(0), 0, false
	d.keys.ascend(from, func(p placed) bool {
		at := form.of(p.pos)
		if full && at != last {
			next = at
			return false
		}
		last = at
		seen++
		if !fn(p.key) || seen >= count {
			full = true
		}
		return true
	})
	return next
}
