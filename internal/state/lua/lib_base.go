package lua

import (
	"errors"
	"fmt"
	"strings"
)

var baseFunctions = Functions{
	"assert": baseAssert, "collectgarbage": baseCollectgarbage, "error": baseError, "gcinfo": baseCollectgarbage, "getmetatable": baseGetmetatable,
	"ipairs": baseIpairs, "load": baseLoad, "loadstring": baseLoadstring, "next": baseNext, "pairs": basePairs, "pcall": basePcall,
	"rawequal": baseRawequal, "rawget": baseRawget, "rawset": baseRawset, "select": baseSelect, "setmetatable": baseSetmetatable,
	"tonumber": baseTonumber, "tostring": baseTostring, "type": baseType, "unpack": baseUnpack, "xpcall": baseXpcall,
}

var coroutineFunctions = Functions{
	"create": coroutineCreate, "resume": coroutineResume, "running": coroutineRunning, "status": coroutineStatus, "wrap": coroutineWrap, "yield": coroutineYield,
}

func baseAssert(c *Call) error {
	if len(c.Args) == 0 {
		return c.wrongArg(1, "value expected")
	}
	if c.Args[0].Truth() {
		return c.Return(c.Args...)
	}
	message := "assertion failed!"
	if !c.arg(1).IsNil() {
		var err error
		if message, err = c.text(2); err != nil {
			return err
		}
	}
	return c.Errorf("%s", message)
}

func baseCollectgarbage(c *Call) error { return c.Return(Int(0)) }

func baseError(c *Call) error {
	level, err := c.integerOr(2, 1)
	if err != nil {
		return err
	}
	v := c.arg(0)
	if s, ok := textOf(v); ok && level > 0 {
		v = Text(c.where(level) + s)
	}
	return c.raise(v)
}

func baseGetmetatable(c *Call) error {
	if len(c.Args) == 0 {
		return c.wrongArg(1, "value expected")
	}
	meta := c.thread.metatable(c.Args[0])
	if meta == nil {
		return c.Return(Value{})
	}
	if v := meta.getText(eventOf("__metatable")); !v.IsNil() {
		return c.Return(v)
	}
	return c.Return(meta.value())
}

func baseSetmetatable(c *Call) error {
	t, err := c.table(1)
	if err != nil {
		return err
	}
	meta := c.arg(1)
	if meta.Kind() != Table && (!meta.IsNil() || len(c.Args) < 2) {
		return c.wrongArg(2, "nil or table expected")
	}
	if t.meta != nil && !t.meta.getText(eventOf("__metatable")).IsNil() {
		return c.Errorf("cannot change a protected metatable")
	}
	if t.readonly {
		return c.thread.errorf("Attempt to modify a readonly table")
	}
	t.meta = nil
	if !meta.IsNil() {
		t.meta = meta.table()
	}
	return c.Return(c.Args[0])
}

func baseNext(c *Call) error {
	t, err := c.table(1)
	if err != nil {
		return err
	}
	k, v, cost, ok := t.next(c.arg(1))
	if !ok {
		return c.thread.errorf("invalid key to 'next'")
	}
	if err := c.spend(cost / 4); err != nil {
		return err
	}
	if k.IsNil() {
		return c.Return(Value{})
	}
	return c.Return(k, v)
}

func basePairs(c *Call) error {
	if _, err := c.table(1); err != nil {
		return err
	}
	return c.Return(c.library.next, c.Args[0], Value{})
}

func baseIpairs(c *Call) error {
	if _, err := c.table(1); err != nil {
		return err
	}
	return c.Return(c.library.ipairsNext, c.Args[0], Int(0))
}

// ipairsNext is the iterator of ipairs.
func ipairsNext(c *Call) error {
	t, tableErr := c.table(1)
	if tableErr != nil && !c.ipairsIndexFirst {
		return tableErr
	}
	i, err := c.integer(2)
	if err != nil {
		return err
	}
	if tableErr != nil {
		return tableErr
	}
	if v := t.get(Int(i + 1)); !v.IsNil() {
		return c.Return(Int(i+1), v)
	}
	return c.Return(Value{})
}

func baseRawequal(c *Call) error {
	if len(c.Args) < 2 {
		return c.wrongArg(len(c.Args)+1, "value expected")
	}
	return c.Return(Bool(equal(c.Args[0], c.Args[1])))
}

func baseRawget(c *Call) error {
	t, err := c.table(1)
	if err != nil {
		return err
	}
	if len(c.Args) < 2 && c.strictRawget {
		return c.wrongArg(2, "value expected")
	}
	return c.Return(t.get(c.arg(1)))
}

func baseRawset(c *Call) error {
	t, err := c.table(1)
	if err != nil {
		return err
	}
	if len(c.Args) < 3 {
		return c.wrongArg(len(c.Args)+1, "value expected")
	}
	return errors.Join(c.thread.rawSet(t, c.Args[1], c.Args[2]), c.Return(c.Args[0]))
}

func baseSelect(c *Call) error {
	if s, ok := c.arg(0).AsText(); ok && strings.HasPrefix(s, "#") {
		return c.Return(Int(len(c.Args) - 1))
	}
	n, err := c.integer(1)
	if err != nil {
		return err
	}
	if n < 0 {
		n += len(c.Args)
	}
	if n < 1 {
		return c.wrongArg(1, "index out of range")
	}
	return c.Return(c.Args[min(n, len(c.Args)):]...)
}

func baseTonumber(c *Call) error {
	base, err := c.integerOr(2, 10)
	if err != nil {
		return err
	}
	if base == 10 {
		if len(c.Args) == 0 {
			return c.wrongArg(1, "value expected")
		}
		if f, ok := c.numberOf(c.Args[0]); ok {
			return c.Return(Num(f))
		}
		return c.Return(Value{})
	}
	s, err := c.text(1)
	if err != nil {
		return err
	}
	if base < 2 || base > 36 {
		return c.wrongArg(2, "base out of range")
	}
	s = untilZero(s)
	s = strings.Trim(s, " \t\n\v\f\r")
	digits := strings.TrimPrefix(s, "-")
	if base == 16 && len(digits) > 1 && digits[0] == '0' && digits[1]|0x20 == 'x' {
		digits = digits[2:]
	}
	n := uint64(0)
	for i := range len(digits) {
		d, ok := digitOf(digits[i], base)
		if !ok {
			return c.Return(Value{})
		}
		n = n*uint64(base) + uint64(d)
	}
	switch {
	case digits == "":
		return c.Return(Value{})
	case len(digits) < len(s) && s[0] == '-':
		n = -n
	}
	return c.Return(Num(float64(n)))
}

func baseTostring(c *Call) error {
	if len(c.Args) == 0 {
		return c.wrongArg(1, "value expected")
	}
	if handler := c.thread.metamethod(c.Args[0], "__tostring"); !handler.IsNil() {
		results, err := c.Call(handler, c.Args[0])
		if err != nil {
			return err
		}
		if len(results) == 0 {
			return c.Return(Value{})
		}
		return c.Return(results[0])
	}
	return c.Return(Text(c.Args[0].String()))
}

// String formats a value as tostring does. For tables and functions it shows an ID instead of an address, so that the result is the
// same on every replica.
func (v Value) String() string {
	if s, ok := textOf(v); ok {
		return s
	}
	id := uint32(0)
	switch v.Kind() {
	case Nil:
		return "nil"
	case Boolean:
		return fmt.Sprint(v.Truth())
	case Table:
		id = v.table().id
	case Function:
		id = v.function().id
		if v.function().proto == nil {
			return fmt.Sprintf("function: builtin: 0x%08x", id)
		}
	case Thread:
		id = v.thread().id
	case Userdata:
		return (*userdata)(v.p).name
	}
	return fmt.Sprintf("%s: 0x%08x", v.Kind(), id)
}

// kindTexts are the names of the kinds.
var kindTexts = func() (texts [Userdata + 1]Value) {
	for k := range texts {
		texts[k] = Constant(Kind(k).String())
	}
	return texts
}()

func baseType(c *Call) error {
	if len(c.Args) == 0 {
		return c.wrongArg(1, "value expected")
	}
	return c.Return(kindTexts[c.Args[0].Kind()])
}
