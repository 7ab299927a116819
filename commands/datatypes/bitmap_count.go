package datatypes

import (
	"encoding/binary"
	"math/bits"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/resp/wire"
)

// BITCOUNT key [start end [BYTE | BIT]]: how many bits of a string are 1.
// https://redis.io/docs/latest/commands/bitcount/
var bitCount = commands.Parsed(Command{
	Name: "bitcount", Syntax: "BITCOUNT key [start end [BYTE | BIT]]",
	Summary: "Counts the number of set bits (population counting) in a string.",
	Since:   "2.6.0", Group: "bitmap", Complexity: "O(N)",
	History: [][2]string{{"7.0.0", "Added the `BYTE|BIT` option."}},
	Arguments: []Argument{commands.KeyArgument, {Name: "range", Type: "block", Optional: true, Args: []Argument{
		{Name: "start", Type: "integer"}, {Name: "end", Type: "integer"}, bitUnitArgument,
	}}},
	Arity: -2, Flags: ReadOnly, Categories: CatRead | CatBitmap | CatSlow,
	Keys:  commands.OneKey(1, "RO", "access"),
	Class: Read,
}, parseBitCount, runBitCount, nil)

func parseBitCount(args [][]byte) (bitRange, error) {
	if len(args) == 3 {
		return bitRange{}, commands.ErrSyntax
	}
	return parseBitRange(args[2:])
}

func runBitCount(c *Call, r bitRange) error {
	text, from, to, err := scanBits(c, r)
	if err != nil {
		return err
	}
	n := 0
	if !isReversed(r.start, r.end) {
		n = countBits(text, from, to)
	}
	c.Out = wire.AppendInt(c.Out, int64(n))
	return nil
}

// countBits returns the number of set bits in the bit range [from, to).
func countBits(text []byte, from, to int64) (n int) {
	if from == to {
		return 0
	}
	part := text[from/8 : (to+7)/8]
	n -= bits.OnesCount8(part[0] &^ (0xff >> (from % 8))) // the bits before the range
	n -= bits.OnesCount8(part[len(part)-1] & (1<<(-to&7) - 1))
	for ; len(part) >= 8; part = part[8:] {
		n += bits.OnesCount64(binary.LittleEndian.Uint64(part))
	}
	for _, b := range part {
		n += bits.OnesCount8(b)
	}
	return n
}

// BITPOS key bit [start [end [BYTE | BIT]]]: the offset of the first 0 or 1 in a string, or -1 if there is none. Without an end, the
// string is treated as zero-padded on the right.
// https://redis.io/docs/latest/commands/bitpos/
var bitPos = commands.Parsed(Command{
	Name: "bitpos", Syntax: "BITPOS key bit [start [end [BYTE | BIT]]]",
	Summary: "Finds the first set (1) or clear (0) bit in a string.",
	Since:   "2.8.7", Group: "bitmap", Complexity: "O(N)",
	History: [][2]string{{"7.0.0", "Added the `BYTE|BIT` option."}},
	Arguments: []Argument{commands.KeyArgument, {Name: "bit", Type: "integer"}, {Name: "range", Type: "block", Optional: true, Args: []Argument{
		{Name: "start", Type: "integer"},
		{Name: "end-unit-block", Type: "block", Optional: true, Args: []Argument{{Name: "end", Type: "integer"}, bitUnitArgument}},
	}}},
	Arity: -3, Flags: ReadOnly, Categories: CatRead | CatBitmap | CatSlow,
	Keys:  commands.OneKey(1, "RO", "access"),
	Class: Read,
}, parseBitPos, runBitPos, nil)

// bitSearch is a bit value and the range to search for it.
type bitSearch struct {
	bitRange
	bit byte
}

func parseBitPos(args [][]byte) (s bitSearch, err error) {
	n, err := commands.ParseInteger(args[2])
	switch {
	case err != nil:
		return s, err
	case n != 0 && n != 1:
		return s, errBitArgument
	}
	s.bit = byte(n)
	s.bitRange, err = parseBitRange(args[3:])
	return s, err
}

func runBitPos(c *Call, s bitSearch) error {
	text, from, to, err := scanBits(c, s.bitRange)
	if err != nil {
		return err
	}
	at := int64(-1)
	switch {
	case text == nil:
		at = -int64(s.bit)
	case from < to:
		at = findBit(text, from, to, s.bit)
		if at < 0 && s.bit == 0 && s.open {
			at = to
		}
	}
	c.Out = wire.AppendInt(c.Out, at)
	return nil
}

// findBit returns the offset of the first bit equal to bit in the range [from, to), or -1.
func findBit(text []byte, from, to int64, bit byte) int64 {
	others := uint64(bit) - 1 // a word that contains no matching bit
	for i, last := from/8, (to+7)/8; i < last; i++ {
		if i > from/8 && last-i >= 8 && binary.LittleEndian.Uint64(text[i:]) == others {
			i += 7
			continue
		}
		sought := text[i] ^ byte(others)
		if i == from/8 {
			sought &= 0xff >> (from % 8)
		}
		if at := i*8 + int64(bits.LeadingZeros8(sought)); sought != 0 && at < to {
			return at
		}
	}
	return -1
}

// Bit 0 of a string is the most significant bit of its first byte.

// maxScanBytes limits how many bytes of a string a read scans while it holds the partition lock (about 1.5 ms). A longer read runs
// without the lock, on a copy-on-write view of the state, so the next SETBIT has to copy the string.
const maxScanBytes = 8 << 20

// parseBitOffset parses a bit offset, which must lie within the maximum string size. If width is positive, a "#" prefix multiplies the
// number by width.
func parseBitOffset(b []byte, width int64) (int64, error) {
	unit := int64(1)
	if width > 0 && len(b) > 0 && b[0] == '#' {
		b, unit = b[1:], width
	}
	n, ok := commands.ParseInt(b)
	if !ok || n < 0 || n > (maxString*8-1)/unit {
		return 0, errBitOffset
	}
	return n * unit, nil
}

// bitAt returns one bit of a string, or 0 past its end.
func bitAt(text []byte, at int64) byte {
	if at/8 >= int64(len(text)) {
		return 0
	}
	return text[at/8] >> (7 - at%8) & 1
}

// putBit sets one bit of text, which must be long enough.
func putBit(text []byte, at int64, bit byte) {
	shift := 7 - at%8
	text[at/8] = text[at/8]&^(1<<shift) | bit<<shift
}

// bitRange is the range of BITCOUNT and BITPOS: [start [end [BYTE | BIT]]], both ends included.
type bitRange struct {
	start, end int64 // in bytes, or in bits with BIT; negative ones count from the end of the string
	inBits     bool
	open       bool // no end was given
}

func parseBitRange(args [][]byte) (r bitRange, err error) {
	r.end, r.open = -1, len(args) < 2
	if len(args) > 3 {
		return r, commands.ErrSyntax
	}
	if len(args) > 0 {
		if r.start, err = commands.ParseInteger(args[0]); err != nil {
			return r, err
		}
	}
	if len(args) > 2 {
		r.inBits = commands.EqualFold(args[2], "bit")
		if !r.inBits && !commands.EqualFold(args[2], "byte") {
			return r, commands.ErrSyntax
		}
	}
	if !r.open {
		r.end, err = commands.ParseInteger(args[1])
	}
	return r, err
}

// of resolves the range against text and returns the bit range [from, to), or 0, 0 if it is empty.
func (r bitRange) of(text []byte) (from, to int64) {
	if r.inBits {
		return clampRange(int64(len(text))*8, r.start, r.end)
	}
	from, to = clampRange(int64(len(text)), r.start, r.end)
	return from * 8, to * 8
}

// scanBits returns the string of BITCOUNT or BITPOS (nil if the key is missing) and the bit range to scan. It returns ErrLong if the
// range is too long to scan while holding the partition lock.
func scanBits(c *Call, r bitRange) (text []byte, from, to int64, err error) {
	if text, err = readText(c, c.Args[1]); err != nil {
		return nil, 0, 0, err
	}
	from, to = r.of(text)
	if c.HoldsPartition() && to-from > maxScanBytes*8 {
		return nil, 0, 0, commands.ErrLong
	}
	c.Cost += int(to-from) / 128
	return text, from, to, nil
}

// bitUnitArgument documents the unit of a bitRange for COMMAND DOCS.
var bitUnitArgument = Argument{Name: "unit", Type: "oneof", Optional: true, Since: "7.0.0", Args: []Argument{
	{Name: "byte", Type: "pure-token", Token: "BYTE"},
	{Name: "bit", Type: "pure-token", Token: "BIT"},
}}
