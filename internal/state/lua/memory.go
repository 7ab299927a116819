package lua

import "unsafe"

const (
	// measureInterval is the number of bytes that a script may allocate before its reachable memory is measured again.
	measureInterval = 64 << 20

	cellBytes    = 32
	closureBytes = 96
	tableBytes   = 112
	textBytes    = 48
	codeBytes    = 32 // memory of a function, per byte of its source
)

// memory tracks the allocations of a run and its memory limit.
type memory struct {
	allocated int64 // bytes allocated since the reachable memory was last measured
	building  int64 // bytes of strings that Go functions are currently building
	limit     int64
}

// size returns the approximate memory used by a table.
func (t *table) size() int {
	return tableBytes + cap(t.array)*valueBytes + cap(t.nodes)*nodeBytes + 4*len(t.index)
}

// allocate accounts for n bytes that the script allocates, and periodically checks the memory limit.
func (r *Run) allocate(n int) error {
	r.memory.allocated += int64(n)
	if r.memory.allocated < measureInterval {
		return nil
	}
	return r.measure(n)
}

// allocateText charges the script the steps and memory for a string of n bytes. Call it before creating the string.
func (r *Run) allocateText(n int) error {
	if err := r.spend(n / 16); err != nil {
		return err
	}
	return r.allocate(n + textBytes)
}

// allocateGrown charges the script the steps and memory for a string under construction that has grown to n bytes.
func (c *Call) allocateGrown(n int) error {
	const each = 64 << 10
	grown := n - c.building
	if grown < each {
		return nil
	}
	c.building = n
	c.memory.building += int64(grown)
	if err := c.spend(grown / 16); err != nil {
		return err
	}
	return c.allocate(grown)
}

// measure computes the memory reachable by the script, and returns ErrMemory if n more bytes would exceed the limit. It does not use
// Go's memory statistics, which differ between replicas.
func (r *Run) measure(n int) error {
	w := walk{seen: map[unsafe.Pointer]bool{}}
	w.add(r.globals.value())
	for t := r.current; t != nil; t = t.resumer {
		w.add(Value{p: unsafe.Pointer(t)})
	}
	for len(w.left) > 0 {
		last := w.left[len(w.left)-1]
		w.left = w.left[:len(w.left)-1]
		w.inside(last)
	}
	if err := r.spend(w.visited + 8*len(w.seen)); err != nil {
		return err
	}
	if r.memory.limit > 0 && w.bytes+r.memory.building+int64(n) > r.memory.limit {
		return ErrMemory
	}
	r.memory.allocated = 0
	return nil
}

// walk traverses all reachable values.
type walk struct {
	seen    map[unsafe.Pointer]bool
	left    []Value
	bytes   int64
	visited int // number of references visited
}

func (w *walk) add(v Value) {
	w.visited++
	switch v.Kind() {
	case Nil, Boolean, Number, Userdata:
		return
	}
	if !w.seen[v.p] {
		w.seen[v.p] = true
		w.left = append(w.left, v)
	}
}

func (w *walk) inside(v Value) {
	switch v.Kind() {
	case String:
		w.bytes += textBytes + int64(len(v.str().s))
	case Table:
		own := v.table()
		w.bytes += int64(own.size())
		if own.meta != nil {
			w.add(own.meta.value())
		}
		for _, element := range own.array {
			w.add(element)
		}
		for i := range own.nodes {
			w.add(own.nodes[i].key)
			w.add(own.nodes[i].value)
		}
	case Function:
		own := v.function()
		w.bytes += closureBytes + 8*int64(len(own.cells))
		for _, c := range own.cells {
			w.add(Value{p: unsafe.Pointer(c)})
		}
		if own.native != nil {
			for _, one := range own.native.holds {
				w.add(one)
			}
		}
		w.code(own.proto)
	case cellKind:
		w.bytes += cellBytes
		w.add(v.cell().v)
	case Thread:
		own := v.thread()
		w.bytes += int64(len(own.stack)) * valueBytes
		for _, one := range own.stack[:own.usedEnd()] {
			w.add(one)
		}
		clear(own.stack[own.usedEnd():]) // otherwise a suspended coroutine would retain stale values
		for _, one := range own.yielded {
			w.add(one)
		}
	}
}

// code counts the compiled code of a function, because scripts can load more code.
func (w *walk) code(p *proto) {
	if p != nil && !w.seen[unsafe.Pointer(p)] {
		w.seen[unsafe.Pointer(p)] = true
		w.bytes += int64(p.size)
	}
}

// usedEnd returns the end of the used part of the stack.
func (t *thread) usedEnd() int {
	to := max(t.free, t.top)
	if n := len(t.frames); n > 0 {
		f := &t.frames[n-1]
		to = max(to, f.base+f.fn.proto.registers)
	}
	return min(to, len(t.stack))
}
