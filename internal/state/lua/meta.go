package lua

import "strings"

// maxIndexed is the maximum length of an __index or __newindex chain.
const maxIndexed = 100

// metatable returns the metatable of a value, or nil.
func (t *thread) metatable(v Value) *table {
	switch v.Kind() {
	case Table:
		return v.table().meta
	case String:
		return t.run.library.strings
	}
	return nil
}

// metamethod returns the named field of a value's metatable.
func (t *thread) metamethod(v Value, name string) Value {
	if meta := t.metatable(v); meta != nil {
		return meta.getText(eventOf(name))
	}
	return Value{}
}

// events holds the names of the metamethods, with precomputed hashes.
var events = func() map[string]*text {
	m := map[string]*text{}
	for _, name := range strings.Fields("__index __newindex __call __add __sub __mul __div __mod __pow __unm __concat __eq __lt __le __tostring __metatable __len") {
		m[name] = newText(name)
		m[name].sum()
	}
	return m
}()

func eventOf(name string) *text { return events[name] }

// index returns o[k]. part identifies o among the operands of the instruction.
func (t *thread) index(o, k Value, part uint8) (Value, error) {
	for range maxIndexed {
		var handler Value
		if o.Kind() == Table {
			own := o.table()
			if v := own.get(k); !v.IsNil() || own.meta == nil {
				return v, nil
			}
			handler = own.meta.getText(eventOf("__index"))
			if handler.IsNil() {
				return Value{}, nil
			}
		} else {
			handler = t.metamethod(o, "__index")
			if handler.IsNil() {
				return Value{}, t.typeError("index", o, part)
			}
		}
		if handler.Kind() == Function {
			return first(t.call(handler, o, k))
		}
		o = handler
	}
	return Value{}, t.errorf("loop in gettable")
}

// first returns the first result of a call.
func first(results []Value, err error) (Value, error) {
	if err != nil || len(results) == 0 {
		return Value{}, err
	}
	return results[0], nil
}

// setIndex performs o[k] = v.
func (t *thread) setIndex(o, k, v Value, part uint8) error {
	for range maxIndexed {
		var handler Value
		if o.Kind() == Table {
			own := o.table()
			if own.meta != nil {
				handler = own.meta.getText(eventOf("__newindex"))
			}
			if handler.IsNil() || !own.get(k).IsNil() {
				return t.rawSet(own, k, v)
			}
			if err := t.checkKey(k); err != nil {
				return err // even with __newindex, because Lua 5.1 allocates the key before it checks for the metamethod
			}
		} else {
			handler = t.metamethod(o, "__newindex")
			if handler.IsNil() {
				return t.typeError("index", o, part)
			}
		}
		if handler.Kind() == Function {
			_, err := t.call(handler, o, k, v)
			return err
		}
		o = handler
	}
	return t.errorf("loop in settable")
}

// rawSet sets a key and ignores the metatable.
func (t *thread) rawSet(own *table, k, v Value) error {
	if own.readonly {
		return t.errorf("Attempt to modify a readonly table")
	}
	if err := t.checkKey(k); err != nil {
		return err
	}
	if grown := own.set(k, v); grown > 0 {
		return t.run.allocate(grown)
	}
	return nil
}

// checkKey returns an error for a value that can't be a key.
func (t *thread) checkKey(k Value) error {
	switch {
	case k.IsNil():
		return t.errorf("table index is nil")
	case k.isNumber() && k.float() != k.float():
		return t.errorf("table index is NaN")
	}
	return nil
}

var (
	arithmeticEvents = map[opcode]string{
		opArithAdd: "__add", opArithSub: "__sub", opArithMul: "__mul", opArithDiv: "__div", opArithMod: "__mod", opArithPow: "__pow",
	}
	operatorOf = map[opcode]operator{
		opArithAdd: opAdd, opArithSub: opSub, opArithMul: opMul, opArithDiv: opDiv, opArithMod: opMod, opArithPow: opPow,
	}
)

// arithmetic computes an operation with an operand that is not a number.
func (t *thread) arithmetic(op opcode, a, b Value) (Value, error) {
	x, isA := t.run.numberOf(a)
	y, isB := t.run.numberOf(b)
	if isA && isB {
		return Num(compute(operatorOf[op], x, y)), nil
	}
	if handler := t.handler(a, b, arithmeticEvents[op]); !handler.IsNil() {
		return first(t.call(handler, a, b))
	}
	if isA {
		return Value{}, t.typeError("perform arithmetic on", b, 1)
	}
	return Value{}, t.typeError("perform arithmetic on", a, 0)
}

// handler returns the metamethod of the first of two operands that has one.
func (t *thread) handler(a, b Value, event string) Value {
	if h := t.metamethod(a, event); !h.IsNil() {
		return h
	}
	return t.metamethod(b, event)
}

func (t *thread) negate(a Value) (Value, error) {
	if x, ok := t.run.numberOf(a); ok {
		return Num(-x), nil
	}
	if handler := t.metamethod(a, "__unm"); !handler.IsNil() {
		return first(t.call(handler, a, a))
	}
	return Value{}, t.typeError("perform arithmetic on", a, 0)
}

func (t *thread) length(a Value) (Value, error) {
	switch a.Kind() {
	case String:
		return Int(len(a.str().s)), nil
	case Table:
		return Int(a.table().length()), nil
	}
	return Value{}, t.typeError("get length of", a, 0)
}

// join concatenates the values of registers.
func (t *thread) join(from, to int) (Value, error) {
	base := t.frames[len(t.frames)-1].base
	result := t.stack[base+to]
	for at := to - 1; at >= from; {
		// Concatenate all adjacent strings and numbers at once.
		size, n := 0, 0
		if s, ok := textOf(result); ok {
			size = len(s)
			for at-n >= from {
				part, ok := textOf(t.stack[base+at-n])
				if !ok {
					break
				}
				size += len(part)
				n++
				if t.stack[base+at-n+1].isNumber() {
					t.run.steps -= stepsOfNumber
				}
			}
		}
		if n == 0 {
			var err error
			if result, err = t.joinByMeta(t.stack[base+at], result, uint8(at)); err != nil {
				return Value{}, err
			}
			at--
			continue
		}
		if err := t.run.allocateText(size); err != nil {
			return Value{}, err
		}
		result = t.run.texts.text(size, func(b *strings.Builder) {
			for i := at - n + 1; i <= at; i++ {
				part, _ := textOf(t.stack[base+i])
				b.WriteString(part)
			}
			last, _ := textOf(result)
			b.WriteString(last)
		})
		at -= n
	}
	return result, nil
}

func (t *thread) joinByMeta(a, b Value, register uint8) (Value, error) {
	if handler := t.handler(a, b, "__concat"); !handler.IsNil() {
		return first(t.call(handler, a, b))
	}
	if _, ok := textOf(a); ok {
		return Value{}, t.typeError("concatenate", b, register+1)
	}
	return Value{}, t.typeError("concatenate", a, register)
}

// equalByMeta compares two tables by __eq, which both must share.
func (t *thread) equalByMeta(a, b Value) (bool, error) {
	h := t.metamethod(a, "__eq")
	if h.IsNil() || !equal(h, t.metamethod(b, "__eq")) {
		return false, nil
	}
	v, err := first(t.call(h, a, b))
	return v.Truth(), err
}

// less computes a < b, or a <= b.
func (t *thread) less(a, b Value, orEqual bool) (bool, error) {
	if a.Kind() != b.Kind() {
		return false, t.errorf("attempt to compare %s with %s", a.Kind(), b.Kind())
	}
	switch a.Kind() {
	case Number:
		return a.float() < b.float() || orEqual && a.float() == b.float(), nil
	case String:
		x, y := a.str().s, b.str().s
		if err := t.run.spend(min(len(x), len(y)) / 16); err != nil {
			return false, err
		}
		return x < y || orEqual && x == y, nil
	}
	event := "__lt"
	if orEqual {
		event = "__le"
	}
	if h := t.metamethod(a, event); !h.IsNil() && equal(h, t.metamethod(b, event)) {
		v, err := first(t.call(h, a, b))
		return v.Truth(), err
	}
	if orEqual { // fall back to not (b < a)
		if h := t.metamethod(b, "__lt"); !h.IsNil() && equal(h, t.metamethod(a, "__lt")) {
			v, err := first(t.call(h, b, a))
			return !v.Truth(), err
		}
	}
	return false, t.errorf("attempt to compare two %s values", a.Kind())
}
