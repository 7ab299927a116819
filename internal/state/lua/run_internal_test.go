package lua

import (
	"bytes"
	"slices"
	"testing"
)

// Whatever a script has done, the next run starts with cleared memory.
func TestEndedRunIsEmpty(t *testing.T) {
	l := NewLibrary()
	for _, source := range []string{
		"local a, b, c = 'a', {}, 3 return a, b, c",
		"x = 'left' _G.y = {} string = nil",
		"local function f(n, ...) if n > 0 then return (f(n - 1, n, ...)) end return select('#', ...) end return f(9)",
		"local t = {} for i = 1, 200 do t[i] = {} end local first = unpack(t) return select(2, unpack(t))",
		"local s = 'x' for word in ('a b c'):gmatch('%a') do s = s .. word end return s",
		"table.sort({3, 1, 2}, function(a, b) local t = {a, b} return t[1] < t[2] end)",
		"return pcall(function(...) error({...}) end, {}, {}, {})",
		"local c = coroutine.wrap(function(...) coroutine.yield(...) end) return c({}, {})",
		"return setmetatable({}, {__call = function(t, ...) return t, ... end})({}, {}, {})",
		"local t = {} error(t)",
		"local t = {} while true do t = {t} end",
	} {
		chunk, err := Compile(source, "script")
		if err != nil {
			t.Fatal(err)
		}
		r := NewRun(l, Limits{Steps: 10_000})
		r.Do(chunk)
		main, globals := r.main, r.globals
		r.End()
		for i, v := range main.stack {
			if !v.IsNil() {
				t.Errorf("%s\nleaves a %s in place %d of the stack", source, v.Kind(), i)
			}
		}
		for _, c := range main.calls {
			if slices.ContainsFunc(c.out[:cap(c.out)], func(v Value) bool { return !v.IsNil() }) || c.Args != nil {
				t.Errorf("%s\nleaves what a function was called with", source)
			}
		}
		if !slices.Equal(globals.nodes, l.globals.nodes) || !slices.Equal(globals.index, l.globals.index) {
			t.Errorf("%s\nleaves other global variables", source)
		}
	}
}

// The strings of a run keep their bytes, whether they are pooled or not, and after later runs have reused the pool.
func TestStringsOutliveTheirRun(t *testing.T) {
	l := NewLibrary()
	var got, want []string
	for _, size := range []int{0, 1, 100, maxPooledBytes, maxPooledBytes + 1, 7} {
		r := NewRun(l, Limits{})
		var values []Value
		for i := range pooledTexts {
			b := bytes.Repeat([]byte{byte(i)}, size)
			values = append(values, r.NewText(b))
			values = append(values, List(r.NewTexts([][]byte{b, []byte("x")}))...)
			want = append(want, string(b), string(b), "x")
			clear(b)
		}
		for _, v := range values {
			got = append(got, v.str().s)
		}
		pool := r.texts
		r.End()
		if pool.objects != [pooledTexts]text{} {
			t.Errorf("size %d: the pool retains strings", size)
		}
	}
	if !slices.Equal(got, want) {
		t.Error("a string has changed")
	}
}

// Values in an outgrown inline array would stay in memory without counting towards the limit (invariant 3).
func TestOutgrownInlineArrayIsEmpty(t *testing.T) {
	list := NewRun(NewLibrary(), Limits{}).NewList(True, False)
	inline := list.table().array
	list.table().set(Int(3), True)
	if !slices.Equal(inline, make([]Value, maxInline)) || !slices.Equal(List(list), []Value{True, False, True}) {
		t.Errorf("inline array %v, elements %v", inline, List(list))
	}
}
