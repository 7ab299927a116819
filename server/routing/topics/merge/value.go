package merge

import (
	"cmp"
	"slices"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/resp/wire"
	"github.com/millrace-io/millrace/streams"
)

// Value is one RESP value.
type Value []byte

// Func merges the replies of several requests.
type Func = func([]Value) Value

// IsNull reports whether the value is null or missing.
func (v Value) IsNull() bool { return commands.IsNull(v) }

// Int returns an integer, or 0 if the value is missing.
func (v Value) Int() int64 {
	if v == nil {
		return 0
	}
	n, _ := wire.Head(v)
	return int64(n)
}

// Text returns the content of a bulk string.
func (v Value) Text() []byte { return wire.Text(v) }

// ID returns the ID that the value is, or begins with.
func (v Value) ID() streams.ID {
	if v[0] == '*' {
		_, v = wire.Head(v)
	}
	id, _ := streams.ParseID(v.Text(), 0)
	return id
}

// List returns the elements of an array, or the names and values of a map.
func (v Value) List() (list []Value) {
	for _, e := range wire.Elements(v) {
		list = append(list, e)
	}
	return list
}

// Int encodes an integer.
func Int(n int64) Value { return wire.AppendInt(nil, n) }

// Text encodes a bulk string.
func Text(s string) Value { return wire.AppendBulkString(nil, s) }

// List encodes an array.
func List(elements ...Value) Value {
	b := wire.AppendArray(nil, len(elements))
	for _, e := range elements {
		b = append(b, e...)
	}
	return b
}

// Record is a map whose fields have an order.
type Record []Field

// Field is a named value.
type Field struct {
	Name  string
	Value Value
}

// Record returns the fields of a map.
func (v Value) Record() (r Record) {
	for pair := range slices.Chunk(wire.Elements(v), 2) {
		r = r.With(string(wire.Text(pair[0])), pair[1])
	}
	return r
}

// With appends a field.
func (r Record) With(name string, v Value) Record { return append(r, Field{name, v}) }

// Get returns the named value, or nil.
func (r Record) Get(name string) Value {
	for _, f := range r {
		if f.Name == name {
			return f.Value
		}
	}
	return nil
}

// Encode returns the record as a map.
func (r Record) Encode(proto wire.Proto) Value {
	b := wire.AppendMap(nil, proto, len(r))
	for _, f := range r {
		b = append(wire.AppendBulkString(b, f.Name), f.Value...)
	}
	return b
}

// First returns the first value.
func First(values []Value) Value { return values[0] }

// Sum adds integers. It returns null if a value is null.
func Sum(values []Value) Value {
	total := int64(0)
	for _, v := range values {
		if v.IsNull() {
			return v
		}
		total += v.Int()
	}
	return Int(total)
}

// Lowest returns the lowest of some integers, IDs or entries.
func Lowest(values []Value) Value { return slices.MinFunc(values, compare) }

func highest(values []Value) Value { return slices.MaxFunc(values, compare) }

func compare(a, b Value) int {
	if a[0] == ':' {
		return cmp.Compare(a.Int(), b.Int())
	}
	return a.ID().Compare(b.ID())
}
