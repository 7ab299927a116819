package datatypes

import (
	"encoding/binary"
	"slices"
	"strings"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/resp/wire"
)

// GETBIT key offset: one bit of a string; 0 past its end.
// https://redis.io/docs/latest/commands/getbit/
var getBit = commands.Parsed(Command{
	Name: "getbit", Syntax: "GETBIT key offset",
	Summary: "Returns a bit value by offset.",
	Since:   "2.2.0", Group: "bitmap", Complexity: "O(1)",
	Arguments: []Argument{commands.KeyArgument, {Name: "offset", Type: "integer"}},
	Arity:     3, Flags: ReadOnly | Fast, Categories: CatRead | CatBitmap | CatFast,
	Keys:  commands.OneKey(1, "RO", "access"),
	Class: Read,
}, parseGetBit, runGetBit, nil)

func parseGetBit(args [][]byte) (at int64, err error) { return parseBitOffset(args[2], 0) }

func runGetBit(c *Call, at int64) error {
	text, err := readText(c, c.Args[1])
	if err != nil {
		return err
	}
	c.Out = wire.AppendInt(c.Out, int64(bitAt(text, at)))
	return nil
}

// SETBIT key offset value: sets one bit of a string, growing the string as needed, and returns the previous bit.
// https://redis.io/docs/latest/commands/setbit/
var setBit = commands.Parsed(Command{
	Name: "setbit", Syntax: "SETBIT key offset value",
	Summary: "Sets or clears the bit at offset of the string value. Creates the key if it doesn't exist.",
	Since:   "2.2.0", Group: "bitmap", Complexity: "O(1)",
	Arguments: []Argument{commands.KeyArgument, {Name: "offset", Type: "integer"}, {Name: "value", Type: "integer"}},
	Arity:     4, Flags: Write | DenyOOM, Categories: CatWrite | CatBitmap | CatSlow,
	Keys:  commands.OneKey(1, "RW", "access", "update"),
	Level: 2, Class: Log,
}, parseSetBit, runSetBit, quietSetBit)

// bitToSet is a bit's offset in a string, and its new value.
type bitToSet struct {
	at  int64
	bit byte
}

func parseSetBit(args [][]byte) (b bitToSet, err error) {
	if b.at, err = parseBitOffset(args[2], 0); err != nil {
		return b, err
	}
	n, ok := commands.ParseInt(args[3])
	if !ok || n != 0 && n != 1 {
		return b, errBit
	}
	b.bit = byte(n)
	return b, nil
}

func quietSetBit(c *Call, b bitToSet) bool {
	k, known := c.QuietKey(c.DB, c.Args[1])
	if !known || k == nil || k.Kind() != keyspace.StringKind {
		return false
	}
	text, _ := k.String()
	return b.at/8 < int64(len(text)) && bitAt(text, b.at) == b.bit
}

func runSetBit(c *Call, b bitToSet) error {
	name := c.Args[1]
	k, text, err := textToChange(c, name)
	if err != nil {
		return err
	}
	before := bitAt(text, b.at)
	if b.at/8 >= int64(len(text)) || before != b.bit {
		text = editText(c, k, name, int(b.at/8)+1)
		putBit(text, b.at, b.bit)
		c.Notify(commands.EventString, "setbit", name)
	}
	c.Out = wire.AppendInt(c.Out, int64(before))
	return nil
}

// BITOP operation destkey key [key ...] combines strings bitwise and stores the result, which is as long as the longest source.
// Shorter sources are zero-padded.
// https://redis.io/docs/latest/commands/bitop/
var bitOp = commands.Parsed(Command{
	Name: "bitop", Syntax: "BITOP <AND | OR | XOR | NOT | DIFF | DIFF1 | ANDOR | ONE> destkey key [key ...]",
	Summary: "Performs bitwise operations on multiple strings, and stores the result.",
	Since:   "2.6.0", Group: "bitmap", Complexity: "O(N)",
	Arguments: []Argument{
		{Name: "operation", Type: "oneof", Args: []Argument{
			{Name: "and", Type: "pure-token", Token: "AND"}, {Name: "or", Type: "pure-token", Token: "OR"},
			{Name: "xor", Type: "pure-token", Token: "XOR"}, {Name: "not", Type: "pure-token", Token: "NOT"},
			{Name: "diff", Type: "pure-token", Token: "DIFF"}, {Name: "diff1", Type: "pure-token", Token: "DIFF1"},
			{Name: "andor", Type: "pure-token", Token: "ANDOR"}, {Name: "one", Type: "pure-token", Token: "ONE"},
		}},
		{Name: "destkey", Type: "key", KeySpec: 1}, {Name: "key", Type: "key", KeySpec: 2, Multiple: true},
	},
	Arity: -4, Flags: Write | DenyOOM, Categories: CatWrite | CatBitmap | CatSlow,
	Keys: []KeySpec{
		{Flags: []string{"OW", "update"}, Begin: 2, Step: 1},
		{Flags: []string{"RO", "access"}, Begin: 3, Last: -1, Step: 1},
	},
	History: [][2]string{{"8.2.0", "Added the `DIFF`, `DIFF1`, `ANDOR`, and `ONE` operations."}},
	Forms:   []commands.Form{{Name: "BITOP with DIFF, DIFF1, ANDOR or ONE", Level: feature.Commands030, Is: isNewerBitOperation}},
	FormerCheck: func(c *Call, args [][]byte) error {
		if c.Emulates020() && isNewerBitOperation(args) {
			return commands.ErrSyntax
		}
		return nil
	},
	Level: 2, Class: Log, Quiet: areMissing,
}, bitOperation, runBitOp, nil)

func isNewerBitOperation(args [][]byte) bool {
	return slices.Contains([]string{"diff", "diff1", "andor", "one"}, strings.ToLower(string(args[1])))
}

// wordOperation combines the 64-bit words at byte offset at of all source strings.
type wordOperation func(texts [][]byte, at int) uint64

func bitOperation(args [][]byte) (wordOperation, error) {
	word, sources := strings.ToUpper(string(args[1])), len(args)-3
	switch {
	case word == "NOT" && sources != 1:
		return nil, errBitOpNot
	case sources < 2 && slices.Contains([]string{"DIFF", "DIFF1", "ANDOR"}, word):
		return nil, tooFewSources(word)
	}
	switch word {
	case "AND":
		return eachWith(func(a, b uint64) uint64 { return a & b }), nil
	case "OR":
		return eachWith(func(a, b uint64) uint64 { return a | b }), nil
	case "XOR":
		return eachWith(func(a, b uint64) uint64 { return a ^ b }), nil
	case "DIFF":
		return eachWith(func(a, b uint64) uint64 { return a &^ b }), nil
	case "DIFF1":
		return func(texts [][]byte, at int) uint64 { return inAny(texts[1:], at) &^ wordAt(texts[0], at) }, nil
	case "ANDOR":
		return func(texts [][]byte, at int) uint64 { return inAny(texts[1:], at) & wordAt(texts[0], at) }, nil
	case "NOT":
		return func(texts [][]byte, at int) uint64 { return ^wordAt(texts[0], at) }, nil
	case "ONE":
		return inOne, nil
	}
	return nil, commands.ErrSyntax
}

// eachWith returns an operation that folds the strings from left to right with combine.
func eachWith(combine func(a, b uint64) uint64) wordOperation {
	return func(texts [][]byte, at int) uint64 {
		word := wordAt(texts[0], at)
		for _, t := range texts[1:] {
			word = combine(word, wordAt(t, at))
		}
		return word
	}
}

var inAny = eachWith(func(a, b uint64) uint64 { return a | b })

// inOne returns the bits that are set in exactly one string.
func inOne(texts [][]byte, at int) uint64 {
	var once, again uint64
	for _, t := range texts {
		word := wordAt(t, at)
		again |= once & word
		once |= word
	}
	return once &^ again
}

func runBitOp(c *Call, combine wordOperation) error {
	texts, longest := make([][]byte, len(c.Args)-3), 0
	for i, name := range c.Args[3:] {
		var err error
		if texts[i], err = readText(c, name); err != nil {
			return err
		}
		longest = max(longest, len(texts[i]))
	}
	c.Cost += longest / 16 * len(texts)
	if len(texts) == 1 && c.Level < feature.SingleBitOp {
		texts = append(texts, texts[0]) // below feature level 3, XOR of a single string yields zeros
	}
	name := c.Args[2]
	c.PrepareStore(name, min(longest, 1))
	if longest > 0 {
		c.DB.SetOwnedString(c.DB.PutString(name, nil), combineBits(texts, longest, combine), keyspace.Edited)
		c.Notify(commands.EventString, "set", name)
	}
	c.Out = wire.AppendInt(c.Out, int64(longest))
	return nil
}

// combineBits applies combine to texts and returns a new string of the given length.
func combineBits(texts [][]byte, length int, combine wordOperation) []byte {
	result := make([]byte, (length+7)&^7)
	for at := 0; at < length; at += 8 {
		binary.LittleEndian.PutUint64(result[at:], combine(texts, at))
	}
	return result[:length]
}

// wordAt returns the 8 bytes of text at index i, zero-padded past its end.
func wordAt(text []byte, i int) uint64 {
	if i+8 <= len(text) {
		return binary.LittleEndian.Uint64(text[i:])
	}
	var word [8]byte
	copy(word[:], text[min(i, len(text)):])
	return binary.LittleEndian.Uint64(word[:])
}
