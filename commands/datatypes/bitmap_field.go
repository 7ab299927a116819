package datatypes

import (
	"slices"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/resp/wire"
)

// BITFIELD key [GET | SET | INCRBY ...] reads and changes integers of any width, anywhere in a string. BITFIELD_RO only reads.
// https://redis.io/docs/latest/commands/bitfield/
var (
	bitField = commands.Parsed(Command{
		Name: "bitfield",
		Syntax: "BITFIELD key [GET encoding offset | [OVERFLOW <WRAP | SAT | FAIL>] <SET encoding offset value | INCRBY encoding offset increment>" +
			" [GET encoding offset | [OVERFLOW <WRAP | SAT | FAIL>] <SET encoding offset value | INCRBY encoding offset increment> ...]]",
		Summary: "Performs arbitrary bitfield integer operations on strings.",
		Since:   "3.2.0", Group: "bitmap", Complexity: "O(1) for each subcommand specified",
		Arguments: []Argument{commands.KeyArgument, {Name: "operation", Type: "oneof", Optional: true, Multiple: true, Args: []Argument{
			{Name: "get-block", Type: "block", Token: "GET", Args: fieldArguments("")},
			{Name: "write", Type: "block", Args: []Argument{
				{Name: "overflow-block", Type: "oneof", Token: "OVERFLOW", Optional: true, Args: []Argument{
					{Name: "wrap", Type: "pure-token", Token: "WRAP"}, {Name: "sat", Type: "pure-token", Token: "SAT"}, {Name: "fail", Type: "pure-token", Token: "FAIL"},
				}},
				{Name: "write-operation", Type: "oneof", Args: []Argument{
					{Name: "set-block", Type: "block", Token: "SET", Args: fieldArguments("value")},
					{Name: "incrby-block", Type: "block", Token: "INCRBY", Args: fieldArguments("increment")},
				}},
			}},
		}}},
		Arity: -2, Flags: Write | DenyOOM, Categories: CatWrite | CatBitmap | CatSlow,
		Keys: []KeySpec{{
			Varies: func(args [][]byte) []string {
				if ops, err := parseFieldOperations(args); err == nil && !slices.ContainsFunc(ops, fieldOperation.writes) {
					return []string{"RO", "access"}
				}
				return []string{"RW", "access", "update"}
			},
			Notes: "This command allows both access and modification of the key",
			Flags: []string{"RW", "access", "update", "variable_flags"}, Begin: 1, Step: 1,
		}},
		Level: 2, Class: Log,
	}, parseFieldOperations, runBitField, func(c *Call, ops []fieldOperation) bool {
		_, known := c.QuietKey(c.DB, c.Args[1])
		return known && !slices.ContainsFunc(ops, fieldOperation.writes)
	})
	bitFieldRO = commands.Parsed(Command{
		Name: "bitfield_ro", Syntax: "BITFIELD_RO key [GET encoding offset [GET encoding offset ...]]",
		Summary: "Performs arbitrary read-only bitfield integer operations on strings.",
		Since:   "6.0.0", Group: "bitmap", Complexity: "O(1) for each subcommand specified",
		Arguments: []Argument{commands.KeyArgument, {
			Name: "get-block", Type: "block", Token: "GET", Optional: true, Multiple: true, MultipleToken: true, Args: fieldArguments(""),
		}},
		Arity: -2, Flags: ReadOnly | Fast, Categories: CatRead | CatBitmap | CatFast,
		Keys:  commands.OneKey(1, "RO", "access"),
		Class: Read,
	}, parseFieldReads, runBitField, nil)
)

// fieldArguments describes the arguments of a BITFIELD operation for COMMAND DOCS. value names the third argument, and is empty if
// there is none.
func fieldArguments(value string) []Argument {
	list := []Argument{{Name: "encoding", Type: "string"}, {Name: "offset", Type: "integer"}}
	if value != "" {
		list = append(list, Argument{Name: value, Type: "integer"})
	}
	return list
}

// parseFieldReads is parseFieldOperations for BITFIELD_RO.
func parseFieldReads(args [][]byte) ([]fieldOperation, error) {
	ops, err := parseFieldOperations(args)
	if err == nil && slices.ContainsFunc(ops, fieldOperation.writes) {
		err = errFieldReadOnly
	}
	return ops, err
}

func runBitField(c *Call, ops []fieldOperation) error {
	length := 0 // string length, in bytes, that the writes require
	for _, o := range ops {
		if o.writes() {
			length = max(length, int(o.at+o.width+7)/8)
		}
	}
	name := c.Args[1]
	var k *keyspace.Key
	var text []byte
	var err error
	if length > 0 {
		k, text, err = textToChange(c, name)
	} else {
		text, err = readText(c, name)
	}
	if err != nil {
		return err
	}
	edited := length > len(text) // the string grows even if every write fails on overflow
	if edited {
		text = editText(c, k, name, length)
	}
	changed := false
	c.Out = wire.AppendArray(c.Out, len(ops))
	for _, o := range ops {
		old := o.read(text)
		value, reply, ok := o.apply(old)
		if !ok {
			c.Out = wire.AppendNull(c.Out, c.Proto)
			continue
		}
		c.Out = wire.AppendInt(c.Out, reply)
		if value != old {
			if !edited {
				text, edited = editText(c, k, name, length), true
			}
			o.write(text, value)
		}
		changed = changed || edited && o.writes()
	}
	if changed {
		c.Notify(commands.EventString, "setbit", name)
	}
	return nil
}

// fieldOperation is one GET, SET or INCRBY of BITFIELD.
type fieldOperation struct {
	kind   fieldKind
	signed bool
	width  int64 // in bits: up to 64 signed, up to 63 unsigned
	at     int64 // offset of its first bit
	value  int64 // value of SET or increment of INCRBY
	// overflow selects what is stored if the value does not fit the field.
	overflow overflowKind
}

type fieldKind uint8

const (
	getField fieldKind = iota
	setField
	addField
)

type overflowKind uint8

const (
	overflowWraps overflowKind = iota
	overflowSaturates
	overflowFails
)

// parseFieldOperations parses the arguments after the key of BITFIELD.
func parseFieldOperations(args [][]byte) (ops []fieldOperation, err error) {
	var overflow overflowKind
	for rest := args[2:]; len(rest) > 0; {
		if commands.EqualFold(rest[0], "overflow") && len(rest) > 1 {
			if overflow, err = parseOverflow(rest[1]); err != nil {
				return nil, err
			}
			rest = rest[2:]
			continue
		}
		o := fieldOperation{overflow: overflow}
		used := 4
		switch {
		case commands.EqualFold(rest[0], "get"):
			used = 3
		case commands.EqualFold(rest[0], "set"):
			o.kind = setField
		case commands.EqualFold(rest[0], "incrby"):
			o.kind = addField
		default:
			return nil, commands.ErrSyntax
		}
		if len(rest) < used {
			return nil, commands.ErrSyntax
		}
		if err := o.parse(rest[1:used]); err != nil {
			return nil, err
		}
		ops, rest = append(ops, o), rest[used:]
	}
	return ops, nil
}

func parseOverflow(word []byte) (overflowKind, error) {
	switch {
	case commands.EqualFold(word, "wrap"):
		return overflowWraps, nil
	case commands.EqualFold(word, "sat"):
		return overflowSaturates, nil
	case commands.EqualFold(word, "fail"):
		return overflowFails, nil
	}
	return 0, errFieldOverflow
}

// parse parses the type, the offset and the value of a field.
func (o *fieldOperation) parse(args [][]byte) (err error) {
	kind := args[0]
	if len(kind) == 0 || kind[0] != 'i' && kind[0] != 'u' {
		return errFieldType
	}
	o.signed = kind[0] == 'i'
	widest := int64(63)
	if o.signed {
		widest = 64
	}
	var ok bool
	o.width, ok = commands.ParseInt(kind[1:])
	if !ok || o.width < 1 || o.width > widest {
		return errFieldType
	}
	if o.at, err = parseBitOffset(args[1], o.width); err != nil {
		return err
	}
	if !o.writes() {
		return nil
	}
	if o.at+o.width > maxString*8 {
		return errBitOffset
	}
	o.value, err = commands.ParseInteger(args[2])
	return err
}

func (o fieldOperation) writes() bool { return o.kind != getField }

// apply returns the field's value after the operation, and the reply. It returns false if the operation fails.
func (o fieldOperation) apply(old int64) (value, reply int64, ok bool) {
	if o.kind == getField {
		return old, old, true
	}
	value, fits := o.fit(old)
	if !fits && o.overflow == overflowFails {
		return old, 0, false
	}
	if o.kind == setField {
		return value, old, true
	}
	return value, value, true
}

// fit returns the new value, adjusted according to the OVERFLOW option if it does not fit the field.
func (o fieldOperation) fit(old int64) (value int64, fits bool) {
	low, high := int64(0), int64(1)<<o.width-1
	if o.signed {
		high = 1<<(o.width-1) - 1
		low = -high - 1
	}
	value = o.value
	above, below := value > high || value < 0 && !o.signed, value < low && o.signed // for unsigned fields, Redis treats a negative number as a very large one
	if o.kind == addField {
		value = old + o.value // may overflow int64
		above, below = o.value > 0 && (value < old || value > high), o.value < 0 && (value > old || value < low)
	}
	switch {
	case !above && !below:
		return value, true
	case o.overflow != overflowSaturates:
		return o.truncate(uint64(value)), false
	case above:
		return high, false
	}
	return low, false
}

// truncate returns the low o.width bits of v, sign-extended if the field is signed.
func (o fieldOperation) truncate(v uint64) int64 {
	unused := 64 - o.width
	if o.signed {
		return int64(v<<unused) >> unused
	}
	return int64(v << unused >> unused)
}

// read returns the field's value. Bits past the end of text read as zero.
func (o fieldOperation) read(text []byte) int64 {
	var v uint64
	for i := range o.width {
		v = v<<1 | uint64(bitAt(text, o.at+i))
	}
	return o.truncate(v)
}

func (o fieldOperation) write(text []byte, value int64) {
	for i := range o.width {
		putBit(text, o.at+i, byte(value>>(o.width-1-i))&1)
	}
}
