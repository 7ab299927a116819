package lua

import (
	"math"
	"unsafe"
)

// Kind is a Lua type.
type Kind uint8

// The kinds.
const (
	Nil Kind = iota
	Boolean
	Number
	String
	Table
	Function
	Thread
	Userdata
	cellKind // a captured variable; never visible to scripts
)

var kindNames = [...]string{"nil", "boolean", "number", "string", "table", "function", "thread", "userdata", "cell"}

func (k Kind) String() string { return kindNames[k] }

// Value is a Lua value. The zero Value is nil. Numbers and booleans need no allocation.
//
// p points to a header, which holds the kind. Except for numbers and booleans, the header is the start of the object.
type Value struct {
	p unsafe.Pointer
	n uint64 // the bits of a number, or 1 for true
}

// header is the first field of every object.
type header struct{ kind Kind }

var (
	booleanHeader = header{Boolean}
	numberHeader  = header{Number}
)

// Kind returns the type of the value.
func (v Value) Kind() Kind {
	if v.p == nil {
		return Nil
	}
	return (*header)(v.p).kind
}

// True and False are the boolean values.
var (
	True  = Value{unsafe.Pointer(&booleanHeader), 1}
	False = Value{unsafe.Pointer(&booleanHeader), 0}
)

// Bool returns a boolean.
func Bool(b bool) Value {
	if b {
		return True
	}
	return False
}

// Num returns a number.
func Num(f float64) Value { return Value{unsafe.Pointer(&numberHeader), math.Float64bits(f)} }

// Int returns a number.
func Int(n int) Value { return Num(float64(n)) }

// isNumber reports whether v is a number. A numeric string is not.
func (v Value) isNumber() bool { return v.p == unsafe.Pointer(&numberHeader) }

// float returns the value of v, which must be a number.
func (v Value) float() float64 { return math.Float64frombits(v.n) }

// IsNil reports whether v is nil.
func (v Value) IsNil() bool { return v.p == nil }

// Truth reports whether v counts as true: all values but nil and false do.
func (v Value) Truth() bool { return v.p != nil && (v.p != unsafe.Pointer(&booleanHeader) || v.n != 0) }

// text is a Lua string with its lazily computed hash.
type text struct {
	header
	hash uint32 // 0 if not computed yet
	s    string
}

// Text returns a string, which may contain arbitrary bytes.
func Text(s string) Value { return newText(s).value() }

func newText(s string) *text { return &text{header: header{String}, s: s} }

func (t *text) value() Value { return Value{p: unsafe.Pointer(t)} }

// sum returns the hash of the string. It must be the same on every replica, because the step count of a script depends on it.
func (t *text) sum() uint32 {
	if t.hash == 0 {
		h := uint64(len(t.s)) * 0x9e3779b97f4a7c15
		for s := t.s; len(s) > 0; {
			var word uint64
			n := min(8, len(s))
			for i := range n {
				word |= uint64(s[i]) << (8 * i)
			}
			h = mix(h ^ word)
			s = s[n:]
		}
		t.hash = uint32(h) | 1
	}
	return t.hash
}

// mix spreads the bits of a number.
func mix(h uint64) uint64 {
	h = (h ^ h>>32) * 0xd6e8feb86659fd93
	h = (h ^ h>>32) * 0xd6e8feb86659fd93
	return h ^ h>>32
}

// str returns the object of v, which must be a string.
func (v Value) str() *text { return (*text)(v.p) }

// table returns the object of v, which must be a table.
func (v Value) table() *table { return (*table)(v.p) }

func (t *table) value() Value { return Value{p: unsafe.Pointer(t)} }

// closure is a Lua function with its upvalues, or a Go function.
type closure struct {
	header
	id     uint32
	proto  *proto // nil for a Go function
	cells  []*cell
	env    *table
	native *goFunction // nil for a Lua function; separate, because a script creates all its closures anew in each run
}

type goFunction struct {
	run   func(*Call) error
	holds []Value // values that a Go function retains between calls
}

func (c *closure) value() Value { return Value{p: unsafe.Pointer(c)} }

func (v Value) function() *closure { return (*closure)(v.p) }

// cell holds a variable that an inner function has captured.
type cell struct {
	header
	v Value
}

func newCell(v Value) Value { return Value{p: unsafe.Pointer(&cell{header{cellKind}, v})} }

func (v Value) cell() *cell { return (*cell)(v.p) }

// userdata is a value without content, which equals only itself.
type userdata struct {
	header
	name string
}

// NewSentinel returns a unique userdata value that equals only itself. tostring shows the name.
func NewSentinel(name string) Value {
	return Value{p: unsafe.Pointer(&userdata{header{Userdata}, name})}
}

func (v Value) thread() *thread { return (*thread)(v.p) }

// equal reports whether two values are equal, ignoring metatables.
func equal(a, b Value) bool {
	if a.p == b.p {
		return a.n == b.n && (!a.isNumber() || a.float() == a.float()) || a.isNumber() && a.float() == b.float()
	}
	return a.Kind() == String && b.Kind() == String && a.str().s == b.str().s
}

// AsText returns the value of v if it is a string.
func (v Value) AsText() (string, bool) {
	if v.Kind() != String {
		return "", false
	}
	return v.str().s, true
}

// AsNumber returns the value of v if it is a number.
func (v Value) AsNumber() (float64, bool) {
	if !v.isNumber() {
		return 0, false
	}
	return v.float(), true
}
