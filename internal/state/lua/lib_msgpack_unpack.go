package lua

import (
	"encoding/binary"
	"math"
)

func msgpackUnpack(c *Call) error { return c.unpack(0, 0) }

func msgpackUnpackOne(c *Call) error {
	offset, err := c.positionOr(2, 0)
	if err != nil {
		return err
	}
	return c.unpack(1, offset)
}

func msgpackUnpackLimit(c *Call) error {
	limit, err := c.integer(2)
	if err != nil {
		return err
	}
	offset, err := c.positionOr(3, 0)
	if err != nil {
		return err
	}
	return c.unpack(limit, offset)
}

// unpack decodes up to limit values of a string, starting at offset. The results are preceded by the offset of the next value, or -1
// at the end. If limit and offset are both 0, it returns all values and no offset.
func (c *Call) unpack(limit, offset int) error {
	all := limit == 0 && offset == 0
	s, err := c.text(1)
	if err != nil {
		return err
	}
	if offset < 0 || limit < 0 {
		return c.Errorf("Invalid request to unpack with offset of %d and limit of %d.", offset, len(s))
	}
	if offset > len(s) {
		return c.Errorf("Start offset %d greater than input length %d.", offset, len(s))
	}
	u := &unpacker{Call: c, s: s, at: offset}
	c.out = c.out[:0]
	if !all {
		c.out = append(c.out, Int(-1))
	}
	for n := 0; u.at < len(s) && (all || n < limit); n++ {
		if n >= maxUnpacked {
			return c.Errorf("too many results to unpack")
		}
		v, err := u.value(0)
		if err != nil {
			return err
		}
		c.out = append(c.out, v)
	}
	if !all && u.at < len(s) {
		c.out[0] = Int(u.at)
	}
	return nil
}

type unpacker struct {
	*Call
	s  string
	at int
}

// read returns the next n bytes.
func (u *unpacker) read(n int) (string, error) {
	if n > len(u.s)-u.at {
		return "", u.Errorf("Missing bytes in input.")
	}
	u.at += n
	return u.s[u.at-n : u.at], u.spend(n / 16)
}

func (u *unpacker) number(size int) (uint64, error) {
	s, err := u.read(size)
	if err != nil {
		return 0, err
	}
	var padded [8]byte
	copy(padded[8-size:], s)
	return binary.BigEndian.Uint64(padded[:]), nil
}

// The number of bytes that follow a tag: those of a number, and those of the length of a string, an array or a map.
var (
	numberSizes = [256]uint8{0xca: 4, 0xcb: 8, 0xcc: 1, 0xcd: 2, 0xce: 4, 0xcf: 8, 0xd0: 1, 0xd1: 2, 0xd2: 4, 0xd3: 8}
	lengthSizes = [256]uint8{0xc4: 1, 0xc5: 2, 0xc6: 4, 0xd9: 1, 0xda: 2, 0xdb: 4, 0xdc: 2, 0xdd: 4, 0xde: 2, 0xdf: 4}
)

// maxNestedData is the maximum nesting depth of packed data.
const maxNestedData = 1000

func (u *unpacker) value(depth int) (Value, error) {
	first, err := u.number(1)
	if err == nil {
		err = u.spend(8)
	}
	if err != nil {
		return Value{}, err
	}
	if depth > maxNestedData {
		return Value{}, u.Errorf("Bad data format in input.")
	}
	switch tag := byte(first); {
	case tag < 0x80 || tag >= 0xe0:
		return Int(int(int8(tag))), nil
	case tag < 0x90:
		return u.pairs(int(tag&15), depth)
	case tag < 0xa0:
		return u.list(int(tag&15), depth)
	case tag < 0xc0:
		return u.text(int(tag & 31))
	case tag == 0xc0:
		return Value{}, nil
	case tag == 0xc2 || tag == 0xc3:
		return Bool(tag == 0xc3), nil
	case tag >= 0xca && tag <= 0xd3:
		return u.long(tag)
	default:
		return u.sized(tag, depth)
	}
}

// long reads the number after a tag.
func (u *unpacker) long(tag byte) (Value, error) {
	size := int(numberSizes[tag])
	n, err := u.number(size)
	switch {
	case err != nil:
		return Value{}, err
	case tag == 0xca:
		return Num(float64(math.Float32frombits(uint32(n)))), nil
	case tag == 0xcb:
		return Num(math.Float64frombits(n)), nil
	case tag < 0xcf:
		return Num(float64(n)), nil
	}
	shift := 64 - 8*size
	return Num(float64(int64(n<<shift) >> shift)), nil
}

// sized reads a value whose length follows the tag.
func (u *unpacker) sized(tag byte, depth int) (Value, error) {
	size := int(lengthSizes[tag])
	if size == 0 {
		return Value{}, u.Errorf("Bad data format in input.")
	}
	n, err := u.number(size)
	switch {
	case err != nil:
		return Value{}, err
	case tag >= 0xde:
		return u.pairs(int(n), depth)
	case tag >= 0xdc:
		return u.list(int(n), depth)
	}
	return u.text(int(n))
}

func (u *unpacker) text(n int) (Value, error) {
	s, err := u.read(n)
	if err != nil {
		return Value{}, err
	}
	return u.copyText(s), u.allocate(n + textBytes)
}

func (u *unpacker) list(n, depth int) (Value, error) {
	made := u.newTable(0, 0)
	for i := range n {
		v, err := u.value(depth + 1)
		if err == nil && !v.IsNil() {
			err = u.allocate(made.set(Int(i+1), v))
		}
		if err != nil {
			return Value{}, err
		}
	}
	return made.value(), u.allocate(tableBytes)
}

func (u *unpacker) pairs(n, depth int) (Value, error) {
	made := u.newTable(0, 0)
	for range n {
		k, err := u.value(depth + 1)
		if err != nil {
			return Value{}, err
		}
		v, err := u.value(depth + 1)
		if err == nil {
			err = u.thread.rawSet(made, k, v)
		}
		if err != nil {
			return Value{}, err
		}
	}
	return made.value(), u.allocate(tableBytes)
}
