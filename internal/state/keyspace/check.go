package keyspace

import (
	"fmt"
	"maps"
	"slices"

	"github.com/millrace-io/millrace/internal/state/trees"
)

// Check verifies the invariants for all keys and returns the first violation. It is meant for tests, including those of packages that
// modify a state. Only the goroutine that modifies the state may call it.
func (st *State) Check() error {
	st.flushChanges()
	sum, next := int64(0), int64(0)
	if err := checkSums(st); err != nil {
		return err
	}
	for i, d := range st.dbs {
		if err := d.check(i, st); err != nil {
			return fmt.Errorf("database %d: %w", i, err)
		}
		sum += d.memory
		if d.deadlines != nil {
			if item, _ := trees.Of(d.deadlines).Min(); next == 0 || item.deadline < next {
				next = item.deadline
			}
		}
		if (d.deadlines != nil) != slices.Contains(st.expiring, d) {
			return fmt.Errorf("invariant 5: database %d on the list: %v", i, d.deadlines == nil)
		}
	}
	if sum != st.memory || next != st.next {
		return fmt.Errorf("invariants 5, 7: memory %d of %d, next deadline %d of %d", st.memory, sum, st.next, next)
	}
	return nil
}

func checkSums(st *State) error {
	var all StreamSums
	for i, d := range st.dbs {
		var sums StreamSums
		large, recent, grouped := nameSet{}, nameSet{}, nameSet{}
		d.Each(func(k *Key) bool {
			var size streamSize
			if s := k.stream(); s != nil {
				size = s.measure()
			}
			sums.Add(size.sums(), 1)
			if size.large() {
				large.set(k.Name(), true)
			}
			if size.recent > 0 {
				recent.set(k.Name(), true)
			}
			if size.grouped {
				grouped.set(k.Name(), true)
			}
			return true
		})
		all.Add(sums, 1)
		if sums != d.sums || !maps.Equal(large, d.large) || !maps.Equal(recent, d.recent) {
			return fmt.Errorf("invariant 10: database %d: %+v of %+v, %d large and %d recent streams of %d and %d",
				i, d.sums, sums, len(d.large), len(d.recent), len(large), len(recent))
		}
		if !maps.Equal(grouped, d.grouped) {
			return fmt.Errorf("invariant 10: database %d: %d streams with groups of %d", i, len(d.grouped), len(grouped))
		}
	}
	if all != st.sums {
		return fmt.Errorf("invariant 10: %+v of %+v", st.sums, all)
	}
	return nil
}

func (d *DB) check(i int, st *State) error {
	if d.index != i || d.state != st || d.last != nil && d.keys.find(asBytes(d.last.Name())) != d.last {
		return fmt.Errorf("invariant 2: index %d, or the key that was looked up last", d.index)
	}
	var before treeItem
	var err error
	memory, keys, expires, hashes, queued := int64(0), 0, 0, 0, 0
	d.keys.ascend(0, func(p treeItem) bool {
		k := p.key
		if p != k.item() || keys > 0 && !before.less(p) {
			err = fmt.Errorf("invariant 1: key %q", k.Name())
			return false
		}
		before = p
		keys++
		if k.stream() != nil && k.stream().maintenanceAt != 0 {
			queued++
		}
		err = k.checkIn(d)
		if k.deadline != 0 {
			expires++
			memory += deadlineOverhead
		}
		if k.firstField() != 0 {
			hashes++
		}
		memory += keyMemory(k) + k.valueMemory() + checkedMemory(k.active())
		return err == nil
	})
	if err == nil && keys != d.Len() {
		err = fmt.Errorf("invariant 1: %d keys of %d", keys, d.Len())
	}
	if err == nil && (memory != d.memory || expires != d.expires || hashes != d.ExpiringHashes()) {
		err = fmt.Errorf("invariant 7: %d bytes of %d, %d deadlines of %d, %d of hashes of %d", d.memory, memory, d.expires, expires, d.ExpiringHashes(), hashes)
	}
	if err == nil && (d.maintenance != nil) != (queued > 0) || d.maintenance != nil && trees.Of(d.maintenance).Len() != queued {
		err = fmt.Errorf("invariant 9: %d planned looks", queued)
	}
	return err
}

func (k *Key) checkIn(d *DB) error {
	if d.keys.find(asBytes(k.Name())) != k || k.epoch > d.state.epoch {
		return fmt.Errorf("invariant 2: key %q", k.Name())
	}
	if k.deadline != 0 {
		if item, ok := trees.Of(d.deadlines).Get(k.due()); !ok || item.key != k {
			return fmt.Errorf("invariant 2: deadline of key %q", k.Name())
		}
	}
	if first := k.firstField(); first != 0 {
		if item, ok := trees.Of(d.deadlines).Get(k.fieldsDue(first)); !ok || item.key != k {
			return fmt.Errorf("invariant 2: deadline of fields of key %q", k.Name())
		}
	}
	if s := k.stream(); s != nil && s.maintenanceAt != 0 {
		if _, ok := trees.Of(d.maintenance).Get(maintenanceItem{s.maintenanceAt, k.Name()}); !ok {
			return fmt.Errorf("invariant 9: look at key %q", k.Name())
		}
	}
	if k.stream() != nil {
		if err := k.stream().checkIndex(); err != nil {
			return fmt.Errorf("index of key %q: %w", k.Name(), err)
		}
		if err := k.stream().workflows.Check(); err != nil {
			return err
		}
		if err := k.stream().checkQueues(); err != nil {
			return fmt.Errorf("key %q: %w", k.Name(), err)
		}
		for _, g := range k.stream().groups {
			if err := g.group.Check(); err != nil {
				return fmt.Errorf("group %q of key %q: %w", g.name, k.Name(), err)
			}
		}
	}
	if (k.kind == StreamKind) != (k.stream() != nil) {
		return fmt.Errorf("key %q of kind %v", k.Name(), k.kind)
	}
	return nil
}

func checkedMemory(s *StreamValue) (sum int64) {
	if s == nil {
		return 0
	}
	for _, g := range s.groups {
		sum += g.memory()
	}
	return sum + s.memory()
}
