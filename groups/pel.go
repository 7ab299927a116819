package groups

import "github.com/millrace-io/millrace/streams"

// pel is the pending entries list with its indexes (invariant 1).
type pel struct {
	byID    table
	byOwner table
	byTime  table // by delivery time; excludes the entries in held
	held    table // entries whose redelivery is delayed, by due time
	unowned table // JobState, ID: the entries without an owner. It is the zero value until there is one
	parked  int   // the parked entries, which are in held
}

// Column indexes of the tables byID, byOwner and byTime. The table held has the same columns as byTime.
const (
	idMs, idSeq, idOwner, idTime, idCount, idOrder = 0, 1, 2, 3, 4, 5
	ownerID, ownerMs, ownerSeq                     = 0, 1, 2
	timeMs, timeSeq                                = 2, 3
)

func newPEL() pel {
	return pel{
		byID:    newTable(schema{cols: 6, keys: 2}),
		byOwner: newTable(schema{cols: 3, keys: 3}),
		byTime:  newTable(schema{cols: 4, keys: 2}),
		held:    newTable(schema{cols: 4, keys: 2}),
	}
}

// clone returns a PEL that shares all blocks with p. It also writes to p.
func (p *pel) clone() pel {
	c := pel{byID: p.byID.clone(), byOwner: p.byOwner.clone(), byTime: p.byTime.clone(), held: p.held.clone(), parked: p.parked}
	if p.unowned.tree != nil {
		c.unowned = p.unowned.clone()
	}
	return c
}

// ordered maps a signed number to an unsigned number, preserving the order.
func ordered(t int64) uint64 { return uint64(t) ^ 1<<63 }

func unordered(v uint64) int64 { return int64(v ^ 1<<63) }

func idKey(id streams.ID) key { return key{id.Ms, id.Seq} }

// id returns the ID that begins at a column.
func (r *row) id(column int) streams.ID { return streams.ID{Ms: r[column], Seq: r[column+1]} }

// pendingRow builds the byID row of an entry. The time column holds the delivery time or, for an unowned entry, the due time.
func pendingRow(p Pending, order uint64) row {
	return row{p.ID.Ms, p.ID.Seq, uint64(p.Owner), ordered(p.Time + p.Due), ordered(p.Count), order}
}

func (r *row) pending() Pending {
	p := Pending{
		ID:    streams.ID{Ms: r[idMs], Seq: r[idSeq]},
		Owner: ConsumerID(r[idOwner]),
		Time:  unordered(r[idTime]),
		Count: unordered(r[idCount]),
	}
	if p.Owner == NoOwner {
		p.Time, p.Due = 0, p.Time
	}
	return p
}

// ownerRow and timeRow derive an entry's rows in the two other tables from its row in byID.
func (r *row) ownerRow() row { return row{r.ownerColumn(), r[idMs], r[idSeq]} }

func (r *row) timeRow() row { return row{r.zoneOrTime(), r[idOrder], r[idMs], r[idSeq]} }

func (r *row) ownerKey() key { return key{r.ownerColumn(), r[idMs], r[idSeq]} }

func (r *row) timeKey() key { return key{r.zoneOrTime(), r[idOrder]} }

func (r *row) ownerColumn() uint64 {
	if r[idTime] == ordered(parkedDue) && ConsumerID(r[idOwner]) == NoOwner {
		return parkedOwner
	}
	return r[idOwner]
}

// zoneOrTime returns the first sort column of the entry in the time index: its time, or 0 if it is in the NACK zone (released for
// immediate redelivery). Released entries therefore sort before all entries that are assigned to a consumer.
func (r *row) zoneOrTime() uint64 {
	if ConsumerID(r[idOwner]) == NoOwner && !r.isHeld() {
		return 0
	}
	return max(r[idTime], 1)
}

func (r *row) isHeld() bool { return ConsumerID(r[idOwner]) == NoOwner && r[idTime] != ordered(0) }

// timeTable returns the table that indexes r by time: held or byTime.
func (p *pel) timeTable(r *row) *table {
	if r.isHeld() {
		return &p.held
	}
	return &p.byTime
}

// put inserts or replaces a row of byID and updates the other tables.
func (p *pel) put(r *row) (old row, replaced bool) {
	old, replaced = p.byID.insert(r)
	if replaced {
		k := old.timeKey()
		p.timeTable(&old).delete(&k)
		p.removeUnowned(&old)
	}
	p.addUnowned(r)
	timeRow := r.timeRow()
	p.timeTable(r).insert(&timeRow)
	if replaced && old.ownerColumn() == r.ownerColumn() {
		return old, true
	}
	if replaced {
		p.removeOwnerRow(&old)
	}
	ownerRow := r.ownerRow()
	p.byOwner.insert(&ownerRow)
	if ownerRow[ownerID] == parkedOwner {
		p.parked++
	}
	return old, replaced
}

func (r *row) unownedKey() key { return key{uint64(r.pending().unownedState()), r[idMs], r[idSeq]} }

func (p *pel) addUnowned(r *row) {
	if ConsumerID(r[idOwner]) != NoOwner {
		return
	}
	if p.unowned.tree == nil {
		p.unowned = newTable(schema{cols: 3, keys: 3})
	}
	k := r.unownedKey()
	p.unowned.insert(&row{k[0], k[1], k[2]})
}

func (p *pel) removeUnowned(r *row) {
	if ConsumerID(r[idOwner]) == NoOwner {
		p.unowned.delete(new(r.unownedKey()))
	}
}

func (p *pel) removeOwnerRow(of *row) {
	k := of.ownerKey()
	p.byOwner.delete(&k)
	if k[ownerID] == parkedOwner {
		p.parked--
	}
}

// remove deletes the entry from all tables.
func (p *pel) remove(id streams.ID) (old row, ok bool) {
	k := idKey(id)
	old, ok = p.byID.delete(&k)
	if !ok {
		return old, false
	}
	k = old.timeKey()
	p.timeTable(&old).delete(&k)
	p.removeOwnerRow(&old)
	p.removeUnowned(&old)
	return old, true
}

// dropOwner removes all pending entries of a consumer and returns their number.
func (p *pel) dropOwner(owner ConsumerID) (dropped int) {
	p.emptyOwner(owner, func(id streams.ID) {
		p.remove(id)
		dropped++
	})
	return dropped
}

// emptyOwner calls take for the entries of a consumer, in ID order. take must remove each from the consumer.
func (p *pel) emptyOwner(owner ConsumerID, take func(streams.ID)) {
	var batch []streams.ID
	for {
		batch = batch[:0]
		p.byOwner.ascend(key{uint64(owner)}, func(r *row) bool {
			if ConsumerID(r[ownerID]) != owner {
				return false
			}
			batch = append(batch, r.id(ownerMs))
			return len(batch) < maxRows
		})
		if len(batch) == 0 {
			return
		}
		for _, id := range batch {
			take(id)
		}
	}
}

// resolver returns a function that looks up the pending entry with an ID and passes it to fn, for iterating over the other tables. It
// caches the last block of byID, because the next entry is usually in the same block.
func (p *pel) resolver(fn func(Pending) bool) func(ms, seq uint64) bool {
	var b *block
	return func(ms, seq uint64) bool {
		k := key{ms, seq}
		i, ok := 0, false
		if b != nil {
			i, ok = b.search(&k, p.byID.keys)
		}
		if !ok {
			at, found := p.byID.locate(&k)
			if !found {
				return true
			}
			b = at.block
			i, ok = b.search(&k, p.byID.keys)
			if !ok {
				return true
			}
		}
		r := b.row(i)
		return fn(r.pending())
	}
}
