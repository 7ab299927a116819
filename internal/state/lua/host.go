package lua

import (
	"slices"
	"strings"
)

// This file has the API for the host program that runs scripts.

// NewList returns a table with these elements.
func (r *Run) NewList(elements ...Value) Value {
	t := r.newTable(len(elements), 0)
	t.array = append(t.array, elements...)
	return t.value()
}

// NewText returns a string with a copy of b.
func (r *Run) NewText(b []byte) Value {
	return r.texts.text(len(b), func(to *strings.Builder) { to.Write(b) })
}

// NewTexts returns a table of strings. It makes at most four allocations, regardless of their number.
func (r *Run) NewTexts(from [][]byte) Value {
	size := 0
	for _, b := range from {
		size += len(b)
	}
	rest, texts := r.texts.build(len(from), size, func(to *strings.Builder) {
		for _, b := range from {
			to.Write(b)
		}
	})
	t := r.newTable(len(from), 0)
	for i, b := range from {
		texts[i] = text{header: header{String}, s: rest[:len(b)]}
		rest = rest[len(b):]
		t.array = append(t.array, texts[i].value())
	}
	return t.value()
}

// copyText returns a string with a copy of s, which does not retain the memory of s.
func (r *Run) copyText(s string) Value {
	return r.texts.text(len(s), func(to *strings.Builder) { to.WriteString(s) })
}

// NewMap returns a table with one field, plus any further name and value pairs in more.
func (r *Run) NewMap(name string, v Value, more ...any) Value {
	t := r.newTable(0, 1)
	t.set(r.copyText(name), v)
	for i := 0; i+1 < len(more); i += 2 {
		t.set(Text(more[i].(string)), more[i+1].(Value))
	}
	return t.value()
}

// NewPairs returns a table built from alternating keys and values.
func (r *Run) NewPairs(pairs ...Value) Value {
	t := r.newTable(0, len(pairs)/2)
	for i := 0; i+1 < len(pairs); i += 2 {
		if !pairs[i].IsNil() {
			t.set(pairs[i], pairs[i+1])
		}
	}
	return t.value()
}

// Field returns a field of a value; ok is false if the value is not a table or does not have the field. It ignores
// metatables.
func Field(v Value, name string) (field Value, ok bool) {
	if v.Kind() != Table || len(v.table().nodes) == 0 {
		return Value{}, false
	}
	field = v.table().getText(newText(name))
	return field, !field.IsNil()
}

// List returns the elements of a table up to the first nil. They are valid until the table changes.
func List(v Value) []Value {
	t := v.table()
	if end := slices.IndexFunc(t.array, Value.IsNil); end >= 0 {
		return t.array[:end]
	}
	elements := slices.Clip(t.array)
	for i := len(elements) + 1; ; i++ {
		e := t.get(Int(i))
		if e.IsNil() {
			return elements
		}
		elements = append(elements, e)
	}
}

// Pairs returns the keys and values of a table, alternating.
func Pairs(v Value) (pairs []Value) {
	for k := (Value{}); ; {
		next, value, _, _ := v.table().next(k)
		if next.IsNil() {
			return pairs
		}
		pairs, k = append(pairs, next, value), next
	}
}

// Spend charges n steps for work done by a host function.
func (r *Run) Spend(n int) error { return r.spend(n) }

// Allocate charges n bytes for memory allocated by a host function.
func (r *Run) Allocate(n int) error { return r.allocate(n) }

// Raise returns a Lua error with an arbitrary value.
func (c *Call) Raise(v Value) error { return c.raise(v) }

// ToInt returns the integer part of a number.
func ToInt(f float64) int { return toInt(f) }
