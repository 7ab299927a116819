package commands

import (
	"math"
	"strings"

	"github.com/millrace-io/millrace/internal/state/collections"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/resp/wire"
)

// TYPE key: the type of a value, or "none" for a missing key.
// https://redis.io/docs/latest/commands/type/
var typeOf = Command{
	Name: "type", Syntax: "TYPE key",
	Summary: "Determines the type of value stored at a key.",
	Since:   "1.0.0", Group: "generic", Complexity: "O(1)",
	Arguments: []Argument{KeyArgument},
	Arity:     2, Flags: ReadOnly | Fast, Categories: CatKeyspace | CatRead | CatFast,
	Keys:  OneKey(1, "RO"),
	Class: Read, Run: runType,
}

func runType(c *Call) error {
	k, err := c.Reader(c.Args[1])
	if err != nil {
		return err
	}
	kind := keyspace.None
	if k != nil {
		kind = k.Kind()
	}
	c.Out = wire.AppendSimple(c.Out, kind.String())
	return nil
}

// OBJECT: how a value is stored.
// https://redis.io/docs/latest/commands/object/
var object = Command{
	Name: "object", Syntax: "OBJECT",
	Summary: "A container for object introspection commands.",
	Since:   "2.2.3", Group: "generic", Complexity: "Depends on subcommand.",
	Arity: -2, Categories: CatSlow,
	Sub: []*Command{
		&objectEncoding, &objectFreq, &objectIdleTime, &objectRefCount,
		HelpCommand("object", "generic", "6.2.0", CatKeyspace, objectHelpLines...),
	},
}

var (
	// The encoding is the one that Redis would choose for the current value with its default limits. Redis itself does not switch back
	// to a compact encoding when a value shrinks.
	objectEncoding = objectCommand("encoding", "2.2.3", "Returns the internal encoding of a Redis object.",
		"A SETBIT or BITFIELD that changes no bit keeps the encoding of a string; Redis converts it to `raw`.",
		func(c *Call, k *keyspace.Key) error {
			c.Out = wire.AppendBulkString(c.Out, encodingOf(k))
			return nil
		})
	objectFreq = objectCommand("freq", "4.0.0", "Returns the logarithmic access frequency counter of a Redis object.", "",
		func(*Call, *keyspace.Key) error { return errNoFrequencies })
	objectIdleTime = objectCommand("idletime", "2.2.3", "Returns the time since the last access to a Redis object.",
		"Always 0: access times are not tracked.",
		func(c *Call, _ *keyspace.Key) error {
			c.Out = wire.AppendInt(c.Out, 0)
			return nil
		})
	objectRefCount = objectCommand("refcount", "2.2.3", "Returns the reference count of a value of a key.", "",
		func(c *Call, k *keyspace.Key) error {
			c.Out = wire.AppendInt(c.Out, references(k))
			return nil
		})
)

func objectCommand(name, since, summary, differences string, show func(c *Call, k *keyspace.Key) error) Command {
	return Command{
		Name: name, Syntax: "OBJECT " + strings.ToUpper(name) + " key",
		Summary: summary, Since: since, Group: "generic", Complexity: "O(1)",
		Differences: differences,
		Arguments:   []Argument{KeyArgument},
		Arity:       3, Flags: ReadOnly, Categories: CatKeyspace | CatRead | CatSlow,
		Tips:  []string{"nondeterministic_output"},
		Keys:  OneKey(2, "RO"),
		Class: Read,
		Run: func(c *Call) error {
			k, err := c.KeyToChange(c.DB, c.Args[2])
			if err != nil {
				return err
			}
			c.count(k) // a miss is counted but emits no keymiss event
			if k == nil {
				c.Out = wire.AppendNull(c.Out, c.Proto)
				return nil
			}
			return show(c, k)
		},
	}
}

var objectHelpLines = []string{
	"ENCODING <key>",
	"    Return the kind of internal representation used in order to store the value",
	"    associated with a <key>.",
	"FREQ <key>",
	"    Return the access frequency index of the <key>. The returned integer is",
	"    proportional to the logarithm of the recent access frequency of the key.",
	"IDLETIME <key>",
	"    Return the idle time of the <key>, that is the approximated number of",
	"    seconds elapsed since the last access to the key.",
	"REFCOUNT <key>",
	"    Return the number of references of the value associated with the specified",
	"    <key>.",
}

// references returns the reference count that Redis would report: 1, except for the small integers that Redis shares between keys.
func references(k *keyspace.Key) int64 {
	if encodingOf(k) == "int" {
		text, _ := k.String()
		if n, _ := ParseInt(text); n >= 0 && n < 10_000 {
			return math.MaxInt32
		}
	}
	return 1
}

// The default limits up to which Redis keeps a value in a compact encoding.
const (
	maxEmbeddedBytes = 44 // longest string that is embedded in its object (embstr)
	maxListBytes     = 8 << 10
	maxHashFields    = 512
	maxIntsetMembers = 512
	maxSetMembers    = 128 // also applies to sorted sets
	maxElementBytes  = 64
)

// encodingOf returns the encoding that Redis would choose for the current value.
func encodingOf(k *keyspace.Key) string {
	compact, full := "listpack", "hashtable"
	var fits bool
	switch k.Kind() {
	case keyspace.StringKind:
		return encodingOfString(k)
	case keyspace.ListKind:
		l, _ := k.List()
		fits, full = listFits(l), "quicklist"
	case keyspace.HashKind:
		h, _ := k.Hash()
		fits = hashFits(h)
		if h.FirstDeadline() != 0 {
			compact = "listpackex"
		}
	case keyspace.SetKind:
		s, _ := k.Set()
		if isIntset(s) {
			return "intset"
		}
		fits = setFits(s)
	case keyspace.SortedSetKind:
		z, _ := k.SortedSet()
		fits, full = sortedSetFits(z), "skiplist"
	default:
		return k.Kind().String()
	}
	if fits {
		return compact
	}
	return full
}

// isCompact reports whether Redis would use a compact encoding for a hash, a set or a sorted set.
func isCompact(k *keyspace.Key) bool {
	encoding := encodingOf(k)
	return encoding != "hashtable" && encoding != "skiplist"
}

func encodingOfString(k *keyspace.Key) string {
	text, _ := k.String()
	_, isInt := ParseInt(text)
	switch {
	case k.Form() == keyspace.Plain && isInt:
		return "int"
	case k.Form() != keyspace.Edited && len(text) <= maxEmbeddedBytes:
		return "embstr"
	}
	return "raw"
}

func hashFits(h *collections.Hash) bool {
	if h.Len(0) > maxHashFields {
		return false
	}
	for name, value := range h.All(0) {
		if len(name) > maxElementBytes || len(value) > maxElementBytes {
			return false
		}
	}
	return true
}

func isIntset(s *collections.Set) bool {
	if s.Len() > maxIntsetMembers {
		return false
	}
	for member := range s.All() {
		if _, isInt := ParseInt(member); !isInt {
			return false
		}
	}
	return true
}

func setFits(s *collections.Set) bool {
	if s.Len() > maxSetMembers {
		return false
	}
	for member := range s.All() {
		if len(member) > maxElementBytes {
			return false
		}
	}
	return true
}

func sortedSetFits(z *collections.SortedSet) bool {
	if z.Len() > maxSetMembers {
		return false
	}
	for member := range z.From(0) {
		if len(member) > maxElementBytes {
			return false
		}
	}
	return true
}

func listFits(l *collections.List) bool {
	size := 7 // listpack header and terminator
	for element := range l.From(0) {
		size += listpackSize(element)
		if size > maxListBytes {
			return false
		}
	}
	return true
}

// listpackSize returns the size of an element in a listpack: the header, the element unless it fits in the header, and the trailing
// length for backward traversal.
func listpackSize(element []byte) int {
	size := len(element)
	n, isInt := ParseInt(element)
	switch {
	case isInt && n >= 0 && n < 1<<7:
		size = 1
	case isInt && n >= -1<<12 && n < 1<<12:
		size = 2
	case isInt && n >= -1<<15 && n < 1<<15:
		size = 3
	case isInt && n >= -1<<23 && n < 1<<23:
		size = 4
	case isInt && n >= -1<<31 && n < 1<<31:
		size = 5
	case isInt:
		size = 9
	case size < 1<<6:
		size++
	case size < 1<<12:
		size += 2
	default:
		size += 5
	}
	for rest := size; rest > 0; rest >>= 7 {
		size++
	}
	return size
}
