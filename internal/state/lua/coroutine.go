package lua

import "errors"

// coroutine is the additional state of a thread that a script has created. It is not a goroutine: a yield returns from execute and
// leaves all frames in place.
type coroutine struct {
	body    Value   // the function to run; nil once started
	resumer *thread // the thread that resumed this one; nil if it is not running
	dead    bool
	to      int // stack index for the values passed to resume
	wanted  int
	yielded []Value // the values passed to yield
}

// errYield ends execute when a coroutine yields.
var errYield = errors.New("a coroutine yields")

// status returns the coroutine's status as seen from the running thread.
func (t *thread) status(current *thread) string {
	switch {
	case t == current:
		return "running"
	case t.resumer != nil || t == t.run.main:
		return "normal"
	case t.dead:
		return "dead"
	}
	return "suspended"
}

// resume resumes a coroutine, and returns the values that it yields or returns. A script error terminates the coroutine.
func (r *Run) resume(t *thread, args []Value) ([]Value, error) {
	from := r.current
	if s := t.status(from); s != "suspended" {
		return nil, &Error{Value: Text("cannot resume " + map[bool]string{true: "dead", false: "non-suspended"}[s == "dead"] + " coroutine")}
	}
	depth := 0
	for other := from; other != nil; other = other.resumer {
		depth++
	}
	if depth >= maxNested {
		return nil, &Error{Value: Text("C stack overflow")}
	}
	t.resumer, r.current = from, t
	defer func() { t.resumer, r.current = nil, from }()
	err := t.startOrContinue(args)
	if errors.Is(err, errYield) {
		return t.yielded, nil
	}
	t.dead = true
	if err != nil {
		return nil, err
	}
	return t.stack[:t.top], nil
}

// startOrContinue starts a coroutine, or continues it with args as the results of its yield.
func (t *thread) startOrContinue(args []Value) error {
	if t.body.IsNil() {
		t.deliver(t.to, args, t.wanted)
		if len(t.frames) == 0 {
			return nil // the yielding function was a Go function
		}
		return t.execute(0)
	}
	t.grow(1 + len(args))
	t.stack[0], t.body = t.body, Value{}
	copy(t.stack[1:], args)
	entered, err := t.begin(0, len(args), -1, false)
	if err != nil || !entered {
		return err
	}
	return t.execute(0)
}

// stepsOfCoroutine is the number of execution steps charged for creating a coroutine's stack.
const stepsOfCoroutine = 500

func coroutineCreate(c *Call) error {
	fn := c.arg(0)
	if fn.Kind() != Function || fn.function().proto == nil {
		return c.wrongArg(1, "Lua function expected")
	}
	t := c.newThread()
	t.body = fn
	return errors.Join(c.Return(Value{p: ptr(t)}), c.spend(stepsOfCoroutine), c.allocate(len(t.stack)*valueBytes))
}

func coroutineResume(c *Call) error {
	if c.arg(0).Kind() != Thread {
		return c.wrongArg(1, "coroutine expected")
	}
	results, err := c.resume(c.arg(0).thread(), c.Args[1:])
	return c.protectedResult(results, err)
}

func coroutineWrap(c *Call) error {
	if err := coroutineCreate(c); err != nil {
		return err
	}
	t := c.out[0].thread()
	return c.Return(c.newGoClosure(c.out, func(c *Call) error {
		results, err := c.resume(t, c.Args)
		var failed *Error
		if errors.As(err, &failed) {
			if s, ok := textOf(failed.Value); ok {
				return c.raise(Text(c.where(1) + s))
			}
		}
		if err != nil {
			return err
		}
		return c.Return(results...)
	}))
}

func coroutineYield(c *Call) error {
	t := c.thread
	if t.nested > 0 || t == c.main {
		return t.errorf("attempt to yield across metamethod/C-call boundary")
	}
	t.yielded = append(t.yielded[:0], c.Args...)
	return errYield
}

func coroutineStatus(c *Call) error {
	if c.arg(0).Kind() != Thread {
		return c.wrongArg(1, "coroutine expected")
	}
	return c.Return(Text(c.arg(0).thread().status(c.current)))
}

func coroutineRunning(c *Call) error {
	if c.thread == c.main {
		return c.Return(Value{})
	}
	return c.Return(Value{p: ptr(c.thread)})
}
