package lua

// This file has the parts of execute that are rare, or long enough to be separate functions.

// frame reloads a frame and its registers after a call, which may have reallocated both.
func (t *thread) frame(at int) (*frame, *[window]Value) {
	f := &t.frames[at]
	return f, (*[window]Value)(t.stack[f.base:])
}

// tailCall calls a Lua function, reusing the current frame. It calls any other function normally, and the next instruction returns the
// results.
func (t *thread) tailCall(f *frame, i instruction) (entered bool, err error) {
	callee, args := f.base+int(i.a), int(i.b)-1
	if args < 0 {
		args = t.top - callee - 1
	}
	if fn := t.stack[callee]; fn.Kind() != Function || fn.function().proto == nil {
		return t.begin(callee, args, -1, false)
	}
	old := *f
	copy(t.stack[old.to:], t.stack[callee:callee+1+args])
	t.frames = t.frames[:len(t.frames)-1]
	entered, err = t.begin(old.to, args, old.wanted, true)
	if entered {
		t.frames[len(t.frames)-1].outer = old.outer
	}
	return entered, err
}

// prepareLoop converts the start, the limit and the step of a loop to numbers.
func (t *thread) prepareLoop(regs *[window]Value, a uint8) error {
	for i, what := range []string{"initial value", "limit", "step"} {
		v := &regs[int(a)+i]
		n, ok := numberOf(*v)
		if !ok {
			return t.errorf("'for' %s must be a number", what)
		}
		*v = Num(n)
	}
	regs[a] = Num(regs[a].float() - regs[a+2].float())
	return nil
}

// setList sets elements of a new table.
func (t *thread) setList(f *frame, i instruction) error {
	at, n := f.base+int(i.a), int(i.b)
	if n == 0 {
		n = t.top - at - 1
	}
	return t.run.allocate(t.stack[at].table().setFrom(int(i.c)+1, t.stack[at+1:at+1+n]))
}

// newClosure creates a closure and captures its upvalues.
func (t *thread) newClosure(f *frame, p *proto) (Value, error) {
	made := &closure{header: header{Function}, proto: p, id: t.run.newID()}
	if len(p.upvalues) > 0 {
		made.cells = make([]*cell, len(p.upvalues))
	}
	for i, u := range p.upvalues {
		if u.cell {
			made.cells[i] = t.stack[f.base+int(u.index)].cell()
		} else {
			made.cells[i] = f.fn.cells[u.index]
		}
	}
	return made.value(), t.run.allocate(closureBytes + 8*len(made.cells))
}

// argTable creates the table arg, through which vararg functions received their arguments before Lua 5.1.
func (t *thread) argTable(f *frame) (Value, error) {
	made := t.run.newTable(f.extra, 1)
	t.run.steps -= int64(f.extra / 4)
	made.array = append(made.array, t.stack[f.base-f.extra:f.base]...)
	made.set(Text("n"), Int(f.extra))
	return made.value(), t.run.allocate(made.size())
}

// maxInline is the maximum capacity of an array that is allocated together with its table.
const maxInline = 2

// newTable creates a table with capacity for the given numbers of array elements and other keys.
func (r *Run) newTable(elements, others int) *table {
	var t *table
	switch {
	case elements == 0:
		t = new(table)
	case elements <= maxInline:
		both := new(struct {
			table
			elements [maxInline]Value
		})
		t = &both.table
		t.array = both.elements[:0:elements]
	default:
		t = &table{array: make([]Value, 0, elements)}
	}
	t.header, t.run, t.id = header{Table}, r, r.newID()
	if others > 0 {
		t.nodes = make([]node, 0, min(others, maxSearched))
	}
	return t
}

// copyFrom makes t a copy of other that belongs to the run r. It reuses the memory of t.
func (t *table) copyFrom(other *table, r *Run) {
	array, nodes, index := t.array, t.nodes, t.index
	*t = *other
	t.run = r
	t.array = append(array[:0], other.array...)
	if cap(nodes) == 0 {
		nodes = make([]node, 0, cap(other.nodes))
	}
	clear(nodes[min(len(other.nodes), len(nodes)):])
	t.nodes = append(nodes[:0], other.nodes...)
	t.index = append(index[:0], other.index...)
}
