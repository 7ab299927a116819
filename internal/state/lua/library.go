package lua

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"sync"
	"unsafe"
)

// Library holds the globals that every run starts with. It must not be modified once a run uses it, and any number of runs can share
// it.
type Library struct {
	globals          *table
	runPool          sync.Pool // finished *Run values, for reuse
	strings          *table    // the metatable of strings
	next, ipairsNext Value     // the iterators of pairs and ipairs
}

// Functions maps Lua names to Go functions.
type Functions map[string]func(*Call) error

// NewLibrary returns Lua's standard library, without the functions that access anything outside of the script.
func NewLibrary() *Library {
	l := &Library{globals: new(table)}
	l.globals.header = header{Table}
	l.globals.id = idOf("_G")
	l.add(l.globals, baseFunctions)
	l.next, l.ipairsNext = l.globals.get(Text("next")), l.function("ipairs", ipairsNext)
	l.SetGlobal("_VERSION", Text("Lua 5.1"))
	l.Add("string", stringFunctions)
	l.Add("table", tableFunctions)
	l.Add("math", mathFunctions)
	l.Add("math", exactFunctions)
	l.Set("math", "pi", Num(math.Pi))
	l.Set("math", "huge", Num(math.Inf(1)))
	l.Add("coroutine", coroutineFunctions)
	l.strings = l.newTable("strings")
	l.strings.set(eventOf("__index").value(), l.globals.get(Text("string")))
	return l
}

// idOf returns the ID that tostring shows for a library function or table. It is derived from the name, so that it stays the same when
// a later version adds functions.
func idOf(name string) uint32 { return newText(name).sum() }

func (l *Library) newTable(name string) *table { return &table{header: header{Table}, id: idOf(name)} }

// Add adds functions to the named global table, creating it if necessary.
func (l *Library) Add(name string, functions Functions) {
	t := l.globals.get(Text(name))
	if t.IsNil() {
		t = l.newTable(name).value()
		l.SetGlobal(name, t)
	}
	l.add(t.table(), functions)
}

func (l *Library) add(t *table, functions Functions) {
	for _, name := range sortedKeys(functions) {
		t.set(Constant(name), l.function(name, functions[name]))
	}
}

// NewFunction wraps a Go function as a Lua value.
func (l *Library) NewFunction(name string, run func(*Call) error) Value { return l.function(name, run) }

func (l *Library) function(name string, run func(*Call) error) Value {
	return (&closure{header: header{Function}, id: idOf(name), native: &goFunction{run: run}}).value()
}

// Set sets a field of the named global table.
func (l *Library) Set(table, name string, v Value) {
	l.globals.get(Text(table)).table().set(Constant(name), v)
}

// SetGlobal sets a global variable.
func (l *Library) SetGlobal(name string, v Value) { l.globals.set(Constant(name), v) }

// globalsName is the global variable that holds the table of all globals.
var globalsName = Constant("_G")

// Constant returns a string that runs can share, because its hash is precomputed.
func Constant(s string) Value {
	t := newText(s)
	t.sum()
	return t.value()
}

// Protect makes the globals and all library tables read-only. missing is called when a script reads an undefined global.
func (l *Library) Protect(missing func(*Call) error) {
	for i := range l.globals.nodes {
		if v := l.globals.nodes[i].value; v.Kind() == Table {
			v.table().readonly = true
		}
	}
	l.strings.readonly = true
	l.globals.readonly = true
	l.globals.meta = l.newTable("globals")
	l.globals.meta.set(eventOf("__index").value(), l.function("__index", missing))
	l.globals.meta.readonly = true
}

// Only removes all globals except the named library tables, and makes those read-only. missing is called when a script reads an
// undefined global, or an undefined field of these tables.
func (l *Library) Only(missing func(*Call) error, names ...string) {
	all := l.globals
	l.globals = l.newTable("_G")
	for _, name := range names {
		l.SetGlobal(name, all.get(Text(name)))
	}
	l.Protect(missing)
	for _, name := range names {
		l.globals.get(Text(name)).table().meta = l.globals.meta
	}
}

// newGoClosure returns a Go function that retains values between calls.
func (r *Run) newGoClosure(values []Value, run func(*Call) error) Value {
	return (&closure{header: header{Function}, id: r.newID(), native: &goFunction{run, slices.Clone(values)}}).value()
}

func ptr(t *thread) unsafe.Pointer { return unsafe.Pointer(t) }

// arg returns the argument at the 0-based index i, or nil if it is absent.
func (c *Call) arg(i int) Value {
	if i < len(c.Args) {
		return c.Args[i]
	}
	return Value{}
}

// wrongArg returns the error for a bad argument. n is 1-based.
func (c *Call) wrongArg(n int, what string) error {
	name, method := c.calledAs()
	if method {
		n--
		if n == 0 {
			return c.Errorf("calling '%s' on bad self (%s)", name, what)
		}
	}
	return c.Errorf("bad argument #%d to '%s' (%s)", n, name, what)
}

func (c *Call) wrongType(n int, expected string) error {
	got := "no value"
	if n <= len(c.Args) {
		got = c.Args[n-1].Kind().String()
	}
	return c.wrongArg(n, fmt.Sprintf("%s expected, got %s", expected, got))
}

// number returns an argument that must be a number or a numeric string.
func (c *Call) number(n int) (float64, error) {
	f, ok := c.numberOf(c.arg(n - 1))
	if !ok {
		return 0, c.wrongType(n, "number")
	}
	return f, nil
}

// integer returns the integer part of a numeric argument, truncated to 32 bits as in most Lua functions.
func (c *Call) integer(n int) (int, error) {
	f, err := c.number(n)
	return int(int32(toInt(f))), err
}

// integerOr is like integer, with a default for a missing argument.
func (c *Call) integerOr(n, otherwise int) (int, error) {
	if c.arg(n - 1).IsNil() {
		return otherwise, nil
	}
	return c.integer(n)
}

// positionOr is like integerOr, for a 64-bit string position.
func (c *Call) positionOr(n, otherwise int) (int, error) {
	if c.arg(n - 1).IsNil() {
		return otherwise, nil
	}
	f, err := c.number(n)
	return toInt(f), err
}

// toInt truncates a number to an integer. NaN and out-of-range numbers become math.MinInt64, as on the CPUs of most servers.
func toInt(f float64) int {
	if f > -(1<<63) && f < 1<<63 {
		return int(f)
	}
	return math.MinInt64
}

// text returns an argument that must be a string or a number.
func (c *Call) text(n int) (string, error) {
	s, ok := textOf(c.arg(n - 1))
	if !ok {
		return "", c.wrongType(n, "string")
	}
	return s, nil
}

func (c *Call) table(n int) (*table, error) {
	if c.arg(n-1).Kind() != Table {
		return nil, c.wrongType(n, "table")
	}
	return c.arg(n - 1).table(), nil
}

func (c *Call) function(n int) (Value, error) {
	if c.arg(n-1).Kind() != Function {
		return Value{}, c.wrongType(n, "function")
	}
	return c.arg(n - 1), nil
}

// returnText charges the script the steps and memory for a new string, and sets the string as the result.
func (c *Call) returnText(s string) error {
	if err := c.allocateText(len(s)); err != nil {
		return err
	}
	return c.Return(Text(s))
}

func sortedKeys(m Functions) []string {
	keys := make([]string, 0, len(m))
	for k := range m {
		keys = append(keys, k)
	}
	for i := 1; i < len(keys); i++ {
		for j := i; j > 0 && strings.Compare(keys[j], keys[j-1]) < 0; j-- {
			keys[j], keys[j-1] = keys[j-1], keys[j]
		}
	}
	return keys
}
