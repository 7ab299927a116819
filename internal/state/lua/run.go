package lua

import "fmt"

const (
	// maxCalls limits the depth of Lua calls, and maxNested the depth of calls from Go back into Lua.
	maxCalls  = 20_000
	maxNested = 200
	// stepsOfCall is the number of steps charged for each call of a Go function, in addition to the steps for the function's own work.
	stepsOfCall = 8
	// stepsOfError is the number of steps charged for formatting an error and unwinding to the function that catches it.
	stepsOfError = 64
	// window is the number of registers that an instruction can address. The stack always has this many slots above the base of each
	// function.
	window = 256
	// initialStack is the initial number of slots in a thread's stack.
	initialStack = 2 * window
)

// Run is one execution of a script. It is not safe for concurrent use. After End, its memory is cleared and reused by a later run.
type Run struct {
	// Host is arbitrary data for the host program and its functions.
	Host any

	globals          *table
	library          *Library
	steps            int64 // remaining steps; if Limits.Watch is set, only those until its next call
	reserve          int64 // remaining steps that are not yet counted in the field steps
	watch            func() error
	limit            int64
	memory           memory
	ids              uint32
	prng             prng
	legacy           bool
	strictRawget     bool
	ipairsIndexFirst bool
	json             jsonSettings
	texts            *textPool
	main             *thread
	current          *thread // the running thread; the others wait for it
}

// Limits bound a run.
type Limits struct {
	Steps  int64
	Memory int64
	Seed   uint64 // seed of math.random
	// Legacy preserves the incorrect behaviour of releases up to 0.2.0, for replaying scripts from their logs.
	Legacy bool
	// StrictRawget makes rawget without a key an error, as in Lua. Releases up to 0.4.0 returned nil.
	StrictRawget bool
	// IpairsIndexFirst makes the iterator of ipairs check its index before its table, as in Lua. Releases up to 0.7.0 did the reverse.
	IpairsIndexFirst bool
	// Watch, if not nil, is called periodically while the script runs. An error from it aborts the run, and the script cannot catch
	// it.
	Watch func() error
}

// stepsWatched is the number of steps between calls of Watch.
const stepsWatched = 1_000_000

// NewRun starts a run with the globals of a library.
func NewRun(l *Library, limits Limits) *Run {
	r, ended := l.runPool.Get().(*Run)
	if !ended {
		r = &Run{library: l, globals: new(table), texts: new(textPool)}
		r.globals.copyFrom(l.globals, r)
		r.main = r.newThread()
	}
	r.current = r.main
	r.steps, r.limit, r.watch = limits.Steps, limits.Steps, limits.Watch
	if r.watch != nil {
		r.steps = min(limits.Steps, stepsWatched)
		r.reserve = limits.Steps - r.steps
	}
	r.memory.limit, r.json = limits.Memory, jsonDefaults
	r.prng.seed(limits.Seed)
	r.legacy, r.strictRawget, r.ipairsIndexFirst = limits.Legacy, limits.StrictRawget, limits.IpairsIndexFirst
	r.globals.set(globalsName, r.globals.value())
	return r
}

// End ends the run. The run and its values must not be used afterwards.
func (r *Run) End() {
	l := r.library
	if len(r.main.stack) > initialStack || r.globals.size() != l.globals.size() {
		return // do not reuse it: the grown parts would count towards the next run's memory
	}
	r.main.reset()
	r.texts.reset()
	r.globals.copyFrom(l.globals, r)
	*r = Run{library: l, globals: r.globals, texts: r.texts, main: r.main, ids: r.main.id}
	l.runPool.Put(r)
}

// SetGlobal sets a global variable, even if the globals are read-only for scripts.
func (r *Run) SetGlobal(name, v Value) { r.globals.set(name, v) }

// Steps returns the number of steps that the run has used.
func (r *Run) Steps() int64 { return r.limit - r.steps - r.reserve }

// Do runs a chunk and returns its values, which are valid until the next call.
func (r *Run) Do(c *Chunk) (results []Value, err error) {
	return r.Call((&closure{header: header{Function}, proto: c.main, id: r.newID()}).value())
}

// Call calls a function that the script has created, and returns its results, which are valid until the next call. It converts a panic
// in the interpreter into an error, because a script must not crash the process.
func (r *Run) Call(fn Value, args ...Value) (results []Value, err error) {
	defer func() {
		if p := recover(); p != nil {
			if own, ok := p.(hostPanic); ok {
				panic(own.cause)
			}
			results, err = nil, &LimitError{Message: fmt.Sprintf("internal error: %v", p)}
		}
	}()
	return r.main.call(fn, args...)
}

// hostPanic carries a panic of a host function through the interpreter.
type hostPanic struct{ cause any }

// Host wraps a host function so that its panics propagate to the host, instead of being converted into errors by Do.
func Host(f func(*Call) error) func(*Call) error {
	return func(c *Call) error {
		defer func() {
			if p := recover(); p != nil {
				panic(hostPanic{p})
			}
		}()
		return f(c)
	}
}

func (r *Run) newID() uint32 {
	r.ids++
	return r.ids
}

// spend charges n steps against the run's step limit. It returns an error if the run must stop.
func (r *Run) spend(n int) error {
	r.steps -= int64(n)
	if r.steps < 0 {
		return r.moreSteps()
	}
	return nil
}

// moreSteps refills r.steps from the remaining budget and calls Watch. It returns an error if the budget is exhausted or Watch fails.
func (r *Run) moreSteps() error {
	for r.steps < 0 && r.reserve > 0 {
		more := min(r.reserve, stepsWatched)
		r.steps, r.reserve = r.steps+more, r.reserve-more
	}
	if r.steps < 0 {
		return &LimitError{Message: "the script has taken as many steps as it may", Steps: true}
	}
	return r.watch()
}
