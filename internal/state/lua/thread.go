package lua

// frame is the activation record of a Lua function.
type frame struct {
	fn     *closure
	base   int // stack index of its first register
	pc     int
	to     int  // stack index for its results
	wanted int  // number of results wanted, or -1 for all
	extra  int  // number of varargs, which are stored below the registers
	outer  bool // called from a Go function
	tail   bool // entered by a tail call
}

// thread is a call stack: the script's main thread, or a coroutine.
type thread struct {
	header
	id     uint32
	run    *Run
	stack  []Value
	used   int // high-water mark of the stack: all later slots are nil, and at least 256 (window) of them exist
	frames []frame
	top    int  // end of a variable-length list of values
	free   int  // first stack slot that a Go function may use
	native bool // a Go function is running, rather than the last frame
	nested int  // depth of calls from Go into Lua
	calls  []*Call

	coroutine
}

func (r *Run) newThread() *thread {
	return &thread{header: header{Thread}, id: r.newID(), run: r, stack: make([]Value, initialStack)}
}

// reset clears a thread and keeps its memory.
func (t *thread) reset() {
	clear(t.stack[:t.used])
	clear(t.frames[:cap(t.frames)])
	for _, c := range t.calls {
		out := c.out[:cap(c.out)]
		clear(out)
		if len(out) > window {
			out = nil
		}
		*c = Call{out: out[:0]}
	}
	*t = thread{header: t.header, id: t.id, run: t.run, stack: t.stack, frames: t.frames[:0], calls: t.calls}
}

// grow ensures that the stack has a full register window (256 slots) beyond the given index.
func (t *thread) grow(to int) {
	if to <= t.used {
		return
	}
	t.used = to
	to += window
	if to > len(t.stack) {
		t.run.memory.allocated += int64(2*to-len(t.stack)) * valueBytes
		t.stack = append(make([]Value, 0, 2*to), t.stack...)[:2*to]
	}
}

// call calls a function from Go. The results are valid until the next call.
func (t *thread) call(fn Value, args ...Value) ([]Value, error) {
	t.nested++
	if t.nested > maxNested {
		t.nested--
		return nil, t.errorf("C stack overflow")
	}
	at, native := t.free, t.native
	defer func() { t.free, t.native = at, native; t.nested-- }()
	t.grow(at + 1 + len(args))
	t.stack[at] = fn
	copy(t.stack[at+1:], args)
	depth := len(t.frames)
	entered, err := t.begin(at, len(args), -1, false)
	if err == nil && entered {
		t.frames[depth].outer, t.native = true, false
		err = t.execute(depth)
	}
	if err != nil {
		t.frames = t.frames[:depth]
		return nil, err
	}
	return t.stack[at:t.top], nil
}

// begin calls the function at stack index at, which is followed by its arguments. A Go function runs to completion; for a Lua
// function, begin only pushes the frame.
func (t *thread) begin(at, args, wanted int, tail bool) (entered bool, err error) {
	fn := t.stack[at]
	if fn.Kind() != Function {
		handler := t.metamethod(fn, "__call")
		if handler.Kind() != Function {
			return false, t.typeError("call", fn, 0)
		}
		t.grow(at + args + 2)
		copy(t.stack[at+1:at+args+2], t.stack[at:at+args+1])
		t.stack[at], fn = handler, handler
		args++
	}
	f := fn.function()
	if f.proto == nil {
		return false, t.callGo(f, at, args, wanted)
	}
	return true, t.enter(f, at, args, wanted, tail)
}

// enter pushes the frame of a Lua function.
func (t *thread) enter(f *closure, at, args, wanted int, tail bool) error {
	p := f.proto
	if len(t.frames) >= maxCalls {
		return t.errorf("stack overflow")
	}
	t.run.steps -= int64(p.steps)
	if t.run.steps < 0 {
		if err := t.run.moreSteps(); err != nil {
			return err
		}
	}
	base := at + 1
	if p.vararg {
		base += args
	}
	if base+p.registers > t.used {
		t.grow(base + p.registers)
	}
	if p.vararg {
		copy(t.stack[base:base+p.params], t.stack[at+1:at+1+min(args, p.params)])
	}
	for i := args; i < p.params; i++ {
		t.stack[base+i] = Value{}
	}
	t.frames = append(t.frames, frame{fn: f, base: base, to: at, wanted: wanted, extra: max(args-p.params, 0), tail: tail})
	return nil
}

// callGo runs a Go function, and stores its results at stack index at.
func (t *thread) callGo(f *closure, at, args, wanted int) error {
	depth := t.nested
	for len(t.calls) <= depth {
		t.calls = append(t.calls, new(Call))
	}
	c := t.calls[depth]
	c.Run, c.thread, c.fn, c.Args, c.out = t.run, t, f, t.stack[at+1:at+1+args], c.out[:0]
	free, native, building := t.free, t.native, t.run.memory.building
	c.direct, c.building = !native && len(t.frames) > 0, 0
	t.free, t.native = at+1+args, true
	t.run.steps -= stepsOfCall
	err := f.native.run(c)
	t.free, t.native, t.run.memory.building = free, native, building
	if err != nil {
		t.to, t.wanted = at, wanted // where a coroutine continues after a yield
		return err
	}
	t.deliver(at, c.out, wanted)
	clear(c.out) // otherwise it would keep unreachable strings alive
	return nil
}

// deliver stores results at stack index at, adjusted to the wanted number.
func (t *thread) deliver(at int, results []Value, wanted int) {
	if wanted < 0 {
		t.run.steps -= int64(len(results) / 4)
		t.grow(at + len(results))
		copy(t.stack[at:], results)
		t.top = at + len(results)
		return
	}
	n := copy(t.stack[at:at+wanted], results)
	clear(t.stack[at+n : at+wanted])
}

// Call is the context of a call of a Go function.
type Call struct {
	*Run
	Args     []Value
	thread   *thread
	fn       *closure
	out      []Value
	direct   bool // called directly from a Lua function
	building int  // bytes already charged for the string under construction
}

// Return sets the results.
func (c *Call) Return(values ...Value) error {
	c.out = append(c.out[:0], values...)
	return nil
}

// Call calls a function. The results are valid until the next call.
func (c *Call) Call(fn Value, args ...Value) ([]Value, error) { return c.thread.call(fn, args...) }
