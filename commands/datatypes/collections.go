package datatypes

import (
	"iter"
	"slices"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/resp/wire"
)

// readAs looks up a collection for reading. as is the Key method that returns the collection type. A missing key reads as an empty
// collection.
func readAs[T any](c *Call, name []byte, as func(*keyspace.Key) (*T, error)) (*T, error) {
	k, err := c.Reader(name)
	if err != nil || k == nil {
		return new(T), err
	}
	return as(k)
}

// quietAs looks up a collection for a no-op check (Command.Quiet). It returns false if the key or any of its fields has expired,
// because the deletion must be logged first. A key of another type reads as an empty collection.
func quietAs[T any](c *Call, name []byte, as func(*keyspace.Key) (*T, error)) (*T, bool) {
	k, known := c.QuietKey(c.DB, name)
	if k == nil || !known {
		return new(T), known
	}
	value, err := as(k)
	if err != nil {
		return new(T), true
	}
	return value, true
}

// toChange looks up a collection for a write command. The command may modify the collection only if c.Applying is set, and must call
// DB.Edit first. If the key is missing, k is nil and the collection is empty.
func toChange[T any](c *Call, name []byte, as func(*keyspace.Key) (*T, error)) (k *keyspace.Key, value *T, err error) {
	k, err = c.KeyToChange(c.DB, name)
	if err != nil || k == nil {
		return nil, new(T), err
	}
	value, err = as(k)
	return k, value, err
}

// appendValues appends an array of the first n values. It returns ErrLong if the array is too long to build while holding the
// partition lock. The retry then streams the array in parts.
func appendValues(c *Call, n int, values iter.Seq[[]byte]) error {
	if c.HoldsPartition() && n > commands.MaxWalk {
		return commands.ErrLong
	}
	c.Out = wire.AppendArray(c.Out, n)
	return appendBulks(c, n, values)
}

// appendBulks appends the first n values of a reply. The caller has appended the header.
func appendBulks(c *Call, n int, values iter.Seq[[]byte]) error {
	if n == 0 {
		return nil
	}
	if c.SendsParts() {
		c.ReleaseDB()
	}
	for v := range values {
		if c.TooLongWith(v) {
			return commands.ErrLong
		}
		if !c.SendPart() {
			return nil
		}
		c.Out = wire.AppendBulk(c.Out, v)
		n--
		if n == 0 {
			return nil
		}
	}
	return nil
}

// dropIfEmpty deletes a key whose collection has no elements left.
func dropIfEmpty(c *Call, name []byte, left int) {
	if left == 0 {
		c.Remove(name)
	}
}

// indexRange parses the inclusive indexes first and last for a collection of n elements, and returns the range [from, to). Negative
// indexes count from the end.
func indexRange(first, last []byte, n int) (from, to int, err error) {
	start, err := commands.ParseInteger(first)
	if err != nil {
		return 0, 0, err
	}
	end, err := commands.ParseInteger(last)
	if err != nil {
		return 0, 0, err
	}
	if start < 0 {
		start = max(start+int64(n), 0)
	}
	if end < 0 {
		end += int64(n)
	}
	end = min(end, int64(n)-1)
	if start > end {
		return 0, 0, nil
	}
	return int(start), int(end) + 1, nil
}

// isMissing implements Command.Quiet for commands that are no-ops if the key is missing.
func isMissing(c *Call) bool {
	k, known := c.QuietKey(c.DB, c.Args[1])
	return k == nil && known
}

// areMissing implements Command.Quiet for commands that are no-ops if all of their keys are missing.
func areMissing(c *Call) bool {
	var keys commands.Keys
	return !slices.ContainsFunc(keys.Of(c.Command, c.Args), func(key commands.Key) bool {
		k, known := c.QuietKey(c.DB, c.Args[key.Index])
		return k != nil || !known
	})
}
