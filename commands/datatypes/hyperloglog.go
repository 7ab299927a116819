//lint:file-ignore ST1005 These error strings must match Redis, because clients compare them.

package datatypes

import (
	"errors"
	"slices"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/hyperloglog"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/resp/wire"
)

var (
	errNoSketch      = errors.New("WRONGTYPE Key is not a valid HyperLogLog string value.")
	errCorruptSketch = errors.New("INVALIDOBJ Corrupted HLL object detected")
)

// PFADD key [element ...]: adds elements to a HyperLogLog, a string from which PFCOUNT estimates the number of distinct elements.
// https://redis.io/docs/latest/commands/pfadd/
var pfAdd = Command{
	Name: "pfadd", Syntax: "PFADD key [element [element ...]]",
	Summary: "Adds elements to a HyperLogLog key. Creates the key if it doesn't exist.",
	Since:   "2.8.9", Group: "hyperloglog", Complexity: "O(1) to add every element.",
	Arguments: []Argument{commands.KeyArgument, {Name: "element", Type: "string", Optional: true, Multiple: true}},
	Arity:     -2, Flags: Write | DenyOOM | Fast, Categories: CatWrite | CatHyperLogLog | CatFast,
	Keys:  commands.OneKey(1, "RW", "insert"),
	Level: 3, Class: Log,
	Quiet: func(c *Call) bool {
		k, known := c.QuietKey(c.DB, c.Args[1])
		if !known || k == nil || k.Kind() != keyspace.StringKind {
			return false
		}
		text, _ := k.String()
		return hyperloglog.Is(text) && hyperloglog.Has(text, c.Args[2:])
	},
	Run: func(c *Call) error {
		name, elements := c.Args[1], c.Args[2:]
		k, sketch, err := sketchToChange(c, name)
		if err != nil {
			return err
		}
		if k != nil && hyperloglog.Has(sketch, elements) {
			c.Out = wire.AppendInt(c.Out, 0)
			return nil
		}
		for _, e := range elements {
			if sketch, _, err = hyperloglog.Add(sketch, e); err != nil {
				return errCorruptSketch
			}
		}
		hyperloglog.Expire(sketch)
		putSketch(c, k, name, sketch)
		c.Out = wire.AppendInt(c.Out, 1)
		return nil
	},
}

// PFMERGE destkey [sourcekey ...]: stores the union of destkey and all source HyperLogLogs in destkey.
// https://redis.io/docs/latest/commands/pfmerge/
var pfMerge = Command{
	Name: "pfmerge", Syntax: "PFMERGE destkey [sourcekey [sourcekey ...]]",
	Summary: "Merges one or more HyperLogLog values into a single key.",
	Since:   "2.8.9", Group: "hyperloglog", Complexity: "O(N) to merge N HyperLogLogs, but with high constant times.",
	Arguments: []Argument{{Name: "destkey", Type: "key", KeySpec: 1}, {Name: "sourcekey", Type: "key", KeySpec: 2, Multiple: true}},
	Arity:     -2, Flags: Write | DenyOOM, Categories: CatWrite | CatHyperLogLog | CatSlow,
	Keys: []KeySpec{
		{Flags: []string{"RW", "access", "insert"}, Begin: 1, Step: 1},
		{Flags: []string{"RO", "access"}, Begin: 2, Last: -1, Step: 1},
	},
	Level: 3, Class: Log,
	Run: func(c *Call) error {
		name := c.Args[1]
		union, err := unionOf(c, c.Args[1:])
		if err != nil {
			return err
		}
		k, sketch, err := sketchToChange(c, name)
		if err != nil {
			return err
		}
		if sketch, err = union.Into(sketch); err != nil {
			return errCorruptSketch
		}
		putSketch(c, k, name, sketch)
		c.Out = wire.AppendSimple(c.Out, "OK")
		return nil
	},
}

// PFCOUNT key [key ...]: estimates the cardinality of the union of the HyperLogLogs.
// https://redis.io/docs/latest/commands/pfcount/
var pfCount = Command{
	Name: "pfcount", Syntax: "PFCOUNT key [key ...]",
	Summary: "Returns the approximated cardinality of the set(s) observed by the HyperLogLog key(s).",
	Since:   "2.8.9", Group: "hyperloglog",
	Complexity:  "O(N) where N is the number of HyperLogLogs.",
	Differences: "Never modifies the key. Redis caches a single key's estimate in its value, so DUMP and GET may differ afterwards.",
	Arguments:   []Argument{commands.ManyKeysArgument},
	Arity:       -2, Flags: ReadOnly, Categories: CatRead | CatHyperLogLog | CatSlow,
	Keys:  []KeySpec{{Flags: []string{"RO", "access"}, Begin: 1, Last: -1, Step: 1}},
	Class: Read,
	Run: func(c *Call) error {
		var n uint64
		if keys := c.Args[1:]; len(keys) > 1 {
			union, err := unionOf(c, keys)
			if err != nil {
				return err
			}
			n = union.Count()
		} else if text, err := readSketch(c, keys[0]); err != nil {
			return err
		} else if text != nil {
			if n, err = hyperloglog.Count(text); err != nil {
				return errCorruptSketch
			}
		}
		c.Out = wire.AppendInt(c.Out, int64(n))
		return nil
	},
}

// stepsPerSketch is how much one pass over the registers of a HyperLogLog counts against a script's step limit.
const stepsPerSketch = 1000

// readSketch looks up a HyperLogLog for reading. It returns nil for a missing key.
func readSketch(c *Call, name []byte) ([]byte, error) {
	text, err := readText(c, name)
	if err == nil && text != nil && !hyperloglog.Is(text) {
		err = errNoSketch
	}
	c.Cost += stepsPerSketch
	return text, err
}

func unionOf(c *Call, keys [][]byte) (*hyperloglog.Union, error) {
	union := new(hyperloglog.Union)
	for _, name := range keys {
		text, err := readSketch(c, name)
		if err != nil {
			return nil, err
		}
		if text != nil && union.Merge(text) != nil {
			return nil, errCorruptSketch
		}
	}
	return union, nil
}

// sketchToChange returns a copy of a HyperLogLog. If the key is missing, it returns a nil key and an empty HyperLogLog.
func sketchToChange(c *Call, name []byte) (k *keyspace.Key, sketch []byte, err error) {
	k, text, err := textToChange(c, name)
	switch {
	case err != nil:
		return nil, nil, err
	case k == nil:
		return nil, hyperloglog.New(), nil
	case !hyperloglog.Is(text):
		return nil, nil, errNoSketch
	}
	return k, slices.Clone(text), nil
}

func putSketch(c *Call, k *keyspace.Key, name, sketch []byte) {
	if k == nil {
		k = c.DB.PutString(name, nil)
	}
	c.DB.SetOwnedString(k, sketch, keyspace.Edited)
	c.Notify(commands.EventString, "pfadd", name)
}
