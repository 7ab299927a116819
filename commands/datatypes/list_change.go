package datatypes

import (
	"bytes"
	"errors"
	"iter"
	"slices"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/collections"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/resp/wire"
)

var errIndexRange = errors.New("ERR index out of range")

// LSET key index element: replaces an element of a list.
// https://redis.io/docs/latest/commands/lset/
var lset = Command{
	Name: "lset", Syntax: "LSET key index element",
	Summary: "Sets the value of an element in a list by its index.",
	Since:   "1.0.0", Group: "list",
	Complexity: "O(N) where N is the length of the list. Setting either the first or the last element of the list is O(1).",
	Arguments:  []Argument{commands.KeyArgument, {Name: "index", Type: "integer"}, {Name: "element", Type: "string"}},
	Arity:      4, Flags: Write | DenyOOM, Categories: CatWrite | CatList | CatSlow,
	Keys:  commands.OneKey(1, "RW", "update"),
	Level: 2, Class: Log,
	Run: func(c *Call) error {
		k, l, err := toChange(c, c.Args[1], (*keyspace.Key).List)
		switch {
		case err != nil:
			return err
		case k == nil:
			return commands.ErrNoSuchKey
		}
		i, found, err := indexAmong(c.Args[2], l.Len())
		switch {
		case err != nil:
			return err
		case !found:
			return errIndexRange
		}
		c.DB.Edit(k)
		l.Set(i, c.Args[3])
		c.Notify(commands.EventList, "lset", c.Args[1])
		c.Out = wire.AppendSimple(c.Out, "OK")
		return nil
	},
	Quiet: isMissing,
}

// LTRIM key start stop: removes all elements outside a range. It counts as a modification even if it removes nothing.
// https://redis.io/docs/latest/commands/ltrim/
var ltrim = Command{
	Name: "ltrim", Syntax: "LTRIM key start stop",
	Summary: "Removes elements from both ends of a list. Deletes the list if all elements were trimmed.",
	Since:   "1.0.0", Group: "list",
	Complexity: "O(N) where N is the number of elements to be removed by the operation.",
	Arguments:  []Argument{commands.KeyArgument, {Name: "start", Type: "integer"}, {Name: "stop", Type: "integer"}},
	Arity:      4, Flags: Write, Categories: CatWrite | CatList | CatSlow,
	Keys:  commands.OneKey(1, "RW", "delete"),
	Level: 2, Class: Log,
	Check: checkIndexRange,
	Run: func(c *Call) error {
		if err := checkIndexRange(c.Args); err != nil {
			return err
		}
		k, l, err := toChange(c, c.Args[1], (*keyspace.Key).List)
		if err != nil {
			return err
		}
		from, to, _ := indexRange(c.Args[2], c.Args[3], l.Len())
		c.Out = wire.AppendSimple(c.Out, "OK")
		if k == nil {
			return nil
		}
		c.DB.Edit(k)
		l.Cut(to, l.Len())
		l.Cut(0, from)
		c.Notify(commands.EventList, "ltrim", c.Args[1])
		dropIfEmpty(c, c.Args[1], l.Len())
		return nil
	},
	Quiet: isMissing,
}

// LREM key count element: removes elements that are equal to the given one: the first count of them, the last -count for a negative
// count, or all for 0.
// https://redis.io/docs/latest/commands/lrem/
var lrem = commands.Parsed(Command{
	Name: "lrem", Syntax: "LREM key count element",
	Summary: "Removes elements from a list. Deletes the list if the last element was removed.",
	Since:   "1.0.0", Group: "list",
	Complexity: "O(N+M) where N is the length of the list and M is the number of elements removed.",
	Arguments:  []Argument{commands.KeyArgument, {Name: "count", Type: "integer"}, {Name: "element", Type: "string"}},
	Arity:      4, Flags: Write, Categories: CatWrite | CatList | CatSlow,
	Keys:  commands.OneKey(1, "RW", "delete"),
	Level: 2, Class: Log,
	Quiet: func(c *Call) bool { return lacksElement(c, c.Args[3]) },
}, parseLRem, runLRem, nil)

func parseLRem(args [][]byte) (count int64, err error) { return parseNegatable(args[2]) }

func runLRem(c *Call, count int64) error {
	k, l, err := toChange(c, c.Args[1], (*keyspace.Key).List)
	if err != nil {
		return err
	}
	var found []int
	for i, element := range elementsFrom(c, l, count < 0) {
		if bytes.Equal(element, c.Args[3]) {
			found = append(found, i)
			if int64(len(found)) == max(count, -count) {
				break
			}
		}
	}
	c.Out = wire.AppendInt(c.Out, int64(len(found)))
	if len(found) > 0 {
		c.DB.Edit(k)
		cutEach(l, found)
		c.Notify(commands.EventList, "lrem", c.Args[1])
		dropIfEmpty(c, c.Args[1], l.Len())
	}
	return nil
}

// elementsFrom yields the elements with their indexes, in reverse order if last is set.
func elementsFrom(c *Call, l *collections.List, last bool) iter.Seq2[int, []byte] {
	i, step, elements := 0, 1, l.From(0)
	if last && l.Len() > 0 {
		i, step, elements = l.Len()-1, -1, l.Back(l.Len()-1)
	}
	return func(yield func(int, []byte) bool) {
		for element := range elements {
			c.Cost++ // cheaper than StepsPerRow, because iterating needs no lookup
			if !yield(i, element) {
				return
			}
			i += step
		}
	}
}

// cutEach removes the elements at the given indexes, which must be sorted in either direction. Adjacent elements are removed together.
func cutEach(l *collections.List, found []int) {
	if found[0] < found[len(found)-1] {
		slices.Reverse(found)
	}
	for len(found) > 0 {
		n := 1
		for n < len(found) && found[n] == found[0]-n {
			n++
		}
		l.Cut(found[0]-n+1, found[0]+1)
		found = found[n:]
	}
}

// lacksElement reports whether the list is missing, or is short and does not contain element.
func lacksElement(c *Call, element []byte) bool {
	k, known := c.QuietKey(c.DB, c.Args[1])
	if k == nil {
		return known
	}
	const maxLen = 1000 // a longer list is not searched here, so that only the command itself searches it
	l, err := k.List()
	if err != nil || l.Len() > maxLen {
		return false
	}
	for other := range l.From(0) {
		if bytes.Equal(other, element) {
			return false
		}
	}
	return true
}
