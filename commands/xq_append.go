package commands

import (
	"errors"

	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/rdb"
	"github.com/millrace-io/millrace/resp/wire"
)

// maxAppendBytes limits the entries of one XQ.APPEND. Compression and shared field names make them far larger than their payload.
const maxAppendBytes = 16 << 20

var (
	errAppendTooLarge = errors.New("ERR the entries exceed 16 MiB uncompressed: split the value, or use XADD")
	errAppendSettings = errors.New("ERR the stream has retention settings or delivery rules: use XADD")
)

// XQ.APPEND key serialized-value: adds entries in bulk, at a fraction of the cost of an XADD for each.
var xqAppend = Command{
	Name: "xq.append", Syntax: "XQ.APPEND key serialized-value",
	Summary: "Appends the entries of a Redis DUMP payload to an existing stream, and returns their number.",
	Differences: "`millrace import` uses it for large streams. The entries keep their IDs, and may total 16 MiB uncompressed. The payload's " +
		"groups and counters are ignored. The stream must have no retention settings or delivery rules.",
	Since: "0.4.0", Group: "queue", Complexity: "O(N) with N the size of the value.",
	Level:     feature.Append,
	Arguments: []Argument{KeyArgument, {Name: "serialized-value", Type: "string"}},
	Arity:     3, Flags: Write | DenyOOM, Categories: CatWrite | CatStream | CatSlow | CatDangerous,
	Keys:  OneKey(1, "RW", "insert"),
	Class: Log, Run: runXQAppend,
}

func runXQAppend(c *Call) error {
	name := c.Args[1]
	from, err := parseAppended(c.Args[2])
	if err != nil {
		return err
	}
	k, s, err := c.StreamForWrite(name)
	switch {
	case err != nil:
		return err
	case s == nil:
		return ErrNoSuchKey
	case s.Retention() != nil || s.HasRules():
		return errAppendSettings
	case from.Length > 0 && !s.LastID().Less(from.FirstID()):
		return errIDTooSmall
	}
	from.EachEntry(func(e rdb.Entry) {
		if !e.Deleted {
			s.Append(e.ID, e.Fields, c.Limits)
			c.added++
		}
	})
	if from.Length > 0 {
		c.Notify(EventStream, "xadd", name)
		c.DB.Touch(k)
		c.SignalKey(k, name)
	}
	c.Out = wire.AppendInt(c.Out, int64(from.Length))
	return nil
}

// parseAppended validates a payload and all its entries.
func parseAppended(payload []byte) (*rdb.Stream, error) {
	value, err := rdb.ParseVersion15(payload)
	switch {
	case errors.Is(err, rdb.ErrChecksum):
		return nil, errDumpChecksum
	case err != nil || value.Stream == nil:
		return nil, errDumpFormat
	case value.Stream.EntriesSize() > maxAppendBytes:
		return nil, errAppendTooLarge
	}
	return value.Stream, nil
}
